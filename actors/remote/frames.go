package remote

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// MaxFrame is the largest frame that a link carries: a batch of 4 MiB plus its envelope.
const MaxFrame = 4<<20 + 64<<10

// After the hellos, the dialer sends frames. Big endian:
//
//	 0        4
//	+--------+-------+
//	| length | bytes |
//	+--------+-------+
//
// The length FF FF FF FF is a keepalive, which has no bytes. The dialed broker sends nothing else. It
// sends one at a fixed interval, and the dialer responds to each with its own.
const (
	lengthBytes = 4
	keepalive   = "\xff\xff\xff\xff"
)

// frameOverhead approximates the memory that a queued frame takes besides its bytes. It is charged for
// each frame, so that empty frames are bounded too.
const frameOverhead = 256

// charge returns how much a frame counts against PeerBytes.
func charge(frame int) int { return frame + frameOverhead }

// errKeepalive is what frameReader returns for a keepalive.
var errKeepalive = errors.New("keepalive")

func allocate(size int) []byte { return make([]byte, size) }

// frameReader reads the frames of a connection.
type frameReader struct {
	from     io.Reader
	allocate func(size int) []byte
	length   [lengthBytes]byte
}

// next returns the next frame, which the caller owns. It returns errKeepalive, errNotPermitted for a frame
// above MaxFrame, or the connection's error.
func (r *frameReader) next() ([]byte, error) {
	if _, err := io.ReadFull(r.from, r.length[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(r.length[:])
	switch {
	case string(r.length[:]) == keepalive:
		return nil, errKeepalive
	case n > MaxFrame:
		return nil, fmt.Errorf("the frame has %d bytes: must be at most %d: %w", n, MaxFrame, errNotPermitted)
	}
	frame := r.allocate(int(n))
	if _, err := io.ReadFull(r.from, frame); err != nil {
		return nil, err
	}
	return frame, nil
}
