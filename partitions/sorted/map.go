package sorted

import (
	"cmp"
	"iter"
	"slices"
)

// maxChunk bounds the entries of a chunk. With copies one chunk and the list of chunks. That is
// cheapest when both have about the same length, which they do at some ten thousand entries.
const maxChunk = 128

// Map is an immutable map, ordered by key. The zero value is empty and ready to use.
//
// Invariants: a chunk has 1 to maxChunk entries, and never changes once it is in a map; first[i] is
// the first key of chunks[i]; keys ascend within and across chunks; two adjacent chunks together
// have more than maxChunk/2 entries.
type Map[K cmp.Ordered, V any] struct {
	first  []K
	chunks []*chunk[K, V]
	length int
}

type chunk[K cmp.Ordered, V any] struct {
	keys   []K
	values []V
}

// upTo counts the keys that are not above k.
func upTo[K cmp.Ordered](keys []K, k K) int {
	low, high := 0, len(keys)
	for low < high {
		if middle := int(uint(low+high) >> 1); keys[middle] <= k {
			low = middle + 1
		} else {
			high = middle
		}
	}
	return low
}

// Len returns the number of entries.
func (m Map[K, V]) Len() int { return m.length }

// At returns the value of a key, or the zero value if it is absent.
func (m Map[K, V]) At(k K) V {
	v, _ := m.Get(k)
	return v
}

// Get returns the value of a key, and whether there is one.
func (m Map[K, V]) Get(k K) (v V, found bool) {
	if i := upTo(m.first, k) - 1; i >= 0 {
		c := m.chunks[i]
		if j := upTo(c.keys, k) - 1; j >= 0 && c.keys[j] == k {
			return c.values[j], true
		}
	}
	return v, false
}

// Nearest returns the value of the last key that is not above k, or of the first key if there is
// none. It returns the zero value for an empty map.
func (m Map[K, V]) Nearest(k K) (v V) {
	if m.length == 0 {
		return v
	}
	c := m.chunks[max(upTo(m.first, k)-1, 0)]
	return c.values[max(upTo(c.keys, k)-1, 0)]
}

// With returns a copy of the map in which k has the value v.
func (m Map[K, V]) With(k K, v V) Map[K, V] {
	if m.length == 0 {
		return Map[K, V]{first: []K{k}, chunks: []*chunk[K, V]{{keys: []K{k}, values: []V{v}}}, length: 1}
	}
	i := max(upTo(m.first, k)-1, 0)
	c := m.chunks[i]
	at := upTo(c.keys, k)
	if at > 0 && c.keys[at-1] == k {
		same := &chunk[K, V]{keys: c.keys, values: slices.Clone(c.values)}
		same.values[at-1] = v
		return m.replace(i, i+1, 0, same)
	}
	larger := &chunk[K, V]{keys: insert(c.keys, at, k), values: insert(c.values, at, v)}
	if len(larger.keys) <= maxChunk {
		return m.replace(i, i+1, 1, larger)
	}
	half := maxChunk / 2
	if at == maxChunk && i == len(m.chunks)-1 {
		half = maxChunk // so that ascending insertions fill each chunk
	}
	return m.replace(i, i+1, 1, larger.slice(0, half), larger.slice(half, len(larger.keys)))
}

// Without returns a copy of the map without k.
func (m Map[K, V]) Without(k K) Map[K, V] {
	if _, found := m.Get(k); !found {
		return m
	}
	i := upTo(m.first, k) - 1
	c := m.chunks[i]
	at := upTo(c.keys, k) - 1
	smaller := &chunk[K, V]{keys: remove(c.keys, at), values: remove(c.values, at)}
	from, to := i, i+1
	if i > 0 && len(m.chunks[i-1].keys)+len(smaller.keys) <= maxChunk/2 {
		from--
		smaller = m.chunks[i-1].join(smaller)
	}
	if to < len(m.chunks) && len(smaller.keys)+len(m.chunks[to].keys) <= maxChunk/2 {
		smaller = smaller.join(m.chunks[to])
		to++
	}
	if len(smaller.keys) == 0 {
		return m.replace(from, to, -1)
	}
	return m.replace(from, to, -1, smaller)
}

// replace returns a copy of the map in which with replaces the chunks in [from, to). more is the
// change in the number of entries.
func (m Map[K, V]) replace(from, to, more int, with ...*chunk[K, V]) Map[K, V] {
	n := len(m.chunks) - (to - from) + len(with)
	next := Map[K, V]{first: make([]K, 0, n), chunks: make([]*chunk[K, V], 0, n), length: m.length + more}
	next.chunks = append(append(append(next.chunks, m.chunks[:from]...), with...), m.chunks[to:]...)
	next.first = append(next.first, m.first[:from]...)
	for _, c := range with {
		next.first = append(next.first, c.keys[0])
	}
	next.first = append(next.first, m.first[to:]...)
	return next
}

func (c *chunk[K, V]) slice(from, to int) *chunk[K, V] {
	return &chunk[K, V]{keys: slices.Clone(c.keys[from:to]), values: slices.Clone(c.values[from:to])}
}

func (c *chunk[K, V]) join(d *chunk[K, V]) *chunk[K, V] {
	return &chunk[K, V]{keys: slices.Concat(c.keys, d.keys), values: slices.Concat(c.values, d.values)}
}

func insert[E any](s []E, at int, e E) []E {
	larger := make([]E, len(s)+1)
	copy(larger, s[:at])
	larger[at] = e
	copy(larger[at+1:], s[at:])
	return larger
}

func remove[E any](s []E, at int) []E {
	smaller := make([]E, len(s)-1)
	copy(smaller, s[:at])
	copy(smaller[at:], s[at+1:])
	return smaller
}

// All iterates over the entries, in the order of their keys.
func (m Map[K, V]) All() iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		for _, c := range m.chunks {
			for i, k := range c.keys {
				if !yield(k, c.values[i]) {
					return
				}
			}
		}
	}
}

// Keys iterates over the keys, in their order.
func (m Map[K, V]) Keys() iter.Seq[K] {
	return func(yield func(K) bool) {
		for _, c := range m.chunks {
			for _, k := range c.keys {
				if !yield(k) {
					return
				}
			}
		}
	}
}

// Values iterates over the values, in the order of their keys.
func (m Map[K, V]) Values() iter.Seq[V] {
	return func(yield func(V) bool) {
		for _, c := range m.chunks {
			for _, v := range c.values {
				if !yield(v) {
					return
				}
			}
		}
	}
}
