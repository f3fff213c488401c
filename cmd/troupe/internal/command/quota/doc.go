// Package quota implements the command `troupe quota`.
package quota
