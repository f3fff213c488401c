package gateway

import (
	"net"
	"sync"
)

// A fetch response has a part for every batch. For a small part, the kernel's work on its entry in
// a writev costs more than copying it to join it with its neighbours.
const (
	smallPart = 2 << 10
	manyParts = 64 // fewer are not worth joining
	// stagingBytes is large because each write also ends a packet, and may wake the client. A
	// connection holds one staging buffer while it writes.
	stagingBytes = 256 << 10
)

var stagingBuffers = sync.Pool{New: func() any { return new([stagingBytes]byte) }}

// joinSmallParts returns the first parts, with each run of small ones replaced by a copy in
// staging, and the parts for which staging has no capacity. joined reuses the array of parts.
func joinSmallParts(parts net.Buffers, staging []byte) (joined, rest net.Buffers) {
	joined = parts[:0]
	run := -1 // where the last part of joined begins in staging, if it is there
	for i, part := range parts {
		switch {
		case len(part) > smallPart:
			joined, run = append(joined, part), -1
		case len(part) > cap(staging)-len(staging):
			return joined, parts[i:]
		default:
			if run < 0 {
				joined, run = append(joined, nil), len(staging)
			}
			staging = append(staging, part...)
			joined[len(joined)-1] = staging[run:]
		}
	}
	return joined, nil
}
