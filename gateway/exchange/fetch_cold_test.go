package exchange

import (
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// coldBroker has one tiered topic. The test decides when a download ends.
type coldBroker struct {
	*watchedBroker
	state     catalog.State
	cached    map[int32]bool
	downloads []func(finished bool) // each responds to a read that waits for the store
}

func (b *coldBroker) Catalog() *catalog.State { return &b.state }

func (b *coldBroker) Fetch(p id.Partition, q partitions.Fetch, done func(partitions.FetchAnswer)) func() {
	respond := func(cached bool) {
		if b.cached[p.Number] = cached; cached {
			b.watchedBroker.Fetch(p, q, done)
		} else {
			b.responses = append(b.responses, func() { done(b.logs[p.Number].FetchAnswer(0, nil)) })
		}
	}
	switch {
	case b.cached[p.Number]:
		return b.watchedBroker.Fetch(p, q, done)
	case q.CachedOnly:
		respond(false)
	default:
		b.downloads = append(b.downloads, respond)
	}
	return func() {}
}

func (b *coldBroker) endDownloads(finished bool) {
	running := b.downloads
	b.downloads = nil
	for _, respond := range running {
		respond(finished)
	}
	b.settle()
}

func TestColdPartitionsAreDownloadedInTurn(t *testing.T) {
	const cold, hot = 3 * maxDownloads, 3 * maxDownloads // the hot partition is the last
	for _, remote := range []bool{false, true} {
		b := &coldBroker{watchedBroker: newWatchedBroker(t, cold+1, remote, 10), cached: map[int32]bool{hot: true}}
		b.state.Topics = b.state.Topics.With(1, &catalog.Topic{ID: 1, Tiered: true})
		set, parking, entries := NewFetchSet(b), newTestParking(), []*FetchEntry{}
		for n := range b.logs {
			entries = append(entries, set.Add(testPartition(n), 0, 1<<20, nil))
			b.produce(n)
		}
		waiting, records := false, 0
		fetch := func() {
			waiting = true
			r := FetchRequest{Set: set, MinBytes: 1, MaxBytes: 1 << 20, Until: b.now + time.Minute}
			r.Hold = parking.shared.Bytes.Hold()
			Start(b, parking, r, func(f *Fetch, _ error) {
				waiting = false
				for _, p := range f.Parts {
					records += len(p.Batches)
					entries[p.Partition.Number].Seek(p.Next, 1<<20)
				}
			})
			b.settle()
		}
		check := func(when string, wantWaiting bool, wantRecords int) {
			t.Helper()
			if waiting != wantWaiting || records != wantRecords || len(b.downloads) != maxDownloads {
				t.Fatalf("remote %v, %s: waiting %v with %d records and %d downloads", remote, when, waiting, records,
					len(b.downloads))
			}
		}
		for i := range 5 {
			fetch()
			check("while the hot partition has records", false, i+1)
			b.produce(hot)
		}
		fetch()
		fetch()
		check("without records", true, 6)
		b.endDownloads(false)
		check("after the reads have timed out", true, 6)
		b.produce(hot)
		b.settle()
		check("after a new record", false, 7)

		for round := 0; records < cold+7; round++ {
			if fetch(); len(b.downloads) > maxDownloads || round > cold {
				t.Fatalf("remote %v: %d downloads and %d records after %d rounds", remote, len(b.downloads), records, round)
			}
			if b.endDownloads(true); waiting {
				t.Fatalf("remote %v: the fetch still waits after its downloads have ended", remote)
			}
		}
		if set.Close(); set.downloads != 0 {
			t.Errorf("remote %v: a closed set has %d downloads", remote, set.downloads)
		}
	}
}

// chunkedBroker returns one batch per read, as if each were in a chunk of its own.
type chunkedBroker struct {
	*coldBroker
	readTime time.Duration
}

func (b chunkedBroker) Fetch(p id.Partition, q partitions.Fetch, done func(partitions.FetchAnswer)) func() {
	b.now += b.readTime
	q.MaxBytes = 1
	return b.watchedBroker.Fetch(p, q, done)
}

func TestSlowTieredReadsDoNotHoldBackRecords(t *testing.T) {
	const stored = 20
	for _, c := range []struct {
		readTime         time.Duration
		minBatches, want int
	}{
		{time.Millisecond, 1, stored},
		{maxFillTime / 2, 1, 3},
		{maxFillTime / 2, 10, 12},
	} {
		b := chunkedBroker{&coldBroker{watchedBroker: newWatchedBroker(t, 1, true, 10)}, c.readTime}
		b.state.Topics = b.state.Topics.With(1, &catalog.Topic{ID: 1, Tiered: true})
		for range stored {
			b.produce(0)
		}
		set, parking, got := NewFetchSet(b), newTestParking(), 0
		set.Add(testPartition(0), 0, 1<<20, nil)
		r := FetchRequest{Set: set, MinBytes: c.minBatches * len(b.record), MaxBytes: 1 << 20, Until: time.Minute}
		r.Hold = parking.shared.Bytes.Hold()
		Start(b, parking, r, func(f *Fetch, _ error) { got = len(f.Parts[0].Batches) })
		if b.settle(); got != c.want {
			t.Errorf("reads of %v, at least %d batches: got %d batches, want %d", c.readTime, c.minBatches, got, c.want)
		}
	}
}
