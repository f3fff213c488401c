package groups

import "slices"

// unit is what a coordinator assigns: a partition or a task.
type unit[T any] interface {
	comparable
	Compare(T) int
}

// Holding is what a member has of one kind of unit. Its slices are only ever replaced, never modified.
type Holding[T unit[T]] struct {
	// Owned are the units that the member keeps until it has released them. Target are those that it
	// should eventually own. Both are sorted.
	Owned, Target []T
	// Since has, for each of Owned, the epoch in which the member got it.
	Since []int32
}

// revoking returns the units that the member has yet to release.
func (h Holding[T]) revoking() []T { return without(h.Owned, h.Target) }

// kept returns the units that the member may use.
func (h Holding[T]) kept() []T { return without(h.Owned, h.revoking()) }

// awaited returns the units that the member has yet to get.
func (h Holding[T]) awaited() []T { return without(h.Target, h.Owned) }

// settled reports whether the member owns exactly its target.
func (h Holding[T]) settled() bool { return slices.Equal(h.Owned, h.Target) }

// since returns the epoch in which the member got a unit, and reports whether it owns it.
func (h Holding[T]) since(u T) (int32, bool) {
	if i, owned := slices.BinarySearchFunc(h.Owned, u, T.Compare); owned {
		return h.Since[i], true
	}
	return 0, false
}

// owning returns the holding with other owned units. Those that are new are owned since now.
func (h Holding[T]) owning(owned []T, now int32) Holding[T] {
	epochs := slices.Repeat([]int32{now}, len(owned))
	for i, u := range owned {
		if epoch, had := h.since(u); had {
			epochs[i] = epoch
		}
	}
	return Holding[T]{Owned: owned, Target: h.Target, Since: epochs}
}

// givenUp returns the units that the member has to give up and, by a report, does not use. listed are
// those in the report, and epoch is the member's newest.
//
// A member that lists its units in every heartbeat is trusted only at its newest epoch, so delayed and
// duplicated requests free nothing.
//
// An incremental member never repeats its list, and never mentions a unit that was granted and
// revoked between two of its heartbeats. So its list counts at any epoch. Without a list, it gives
// up the units that were granted after the epoch that it names: it has not learned of them.
func (h Holding[T]) givenUp(q *report, listed []T, epoch int32) []T {
	switch {
	case q.stale, !q.incremental && q.Epoch != epoch:
		return nil
	case q.Same&SameOwned == 0:
		return without(h.revoking(), listed)
	}
	var unseen []T
	for _, u := range h.revoking() {
		if granted, _ := h.since(u); granted > q.Epoch {
			unseen = append(unseen, u)
		}
	}
	return unseen
}

// without returns the units of a that are not in b. Both, and the result, are ordered.
func without[T unit[T]](a, b []T) []T {
	if len(b) == 0 {
		return a
	}
	if slices.Equal(a, b) {
		return nil
	}
	var left []T
	for _, u := range a {
		for len(b) > 0 && b[0].Compare(u) < 0 {
			b = b[1:]
		}
		if len(b) == 0 || b[0] != u {
			left = append(left, u)
		}
	}
	return left
}

// merged returns the units of two disjoint lists, in order.
func merged[T unit[T]](a, b []T) []T {
	all := slices.Concat(a, b)
	slices.SortFunc(all, T.Compare)
	return all
}
