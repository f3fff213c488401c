package overlay

import _ "unsafe" // for linkname

// refuse is shared with the edited package net.
//
//go:linkname refuse net.simRefuse
var refuse func(action string) error

// OnNetwork sets a function that package net calls before it opens a socket or looks up a name, with
// an action such as "dial tcp 127.0.0.1:9092". An error fails the operation. Call OnNetwork during
// initialization. Without the overlay it has no effect.
func OnNetwork(check func(action string) error) { refuse = check }
