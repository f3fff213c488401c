package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// newHistory returns a history of n acknowledged sends, after which the events were reported.
func newHistory(t *testing.T, n int, events ...string) *history {
	t.Helper()
	h := &history{sends: slices.Repeat([]send{{state: acked}}, n), deliveredFrom: map[int]int{}}
	for _, event := range events {
		if err := h.apply(event); err != nil {
			t.Fatal(err)
		}
	}
	return h
}

func TestJudge(t *testing.T) {
	none := guarantees{}
	for _, tc := range []struct {
		name     string
		log      []int // These are the keys in the only partition; keys 0 to 3 were sent.
		received []int // These are the offsets that member 0 received; nil is the whole log.
		change   func(*history)
		g        guarantees
		want     verdict
	}{
		{name: "clean", log: []int{0, 1, 2, 3}, g: allGuarantees, want: pass},

		{name: "loss", log: []int{0, 1, 3}, g: guarantees{durable: true}, want: lost},
		{name: "loss of the last record", log: []int{0, 1, 2}, g: allGuarantees, want: lost},
		{name: "loss with acks=1", log: []int{0, 1, 3}, g: none, want: pass},
		{name: "deleted by the scenario", log: []int{2, 3}, g: allGuarantees, want: pass,
			change: func(h *history) { h.storedFrom = 2 }},
		{name: "loss next to deleted records", log: []int{3}, g: allGuarantees, want: lost,
			change: func(h *history) { h.storedFrom = 2 }},

		{name: "reordering", log: []int{0, 2, 1, 3}, g: guarantees{ordered: true}, want: reordered},
		{name: "reordering without idempotence", log: []int{0, 2, 1, 3}, g: none, want: pass},
		{name: "two producers interleave", log: []int{0, 2, 1, 3}, g: allGuarantees, want: pass,
			change: func(h *history) { h.sends[1].producer = 1 }},

		{name: "duplicate", log: []int{0, 1, 1, 2, 3}, g: guarantees{idempotent: true}, want: duplicated},
		{name: "a retried batch is not reordering", log: []int{0, 1, 2, 1, 2, 3}, g: guarantees{ordered: true}, want: pass},

		{name: "failed send", log: []int{0, 1, 3}, g: allGuarantees, want: sendFailed,
			change: func(h *history) { h.sends[2].state = failed }},
		{name: "failed send with few retries", log: []int{0, 1, 3}, g: guarantees{durable: true}, want: pass,
			change: func(h *history) { h.sends[2].state = failed }},
		{name: "failed send to a deleted topic", log: []int{0, 1, 3}, g: allGuarantees, want: pass,
			change: func(h *history) { h.sends[2].state, h.succeedFrom = failed, 3 }},

		{name: "skip", log: []int{0, 1, 2, 3}, received: []int{0, 2, 3}, g: none, want: skipped},
		{name: "skip before the first commit", log: []int{0, 1, 2, 3}, received: []int{2, 3}, g: none, want: pass,
			change: func(h *history) { h.deliveredFrom[0] = 2 }},
		{name: "skip on an old partition", log: []int{0, 1, 2, 3}, received: []int{2, 3}, g: none, want: skipped,
			change: func(h *history) { h.deliveredFrom[1] = 2 }},
		{name: "received out of order", log: []int{0, 1, 2, 3}, received: []int{0, 2, 1, 3}, g: none, want: reordered},
		{name: "reread from the commit", log: []int{0, 1, 2, 3}, received: []int{0, 1, 2, 1, 2, 3}, g: none, want: pass,
			change: func(h *history) { h.committed, h.committedAt = map[int]int64{0: 1}, mark{delivery: 3} }},
		{name: "reread below the commit", log: []int{0, 1, 2, 3}, received: []int{0, 1, 2, 1, 2, 3}, g: none, want: rewound,
			change: func(h *history) { h.committed, h.committedAt = map[int]int64{0: 2}, mark{delivery: 3} }},
		{name: "received and then truncated", log: []int{0, 1, 3}, g: none, want: misread,
			change: func(h *history) { h.deliveries = append(h.deliveries, delivery{offset: 2, key: 2}) }},
	} {
		t.Run(tc.name, func(t *testing.T) {
			log := make(topicLog, 1)
			received := tc.received
			for offset, key := range tc.log {
				log[0] = append(log[0], stored{int64(offset), key})
				if tc.received == nil {
					received = append(received, offset)
				}
			}
			var events []string
			for _, offset := range received {
				events = append(events, fmt.Sprintf("record 0 0 %d %d", offset, tc.log[offset]))
			}
			h := newHistory(t, 4, events...)
			if tc.change != nil {
				tc.change(h)
			}
			if got := judge(h, log, tc.g); got.verdict != tc.want {
				t.Errorf("judge() = %v, want %q", got, tc.want)
			}
		})
	}
}

func TestJudgeReportsAllowedViolations(t *testing.T) {
	got := judge(newHistory(t, 2, "record 0 0 0 1"), topicLog{{{0, 1}}}, guarantees{})
	if got.verdict != pass || !strings.Contains(got.detail, "loses records, as its settings allow (1)") {
		t.Errorf("judge() = %v, want a pass that mentions one lost record", got)
	}
}

func TestInvalidEvents(t *testing.T) {
	for _, event := range []string{"", "hello", "ack", "ack 2", "ack -1", "fail x", "record 0 0 7", "record 0 0 7 None"} {
		if err := newHistory(t, 2).apply(event); err == nil {
			t.Errorf("apply(%q) returned no error", event)
		}
	}
}

func TestCheckCommitted(t *testing.T) {
	p := newHistory(t, 8, "record 0 0 5 6", "record 0 0 6 7").progressSince(mark{})
	for offset, want := range map[int64]bool{-1: false, 5: false, 6: true, 7: true, 8: false} {
		if err := p.checkCommitted(map[int]int64{0: offset}); (err == nil) != want {
			t.Errorf("checkCommitted(%d) = %v after offsets 5 and 6 were received", offset, err)
		}
	}
}
