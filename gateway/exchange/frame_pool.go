package exchange

import (
	"math/bits"
	"sync"
)

// Frames from MinPooledFrame to MaxPooledFrame bytes can be read into pooled buffers, whose sizes
// are powers of two. That avoids allocating, zeroing and collecting every byte that is produced.
const (
	MinPooledFrame = 1 << minFrameBits
	MaxPooledFrame = 1 << maxFrameBits

	minFrameBits = 15
	maxFrameBits = 24
)

// framePools[i] holds *[]byte of 1<<i bytes.
var framePools [maxFrameBits + 1]sync.Pool

// Frame returns a buffer for a frame of n bytes, with arbitrary content, and adds the buffer's
// capacity to the hold. It returns nil if n is outside the pooled range or the budget has no room.
// It may succeed only once for a hold.
func (h *Hold) Frame(n int) []byte {
	if n < MinPooledFrame || n > MaxPooledFrame {
		return nil
	}
	class := bits.Len(uint(n - 1))
	if !h.Try(1 << class) {
		return nil
	}
	h.frame, _ = framePools[class].Get().(*[]byte)
	if h.frame == nil {
		h.frame = new(make([]byte, 1<<class))
	}
	return (*h.frame)[:n:n]
}

// RecycleFrame returns the buffer from Frame, if any, to its pool. The caller guarantees that
// nothing refers to the frame's bytes any more. A buffer that is not recycled is garbage collected.
func (h *Hold) RecycleFrame() {
	if h != nil && h.frame != nil {
		framePools[bits.Len(uint(len(*h.frame)-1))].Put(h.frame)
		h.frame = nil
	}
}
