package groups

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
)

// BenchmarkHeartbeats has 10,000 members of 100 classic groups send a heartbeat every 5 s. It reports what share of a core that takes, with the
// ticks in between, and the memory that the coordinator and its groups hold.
func BenchmarkHeartbeats(b *testing.B) {
	const (
		groups, members = 100, 100
		ticks           = 5000 / partitions.TickMillis
	)
	before := inUse()
	h := newHost(b, Limits{})
	var beats []*ClassicBeat
	for n := range groups {
		k := &change{Group: fmt.Sprint("group ", n), Epoch: 1, Kind: Classic, Type: "consumer", Protocol: "range"}
		for m := range members {
			id := fmt.Sprintf("consumer-%d-%d", n, m)
			k.Put = append(k.Put, Member{
				ID: id, Client: "consumer", Host: "10.0.0.1", Session: 45_000, Rebalance: 300_000, Protocols: []Protocol{{"range", make([]byte, 100)}}, Assignment: make([]byte, 100),
			})
			beats = append(beats, &ClassicBeat{Group: k.Group, Member: id, Epoch: 1})
		}
		k.Leader = k.Put[0].ID
		for _, k := range []command{k, &assign{Group: k.Group, Epoch: 1}} {
			if err := k.apply(h.machine, 1); err != nil {
				b.Fatal(err)
			}
		}
	}
	h.lead()
	next := 0
	for b.Loop() {
		for tick := range ticks {
			for range len(beats) / ticks {
				h.request++
				h.c.Ask(h.request, beats[next%len(beats)], h.now)
				if out := h.c.Outbox(); len(out.Answers) != 1 || out.Answers[0].Answer.Refused() != nil {
					b.Fatalf("tick %d: %+v", tick, out)
				}
				next++
			}
			h.now.Elapsed += partitions.TickMillis * time.Millisecond
			h.c.Tick(h.now)
		}
	}
	b.ReportMetric(b.Elapsed().Seconds()/float64(b.N)/5*100, "%core")
	b.ReportMetric(float64(inUse()-before)/(1<<20), "MB")
	runtime.KeepAlive(h)
}

// BenchmarkCommits has a member of a large group commit ten partitions, from the request to the
// response. The log costs nothing here.
func BenchmarkCommits(b *testing.B) {
	h := newHost(b, Limits{})
	k := &change{Group: "g", Epoch: 1, Kind: Classic, Leader: "m-500"}
	for n := range 1000 {
		k.Put = append(k.Put, Member{ID: fmt.Sprint("m-", n), Session: 45_000})
	}
	all := &commit{Group: "g", Member: k.Leader, Epoch: 1}
	for n := range int32(10_000) {
		all.Offsets = append(all.Offsets, Commit{Partition: id.Partition{Topic: 16, Number: n}, Offset: 1})
	}
	for _, k := range []command{k, &assign{Group: "g", Epoch: 1}, all} {
		if err := k.apply(h.machine, 1); err != nil {
			b.Fatal(err)
		}
	}
	h.lead()
	q := &CommitOffsets{Group: "g", Member: k.Leader, Epoch: 1, Offsets: all.Offsets[5000:5010]}
	b.ReportAllocs()
	for b.Loop() {
		h.request++
		h.c.Ask(h.request, q, h.now)
		p := h.c.Outbox().Proposals[0]
		h.c.Concluded(p.Number, partitions.ProduceAnswer{Result: h.machine.Apply(0, p.Batch)}, h.now)
		if a := h.c.Outbox().Answers[0].Answer; a.Refused() != nil {
			b.Fatal(a.Refused())
		}
	}
}

func inUse() uint64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return m.HeapAlloc
}
