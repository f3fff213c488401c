package oracle

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"troupe/partitions/id"
)

// shortenedHistory writes and reads value n+1 at offset n in second n+1, and forgets offsets 0 to 89
// of 100.
func shortenedHistory(t *testing.T) *History {
	h := &History{Trims: []*Trim{{Before: 90, LogStart: 90, Invoked: 101 * time.Second, Completed: 102 * time.Second}}}
	for n := range id.Offset(100) {
		at, v := time.Duration(n+1)*time.Second, Value(n+1)
		h.Sends = append(h.Sends,
			&Send{Values: []Value{v}, Base: n, Invoked: at, Completed: at + 1, Outcome: OutcomeAcknowledged})
		h.Polls = append(h.Polls,
			&Poll{Offset: n, Records: []Seen{{Offset: n, Value: v}}, HighWatermark: n + 1, Invoked: at + 2, Completed: at + 3})
		h.Commits = append(h.Commits, &GroupCommit{Offset: n, Invoked: at, Completed: at + 1})
	}
	totals := h.Totals()
	h.Forget(h.StartsAt(time.Hour), time.Hour, time.Second)
	if len(h.Sends) > 12 || len(h.Polls) > 12 || len(h.Commits) > 1 || h.Totals() != totals {
		t.Fatalf("%d sends, %d polls and %d commits remain; the totals changed from %+v to %+v",
			len(h.Sends), len(h.Polls), len(h.Commits), totals, h.Totals())
	}
	return h
}

func TestAnomaliesAreFoundAfterForget(t *testing.T) {
	poll := func(p Poll) func(*History) {
		p.Invoked, p.Completed = time.Hour, time.Hour+1
		return func(h *History) { h.Polls = append(h.Polls, &p) }
	}
	read := func(at id.Offset, v Value) func(*History) {
		return poll(Poll{Offset: at, Records: []Seen{{Offset: at, Value: v}}, LogStart: 90, HighWatermark: 101})
	}
	for want, add := range map[string]func(*History){
		"":                     read(90, 91),
		"invented":             read(100, 1),
		"duplicate":            read(100, 91),
		"inconsistent-offsets": read(90, 92),
		"watermark-fell":       poll(Poll{LogStart: 90, HighWatermark: 99}),
		"log-start-fell":       poll(Poll{LogStart: 89, HighWatermark: 100}),
		"commit-fell": func(h *History) {
			h.Offsets = append(h.Offsets, &GroupOffset{Offset: -1, Invoked: time.Hour, Completed: time.Hour + 1})
		},
	} {
		h := shortenedHistory(t)
		add(h)
		if v := New(h, nil).Judge(true); v == nil && want != "" || v != nil && v.Invariant != want {
			t.Errorf("got %v, want %q", v, want)
		}
	}
}

func TestOffsetOrderAgreesWithPorcupine(t *testing.T) {
	random, verdicts := rand.New(rand.NewPCG(1, 1)), map[bool]int{}
	for range 3000 {
		var operations []porcupine.Operation
		var covered []end
		for range 2 + random.IntN(4) {
			e := end{id.Offset(random.IntN(8)), id.Offset(random.IntN(3))}
			invoked := time.Duration(int(e.base) + random.IntN(6))
			operations = append(operations, operation(0, e, invoked, invoked+time.Duration(random.IntN(4))))
			if e.count > 0 {
				covered = append(covered, e)
			}
		}
		want := porcupine.CheckOperations(endModel(covered), operations)
		if verdicts[want]++; inOffsetOrder(operations) != want {
			t.Fatalf("%+v: Porcupine says %v", operations, want)
		}
	}
	if min(verdicts[true], verdicts[false]) < 500 {
		t.Errorf("the verdicts are one-sided: %v", verdicts)
	}
}
