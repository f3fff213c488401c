// Package transaction implements the command `troupe transaction`.
package transaction
