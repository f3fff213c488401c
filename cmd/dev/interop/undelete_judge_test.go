package main

import (
	"slices"
	"testing"
)

// Record 0 is sent before the deletion, 1 while another topic has the name, and 2 at the end.
func TestJudgeUndeletion(t *testing.T) {
	replaced := nameHistory{deleted: 1, returned: 2, ackedAway: map[int]bool{1: true}}
	renamed := func(committed int64) nameHistory {
		return nameHistory{deleted: 1, renamed: true, oldCommitted: map[int]int64{0: committed}}
	}
	for name, c := range map[string]struct {
		names               nameHistory
		live, other, unread []int
		want                verdict
	}{
		"replaced":                {replaced, []int{0, 2}, []int{1}, nil, pass},
		"in the deleted topic":    {replaced, []int{0, 1, 2}, nil, nil, misplaced},
		"in the replaced topic":   {replaced, []int{0}, []int{1, 2}, nil, misplaced},
		"in neither topic":        {replaced, []int{0, 2}, nil, nil, lost},
		"position carried over":   {replaced, []int{0, 2}, []int{1}, []int{2}, skipped},
		"renamed with lag":        {renamed(0), []int{1, 2}, []int{0}, []int{0}, pass},
		"renamed with hidden lag": {renamed(1), []int{1, 2}, []int{0}, []int{0}, skipped},
		"in the renamed topic":    {renamed(1), []int{2}, []int{0, 1}, nil, misplaced},
	} {
		h := &history{sends: slices.Repeat([]send{{state: acked}}, 3)}
		logOf := func(keys []int) topicLog {
			var records []stored
			for offset, key := range keys {
				records = append(records, stored{int64(offset), key})
				if !slices.Contains(c.unread, key) {
					h.deliveries = append(h.deliveries, delivery{offset: int64(offset), key: key})
				}
			}
			return topicLog{records}
		}
		if got := c.names.judge(h, logOf(c.live), logOf(c.other), allGuarantees); got.verdict != c.want {
			t.Errorf("%s: %+v, want %s", name, got, c.want)
		}
	}
}

func TestOrderCountsFromWhereAGroupStartsOver(t *testing.T) {
	for _, c := range []struct {
		startsOver bool
		offsets    []int64
		want       int
	}{{true, []int64{3, 0, 1, 2, 3}, 0}, {false, []int64{3, 0, 1, 2, 3}, 3}, {true, []int64{3, 0, 2, 1}, 1}} {
		h := &history{startsOver: c.startsOver}
		for _, offset := range c.offsets {
			h.deliveries = append(h.deliveries, delivery{offset: offset, key: int(offset)})
		}
		if got := reorderedDeliveries(h); len(got) != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
