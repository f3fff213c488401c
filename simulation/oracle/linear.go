package oracle

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"sort"
	"time"

	"github.com/anishathalye/porcupine"

	"troupe/partitions/id"
)

// end is an operation on a partition's end offset: an append of count records at base, or a request
// that returned base (count is 0).
type end struct {
	base  id.Offset
	count id.Offset
}

// linear checks that appends and end offset requests are linearizable: each takes effect at one
// moment between its request and its response.
func (o *Oracle) linear() *Violation {
	history := map[id.Partition][]porcupine.Operation{}
	covered := map[id.Partition][]end{}
	for _, s := range o.history.Sends {
		at, returned := o.effect(s)
		if at < 0 || o.Harmed[s.Partition].Outdates(s.Invoked) {
			continue
		}
		e := end{at, id.Offset(len(s.Values))}
		covered[s.Partition] = append(covered[s.Partition], e)
		history[s.Partition] = append(history[s.Partition], operation(s.Client, e, s.Invoked, returned))
	}
	for _, l := range o.history.Lists {
		if l.Exact && !o.Harmed[l.Partition].Outdates(l.Invoked) {
			history[l.Partition] = append(history[l.Partition], operation(l.Client, end{base: l.Latest}, l.Invoked, l.Completed))
		}
	}
	for _, p := range slices.SortedFunc(maps.Keys(history), id.Partition.Compare) {
		searchable := len(history[p]) <= maxSearched
		if searchable && !porcupine.CheckOperations(endModel(covered[p]), history[p]) || !inOffsetOrder(history[p]) {
			return NewViolation("not-linearizable",
				"the %d operations on %v (appends and end offset requests) are not linearizable", len(history[p]), p)
		}
	}
	return nil
}

// maxSearched is the longest history that Porcupine checks too. Its memory grows quadratically.
const maxSearched = 1000

// inOffsetOrder decides linearizability without a search. The end never falls, so the offsets leave
// only one order, apart from that among requests with the same result. It sorts the operations.
func inOffsetOrder(operations []porcupine.Operation) bool {
	slices.SortFunc(operations, func(a, b porcupine.Operation) int {
		x, y := a.Input.(end), b.Input.(end)
		return cmp.Or(cmp.Compare(x.base, y.base), cmp.Compare(x.count, y.count), cmp.Compare(a.Call, b.Call))
	})
	next, now := id.Offset(0), int64(math.MinInt64)
	for _, op := range operations {
		e := op.Input.(end)
		if now = max(now, op.Call); e.base < next || op.Return < now {
			return false
		}
		next = e.base + e.count
	}
	return true
}

// effect returns the offset at which a send took effect and the time by which it did, or -1 unless
// it is known to have done so exactly once.
func (o *Oracle) effect(s *Send) (at id.Offset, returned time.Duration) {
	if s.Outcome == OutcomeAcknowledged && !s.Quiet && s.Base >= 0 {
		return s.Base, s.Completed
	}
	if places := o.places[s.Values[0]]; len(places) == 1 && !s.Repeats {
		return places[0].offset, Never
	}
	return -1, 0
}

func operation(client int, e end, invoked, returned time.Duration) porcupine.Operation {
	return porcupine.Operation{ClientId: client, Input: e, Call: int64(invoked), Return: int64(min(returned, math.MaxInt64/2))}
}

// endModel is a model whose only state is a partition's end offset. Offsets that no known send
// covers belong to other writes, so the end may pass them at any time.
func endModel(covered []end) porcupine.Model {
	covered = slices.Clone(covered)
	sort.Slice(covered, func(i, j int) bool { return covered[i].base < covered[j].base })
	// reach returns how far the end may advance from a state without any known send.
	reach := func(state id.Offset) id.Offset {
		i := sort.Search(len(covered), func(i int) bool { return covered[i].base+covered[i].count > state })
		if i == len(covered) {
			return math.MaxInt64
		}
		return max(state, covered[i].base)
	}
	return porcupine.Model{
		Init: func() any { return id.Offset(0) },
		Step: func(state, input, _ any) (bool, any) {
			s, e := state.(id.Offset), input.(end)
			return e.base >= s && e.base <= reach(s), e.base + e.count
		},
		Equal: func(a, b any) bool { return a.(id.Offset) == b.(id.Offset) },
	}
}
