package remote

import (
	"bytes"
	"sync/atomic"

	"google.golang.org/grpc/mem"
)

// frameLease calls release when gRPC has finished with all parts of a frame. It is the
// mem.BufferPool to which gRPC returns them.
type frameLease struct {
	release func()
	parts   atomic.Int32 // that gRPC holds
	ended   atomic.Bool
}

// appendParts appends a frame's parts to out, which gRPC must not have yet.
func (l *frameLease) appendParts(out mem.BufferSlice, parts [][]byte) mem.BufferSlice {
	for i, part := range parts {
		switch {
		case len(part) == 0:
		case l == nil:
			out = append(out, mem.SliceBuffer(part))
		case mem.IsBelowBufferPoolingThreshold(cap(part)): // gRPC would not return it
			out = append(out, mem.SliceBuffer(bytes.Clone(part)))
		default:
			l.parts.Add(1)
			out = append(out, mem.NewBuffer(&parts[i], l))
		}
	}
	return out
}

// Get implements mem.BufferPool. gRPC does not call it.
func (l *frameLease) Get(length int) *[]byte { return new(make([]byte, length)) }

// Put implements mem.BufferPool.
func (l *frameLease) Put(*[]byte) {
	if l.parts.Add(-1) == 0 && !l.ended.Swap(true) {
		l.release()
	}
}
