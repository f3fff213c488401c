package exchange

import (
	"slices"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// A partition returns its first batch whole, however little was asked for. For batches up to
// ordinaryBatchBytes a fetch accepts that waste. Larger ones need care, or a consumer of many
// partitions would make the broker read a gigabyte to send one batch.

// largeBatches is what a connection remembers of large batches from one fetch to the next.
type largeBatches struct {
	// seen is set if the last fetch that returned records met a large batch.
	seen bool
	// skipped is the first partition that a full response left out, or the zero value. It is read
	// first next time: partitions take turns, and a large batch may only fit as the first one.
	skipped id.Partition
	// responseBytes is the last fetch's estimate of what one partition returns.
	responseBytes int
}

// resumeLarge applies what the connection remembers. It is called before the fetch begins.
func (f *Fetch) resumeLarge() {
	f.parking.mu.Lock()
	large := f.parking.large
	f.parking.mu.Unlock()
	f.serial, f.responseBytes, f.catalog = large.seen, large.responseBytes, f.set.broker.Catalog()
	if large.skipped == (id.Partition{}) {
		return
	}
	if i := slices.IndexFunc(f.Parts, func(p FetchPart) bool { return p.Partition == large.skipped }); i >= 0 {
		f.rotation = i
	}
}

// rememberLarge stores what the next fetch needs to know. It is called before batches are cut.
func (f *Fetch) rememberLarge() {
	if f.total == 0 {
		return
	}
	large := largeBatches{responseBytes: f.responseBytes}
	before := 0
	for n := range f.Parts {
		p := &f.Parts[f.Turn(n)]
		if len(p.Batches) > 0 && len(p.Batches[0]) > ordinaryBatchBytes {
			large.seen = true
		}
		cut := len(p.Batches) > 0 && !f.fits(p, p.Batches[0], before, 0)
		if (cut || p.pending && p.calls == 0) && large.skipped == (id.Partition{}) {
			large.skipped = p.Partition
		}
		before += p.bytes
	}
	f.parking.mu.Lock()
	f.parking.large = large
	f.parking.mu.Unlock()
}

// windowSize returns how many of the queued partitions are read at the same time: as many as cannot
// return more than a full window of ordinary batches, and one while large batches keep coming.
func (f *Fetch) windowSize() int {
	if f.serial || len(f.queue) == 1 {
		return 1
	}
	var (
		topic   id.TopicID
		largest = ordinaryBatchBytes
		free    = fetchWindow * ordinaryBatchBytes
	)
	for n, i := range f.queue {
		if next := f.Parts[i].Partition.Topic; next != topic {
			topic, largest = next, ordinaryBatchBytes
			if t := f.catalog.Topics.At(topic); t != nil {
				largest = min(max(t.Effective().MaxBatchBytes, largest), batch.MaxBytes)
			}
		}
		free -= largest
		if free < 0 {
			return max(n, 1)
		}
	}
	return len(f.queue)
}
