// Package surface records the public surface of the last release, one item per line: exported names
// of the four documented packages with their types, commands and flags, settings, metrics, JSON keys,
// routes and the protocol. Tests here and in cmd/troupe build the same lists from the current tree,
// and fail if a line is missing. Additions are allowed. At a release, `go test
// ./cmd/dev/released/surface ./cmd/troupe -run Surface -record` records them.
//
// The lists are the text files in this folder, and describe released.Last. changed.txt names the
// few lines that differ on purpose, each with its reason.
package surface
