package actors

import "testing"

func TestPooledBuffersFitTheirEntries(t *testing.T) {
	for size := 1<<minBufferBits + 1; size <= 1<<maxBufferBits; size += 511 {
		b := pooledBuffer(size)
		if got := len(b.Bytes()); got < size || got > size+size/8 {
			t.Fatalf("a buffer for %d bytes has %d", size, got)
		}
		b.Release()
	}
}

func TestBufferIsPoisonedByItsLastRelease(t *testing.T) {
	b := poisoningBuffer(1)
	b.Retain()
	for _, want := range []byte{0, poison} {
		if b.Release(); b.Bytes()[0] != want {
			t.Fatalf("got %#x, want %#x", b.Bytes()[0], want)
		}
	}
}

func TestOnlyFramesOfAPooledSizeAreReused(t *testing.T) {
	for size, pooled := range map[int]bool{100: false, 1<<minBufferBits + 1: true, 1 << 20: true, MaxFrameBytes: false} {
		frame := AllocateFrame(size)
		if b := frameBuffer(frame); len(frame) != size || (b != nil) != pooled {
			t.Errorf("a frame of %d bytes has %d, and the buffer %v", size, len(frame), b)
		}
		if frameBuffer(frame[1:]) != nil {
			t.Errorf("a part of a frame of %d bytes is reused", size)
		}
	}
}
