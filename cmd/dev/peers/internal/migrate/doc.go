// Package migrate implements the command `peers migrate`, which compares `troupe migrate run` with
// MirrorMaker 2.
package migrate
