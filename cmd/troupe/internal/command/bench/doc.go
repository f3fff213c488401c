// Package bench implements the command `troupe bench`.
package bench
