package delta

import (
	"hash/fnv"
	"slices"
)

// Format describes the items of one kind of list.
type Format[T comparable] struct {
	// Compare orders items by their keys, which are unique in a list.
	Compare func(a, b T) int
	// Append encodes an item. Digests are computed from these bytes.
	Append func(b []byte, item T) []byte
}

// List is an immutable list, in the order of Format.Compare. The zero value is the empty list.
type List[T comparable] struct {
	Items []T
	// Digest is 0 for the empty list. Otherwise it is the 64-bit FNV-1a hash of the encoded items,
	// or 1 if that is 0.
	Digest uint64
}

// Changes turn one list into another.
type Changes[T comparable] struct {
	From, To uint64   // the digests of both lists
	Removed  []uint32 // ascending positions in the first list
	Put      []T      // in order; each is new, or replaces the item with its key
}

// Whole reports whether the changes start from the empty list, so that every receiver can apply
// them.
func (c Changes[T]) Whole() bool { return c.From == 0 }

// Next returns the list of items, and takes ownership of them. That is previous if they are the
// same.
func (f Format[T]) Next(previous List[T], items []T) List[T] {
	if slices.Equal(previous.Items, items) {
		return previous
	}
	return f.list(items)
}

func (f Format[T]) list(items []T) List[T] {
	if len(items) == 0 {
		return List[T]{}
	}
	hash := fnv.New64a()
	var encoded []byte
	for _, item := range items {
		encoded = f.Append(encoded[:0], item)
		_, _ = hash.Write(encoded) // it never fails
	}
	return List[T]{Items: items, Digest: max(1, hash.Sum64())}
}

// diff returns the changes between two lists. It visits no item if they are the same.
func (f Format[T]) diff(from, to List[T]) Changes[T] {
	c := Changes[T]{From: from.Digest, To: to.Digest}
	if c.From == c.To {
		return c
	}
	rest := to.Items
	for i, old := range from.Items {
		for len(rest) > 0 && f.Compare(rest[0], old) < 0 {
			c.Put, rest = append(c.Put, rest[0]), rest[1:]
		}
		if len(rest) == 0 || f.Compare(rest[0], old) > 0 {
			c.Removed = append(c.Removed, uint32(i))
			continue
		}
		if rest[0] != old {
			c.Put = append(c.Put, rest[0])
		}
		rest = rest[1:]
	}
	c.Put = append(c.Put, rest...)
	return c
}

// apply returns the list that c leads to, or false if it cannot be made from this one. Only the
// digest of the result is checked, which also rejects changes that are out of order or out of
// range.
func (f Format[T]) apply(from List[T], c Changes[T]) (List[T], bool) {
	switch {
	case from.Digest == c.To:
		return from, true
	case c.Whole():
		from = List[T]{}
	case from.Digest != c.From:
		return List[T]{}, false
	}
	items, removed, put := make([]T, 0, len(from.Items)+len(c.Put)), c.Removed, c.Put
	for i, old := range from.Items {
		for len(put) > 0 && f.Compare(put[0], old) < 0 {
			items, put = append(items, put[0]), put[1:]
		}
		switch {
		case len(removed) > 0 && removed[0] == uint32(i):
			removed = removed[1:]
		case len(put) > 0 && f.Compare(put[0], old) == 0:
			items, put = append(items, put[0]), put[1:]
		default:
			items = append(items, old)
		}
	}
	to := f.list(append(items, put...))
	return to, to.Digest == c.To
}
