// Package architecture tests the structure of the repository: which packages may import which,
// which statements a package must not contain, and the size, documentation and vocabulary of the
// code. It has no code of its own, and its tests need only the standard library.
//
//	cmd/troupe, gateway/troupetest ──► all but simulation      simulation, cmd/troupe-sim ──► all
//
//	gateway/client ──► gateway/protocol ◄── gateway ──► partitions ◄── actors ──► membership
//	                                                        ▲
//	                                                       wal
//
// The table in layers_test.go is the one place to edit when the architecture changes on purpose.
package architecture
