package sorted

import (
	"cmp"
	"iter"
)

// Differing iterates, in order, over the keys that have different values in a and b or are in only
// one of them. It skips chunks that the maps share.
func Differing[K cmp.Ordered, V comparable](a, b Map[K, V]) iter.Seq[K] {
	return func(yield func(K) bool) {
		p, q := cursor[K, V]{m: a}, cursor[K, V]{m: b}
		for !p.done() || !q.done() {
			switch {
			case !p.done() && !q.done() && p.at == 0 && q.at == 0 && p.m.chunks[p.chunk] == q.m.chunks[q.chunk]:
				p.chunk++
				q.chunk++
				continue
			case q.done() || !p.done() && p.key() < q.key():
				if !yield(p.key()) {
					return
				}
				p.next()
				continue
			case p.done() || q.key() < p.key():
				if !yield(q.key()) {
					return
				}
				q.next()
				continue
			case p.value() != q.value() && !yield(p.key()):
				return
			}
			p.next()
			q.next()
		}
	}
}

// cursor is a position in a map.
type cursor[K cmp.Ordered, V any] struct {
	m         Map[K, V]
	chunk, at int // at indexes the chunk's entries; it is 0 at the end of the map
}

func (c *cursor[K, V]) done() bool { return c.chunk == len(c.m.chunks) }
func (c *cursor[K, V]) key() K     { return c.m.chunks[c.chunk].keys[c.at] }
func (c *cursor[K, V]) value() V   { return c.m.chunks[c.chunk].values[c.at] }

func (c *cursor[K, V]) next() {
	c.at++
	if c.at == len(c.m.chunks[c.chunk].keys) {
		c.chunk, c.at = c.chunk+1, 0
	}
}
