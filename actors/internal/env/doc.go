// Package env defines what the components of a broker run on: the clock, the pool of blocking work, the
// object store, and their views of the broker and of a partition.
//
// clock.go, crew.go and pool.go have the real implementations, which simulations replace. No other file
// below actors reads a clock or starts a goroutine.
package env
