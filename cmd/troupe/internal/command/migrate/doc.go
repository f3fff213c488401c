// Package migrate implements the command `troupe migrate`.
package migrate
