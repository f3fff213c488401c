package actors

import "sync"

// scratchPool implements partitions.Scratch. A few buffers serve all partitions, because only a
// few actors run at a time.
type scratchPool struct{ pool sync.Pool }

var scratch scratchPool

// Get implements partitions.Scratch.
func (s *scratchPool) Get() *[]byte {
	if b, ok := s.pool.Get().(*[]byte); ok {
		return b
	}
	return new([]byte)
}

// Put implements partitions.Scratch.
func (s *scratchPool) Put(b *[]byte) { s.pool.Put(b) }
