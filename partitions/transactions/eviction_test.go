package transactions

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func newEvictingHarness(t testing.TB, ids int) *harness {
	h := newHarness(t, Limits{IDs: ids})
	h.c.Know(&catalog.State{Level: catalog.MinLevel})
	return h
}

func initOf(name string, w Writer) *Init { return &Init{ID: name, TimeoutMillis: 3_600_000, Writer: w} }

func (h *harness) start(name string, want error) Writer {
	h.t.Helper()
	return ask[*Initialized](h, initOf(name, NoWriter), want).Writer
}

// transact initializes an id and commits one transaction.
func (h *harness) transact(name string) {
	h.t.Helper()
	w := h.start(name, nil)
	ask[*Enlisted](h, &Enlist{ID: name, Writer: w, Partitions: []id.Partition{p0}, Add: true}, nil)
	ask[*Ended](h, &End{ID: name, Writer: w, Commit: true}, nil)
	h.pass(doneDelay)
}

func (h *harness) expectIDs(want ...string) {
	h.t.Helper()
	if got := h.machine.ids(); !slices.Equal(got, want) {
		h.t.Fatalf("got ids %q, want %q", got, want)
	}
}

func TestEvictionOrder(t *testing.T) {
	h := newEvictingHarness(t, 6)
	h.transact("old2")
	h.transact("old1")
	h.pass(evictableAfter)
	h.start("unused2", nil)
	h.transact("recent")
	h.start("unused1", nil)
	h.pass(startupTime)
	h.start("starting", nil)
	for i, victim := range []string{"unused2", "unused1", "old2", "old1", "starting"} {
		before := h.machine.ids()
		h.transact(fmt.Sprint("new", i))
		if after := h.machine.ids(); len(after) != 6 || !slices.Contains(before, victim) || slices.Contains(after, victim) {
			t.Fatalf("%q became %q, want %s evicted", before, after, victim)
		}
	}
	h.start("refused", partitions.ErrThrottled)
	h.start("recent", nil) // a known id needs no eviction
	h.pass(evictableAfter + time.Second)
	h.start("refused", nil)
}

func TestNoEvictionOfUnfinishedTransactions(t *testing.T) {
	h := newEvictingHarness(t, 1)
	h.begin(h.init(), p0)
	h.now.Time += id.Timestamp(3 * time.Hour.Milliseconds())
	h.start("other", partitions.ErrThrottled)
	h.pass(time.Minute) // the transaction times out
	h.pass(3 * time.Hour)
	n := h.send(initOf("other", NoWriter))
	h.commit()
	answer[*Initialized](h, n, partitions.ErrThrottled)
	h.expectState(PrepareAbort)
	h.mark(nil)
	h.pass(time.Minute)
	h.start("other", nil)
	h.expectIDs("other")
}

func TestEvictionSparesAnIDThatIsUsedMeanwhile(t *testing.T) {
	h := newEvictingHarness(t, 1)
	w := h.init()
	h.send(&Enlist{ID: "t", Writer: w, Partitions: []id.Partition{p0}, Add: true})
	h.start("other", nil)
	h.expectState(Ongoing)
}

func TestEvictionNeedsATrustedClock(t *testing.T) {
	h := newEvictingHarness(t, 1)
	h.transact("old")
	h.pass(3 * time.Hour)
	h.c.DoubtClock(true)
	h.start("new", partitions.ErrThrottled)
	h.c.DoubtClock(false)
	h.pass(searchPause)
	h.start("new", nil)
}

func TestEvictionDoesNotReviveFencedProducer(t *testing.T) {
	h := newEvictingHarness(t, 1)
	zombie := h.init()
	h.init()
	h.start("other", nil)
	h.failOver()
	h.c.Know(&catalog.State{Level: catalog.MinLevel})
	ask[*Enlisted](h, &Enlist{ID: "t", Writer: zombie, Partitions: []id.Partition{p0}, Add: true},
		partitions.ErrProducerMismatch)
	ask[*Initialized](h, initOf("t", zombie), partitions.ErrFencedProducer)
	if w := h.init(); w.Producer <= zombie.Producer {
		t.Errorf("the new producer %+v does not follow %+v", w, zombie)
	}

	// A temporary id cannot be taken over, so its producer continues.
	w := h.start(TemporaryPrefix+"1", nil)
	h.start("other", nil)
	h.start("another", nil)
	ask[*Initialized](h, initOf(TemporaryPrefix+"1", w), nil)
}

func TestEvictionInBatches(t *testing.T) {
	const limit = 1000
	h := newEvictingHarness(t, limit)
	searches := 0
	for i := range 3 * limit {
		before := len(h.machine.records)
		h.start(fmt.Sprint("id", i), nil)
		if len(h.machine.records) <= before {
			searches++
		}
		if n := len(h.machine.records); n > limit || h.machine.records[fmt.Sprint("id", max(0, i-limit/2))] == nil {
			t.Fatalf("after %d ids: %d are stored, or a recent one was evicted", i, n)
		}
	}
	if searches == 0 || searches > 200 {
		t.Errorf("%d searches for %d ids above the limit", searches, 2*limit)
	}
}

func TestNewestIDsDoNotEvictEachOther(t *testing.T) {
	h := newEvictingHarness(t, 100)
	for i := range 99 {
		h.transact(fmt.Sprint("busy", i))
	}
	h.start("first", nil)
	h.start("second", partitions.ErrThrottled)
	h.pass(newestGrace)
	h.start("second", nil)
}

func TestEvictionAtTheLimitOfBytes(t *testing.T) {
	h := newEvictingHarness(t, 100_000)
	name := func(i int) string { return fmt.Sprintf("%08d", i) + strings.Repeat("x", MaxIDBytes-8) }
	const fit = maxTotalIDBytes / MaxIDBytes
	for i := range fit {
		h.machine.insert(&record{id: name(i), current: Writer{Producer: FirstProducer + id.Producer(i)}})
	}
	h.start(name(fit), nil)
	if h.machine.idBytes > maxTotalIDBytes || h.machine.records[name(0)] != nil {
		t.Errorf("the ids have %d bytes, or the oldest was kept", h.machine.idBytes)
	}
}

func TestExpirationSetting(t *testing.T) {
	h := newHarness(t, Limits{})
	expiration := func(millis string) {
		h.c.Know(&catalog.State{ClusterSettings: map[string]string{catalog.TransactionalIDExpiration: millis}})
	}
	h.init()
	h.now.Time += id.Timestamp((DefaultExpiry + time.Hour).Milliseconds())
	h.failOver()
	h.pass(time.Second) // its catalog is still behind
	expiration("1728000000")
	h.pass(time.Hour)
	h.expectIDs("t")
	expiration("3600000")
	h.pass(time.Minute)
	h.expectIDs()
}

func BenchmarkInitAtTheLimit(b *testing.B) {
	h := newEvictingHarness(b, 100_000)
	n := 0
	for ; n < 100_000; n++ {
		h.start(fmt.Sprint("id", n), nil)
	}
	for b.Loop() {
		n++
		h.start(fmt.Sprint("id", n), nil)
	}
}
