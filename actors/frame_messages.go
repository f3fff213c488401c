package actors

import (
	"bytes"
	"encoding/binary"

	"troupe/partitions"
	"troupe/partitions/id"
)

// ScatterPeers is implemented by Peers that can send a frame from several slices. The entries of
// Raft messages are then sent from the log's tail, without a copy for each follower.
type ScatterPeers interface {
	Peers
	// SendParts is like Send for the frame that is the concatenation of parts. Neither side changes
	// the slice or its bytes afterwards.
	SendParts(to id.Node, parts [][]byte) bool
}

// LeasingPeers is implemented by ScatterPeers that can report when they have finished with a frame.
type LeasingPeers interface {
	// SendLeased is like SendParts. It calls release at most once, on any goroutine, and does not
	// read the parts afterwards.
	SendLeased(to id.Node, parts [][]byte, release func()) bool
}

// sharedDataBytes is the size from which a frame refers to an entry's data instead of copying it.
const sharedDataBytes = 2 << 10

// messageFrame builds a frame of kind frameMessages. The zero value is an empty frame.
type messageFrame struct {
	size   int                // of the whole frame; 0 if it has no message
	copied []byte             // the frame without the shared data; reused for the next frame
	shared []sharedData       // in order
	leases []partitions.Lease // of the messages
}

// sharedData is the data of an entry, which belongs before position at of the copied bytes.
type sharedData struct {
	at   int
	data []byte
}

// add appends a message to the frame.
func (f *messageFrame) add(c carriedMessage) {
	if f.size == 0 {
		f.copied, f.size = append(f.copied[:0], frameVersion, frameMessages), frameHeader
	}
	if lease := c.message.Lease(); lease != nil {
		f.leases = append(f.leases, lease)
	}
	size := c.message.Size()
	f.size += messageHeader + size
	f.copied = binary.LittleEndian.AppendUint32(appendPartition(f.copied, c.partition), uint32(size))
	f.copied = c.message.AppendWith(f.copied, func(dst, data []byte) []byte {
		if len(data) < sharedDataBytes {
			return append(dst, data...)
		}
		f.shared = append(f.shared, sharedData{at: len(dst), data: data})
		return dst
	})
}

// take returns the frame's parts and size, and empties the frame.
func (f *messageFrame) take() (parts [][]byte, size int) {
	copied, from := bytes.Clone(f.copied), 0
	parts = make([][]byte, 0, 2*len(f.shared)+1)
	for _, s := range f.shared {
		parts, from = append(parts, copied[from:s.at], s.data), s.at
	}
	clear(f.shared)
	size, f.size, f.shared = f.size, 0, f.shared[:0]
	return append(parts, copied[from:]), size
}

// takeLeases returns a function that releases the memory of the messages that were added since the
// last call, or nil if there is none to release.
func (f *messageFrame) takeLeases() (release func()) {
	if len(f.leases) == 0 {
		return nil
	}
	leases := f.leases
	f.leases = nil
	return func() {
		for _, l := range leases {
			l.Release()
		}
	}
}
