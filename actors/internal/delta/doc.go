// Package delta keeps a copy of a sorted list on another broker by sending only what has changed.
//
// A list is identified by a digest of its content, so nothing depends on the order of frames or on
// which process sent the last one. Changes (list.go) name the list that they apply to and the list
// that results. A receiver with any other list rejects them, and asks for the whole list. link.go
// has the state of both ends. The package has no actor, clock or goroutine.
package delta
