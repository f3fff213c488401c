// Package surface keeps what users of the released commit can hold on to, a line for each thing: exported names of every importable
// package with their types, commands and flags, settings, metrics, keys of JSON, routes and the protocol. Tests make the same lists
// from today's tree, those of package main in cmd/troupe, and demand that no line is missing. What is new may be added freely; at a
// release `go test ./cmd/released/surface ./cmd/troupe -run Surface -record` writes it down, and from then on it is held, too.
//
// The lists are the text files of this folder. They are those of released.Last. changed.txt names the few
// lines, such as a raised limit, that differ today on purpose, each with its reason.
package surface
