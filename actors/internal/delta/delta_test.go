package delta

import (
	"cmp"
	"slices"
	"testing"
)

type pair struct{ key, value byte }

var pairs = Format[pair]{
	Compare: func(a, b pair) int { return cmp.Compare(a.key, b.key) },
	Append:  func(b []byte, p pair) []byte { return append(b, p.key, p.value) },
}

// allLists returns every list of up to four keys with two values.
func allLists() (all []List[pair]) {
	for n := range 3 * 3 * 3 * 3 {
		var items []pair
		for key := byte(0); n > 0; key, n = key+1, n/3 {
			if n%3 > 0 {
				items = append(items, pair{key, byte(n % 3)})
			}
		}
		all = append(all, pairs.Next(List[pair]{}, items))
	}
	return all
}

func TestChangesGiveTheSendersListOrNone(t *testing.T) {
	lists := allLists()
	for _, from := range lists {
		for _, to := range lists {
			c := (&Sender[pair]{sent: from}).Send(pairs, to)
			if slices.ContainsFunc(c.Put, func(p pair) bool { return slices.Contains(from.Items, p) }) {
				t.Fatalf("%v to %v: %+v repeats an item", from, to, c)
			}
			for _, held := range lists {
				r := Receiver[pair]{list: held}
				got, ok := r.Receive(pairs, c)
				fits := held.Digest == from.Digest || held.Digest == to.Digest || len(from.Items) == 0
				if ok != fits || ok && !slices.Equal(got.Items, to.Items) || !ok && r.Digest() != held.Digest {
					t.Fatalf("%v to %v, applied to %v: %v, %v", from, to, held, got, ok)
				}
			}
		}
	}
}

func TestWrongChangesAreRejected(t *testing.T) {
	from, to := pairs.list([]pair{{1, 1}, {2, 1}}), pairs.list([]pair{{2, 1}, {3, 1}, {4, 1}})
	for name, c := range map[string]Changes[pair]{
		"out of range": {Removed: []uint32{9}, Put: []pair{{3, 1}, {4, 1}}},
		"out of order": {Removed: []uint32{0}, Put: []pair{{4, 1}, {3, 1}}},
		"incomplete":   {Removed: []uint32{0}, Put: []pair{{3, 1}}},
	} {
		c.From, c.To = from.Digest, to.Digest
		if got, ok := (&Receiver[pair]{list: from}).Receive(pairs, c); ok {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestSenderStartsOver(t *testing.T) {
	list := pairs.list([]pair{{1, 1}})
	var s Sender[pair]
	if !s.Send(pairs, list).Whole() || s.Send(pairs, list).Whole() {
		t.Error("only the first changes must be whole")
	}
	if s.Reset(); s.Requested() || !s.Send(pairs, list).Whole() {
		t.Error("after Reset")
	}
	if s.Request(); !s.Requested() || !s.Send(pairs, list).Whole() || s.Requested() {
		t.Error("after Request")
	}
	if s.SendSince(pairs, list.Digest, list).Whole() || !s.SendSince(pairs, 7, list).Whole() {
		t.Error("SendSince must be whole only for an unknown digest")
	}
}
