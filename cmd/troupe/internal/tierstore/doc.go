// Package tierstore is a broker's client for tiered storage. It implements actors.Store on top of
// package objectstore.
//
//   - A bucket is opened by the first call that names it. So a broker without tiered topics reads no
//     AWS file and contacts nothing.
//   - Each call runs on its own goroutine, with a deadline. Close cancels all, and does not wait.
//   - Every partition may list, delete or write a manifest at any time, so those calls are limited
//     (lane.go). Package actors limits downloads and the uploads of segments.
//
// Start reading at store.go.
package tierstore
