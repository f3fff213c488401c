package exchange

import (
	"time"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// A fetch of a large batch needs much memory at once, which a busy broker never has free. So it waits in a lane, as a
// large frame does, before it reads anything. The wait counts as an outstanding read.

// maxTurnWait is how long a fetch waits for that memory. It is below the request timeouts of Kafka's clients.
const maxTurnWait = 8 * time.Second

// readLane is the port of a fetch's lane.
type readLane struct {
	topic id.TopicID
	kafka bool
}

// largeRead is the large batch or record that a fetch expects.
type largeRead struct {
	bytes    int
	topic    id.TopicID
	inflates bool // bytes is the size of a record once it is decompressed
	queued   bool // the fetch's hold has become bulk
}

// expectLarge returns the largest of the batches that the fetch is about to read. While others wait for memory, one of
// unknown size counts as the largest that its topic allows: hundreds of fetches would otherwise read it in vain.
func (f *Fetch) expectLarge() (largest largeRead) {
	shared := f.parking.shared
	for i := range f.Parts {
		p := &f.Parts[i]
		if p.Err != nil {
			continue
		}
		r := largeRead{bytes: shared.large.bytesAt(p.Partition, p.Offset), topic: p.Partition.Topic}
		if n := shared.inflated.bytesAt(p.Partition, p.Offset); f.Inflates && n > 0 {
			r.bytes, r.inflates = r.bytes+n, true
		}
		if r.bytes == 0 && f.Hold.crowded {
			if t := f.catalog.Topics.At(r.topic); t != nil && t.Effective().MaxBatchBytes > ordinaryBatchBytes {
				r.bytes = min(t.Effective().MaxBatchBytes, batch.MaxBytes)
			}
		}
		if r.bytes > largest.bytes {
			largest = r
		}
	}
	return largest
}

// reserveLarge raises the reservation to the large batch that the fetch expects, at once or in its turn.
func (f *Fetch) reserveLarge() {
	f.large = f.expectLarge()
	more := f.large.bytes - f.Reserved
	if more <= 0 || f.rejection != nil {
		return
	}
	if !f.Hold.crowded && f.Hold.Try(more) {
		f.Reserved += more
		return
	}
	f.Hold.GiveBack(f.Reserved)
	f.Reserved, f.large.queued = 0, true
	var (
		w      *waiter
		cancel func()
	)
	resume := func() {
		f.set.mu.Lock()
		if w != nil { // the timer and the grant may both come
			cancel()
			f.endTurnWait(w.leave())
			w = nil
		}
		f.set.unlock()
		f.advance()
	}
	broker := f.set.broker
	w = f.Hold.enqueueRead(readLane{f.large.topic, f.Sparse}, f.large.bytes, func() { broker.After(0, resume) })
	if w == nil {
		f.Reserved = f.large.bytes
		return
	}
	f.outstanding++
	cancel = broker.Timer(maxTurnWait, resume)
}

// endTurnWait lets the fetch read, or ends it without a read.
func (f *Fetch) endTurnWait(granted bool) {
	f.outstanding--
	if granted {
		f.Reserved = f.large.bytes
	} else {
		f.stage, f.final, f.rejection = fetchEnding, true, ErrBytesInAll
	}
}

// endLarge ends the fetch's turn if it has read nothing large after all.
func (f *Fetch) endLarge() {
	if f.large.queued && f.Reserved <= ordinaryBatchBytes {
		f.Hold.endBulk()
	}
	f.large = largeRead{}
}
