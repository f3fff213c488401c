package exchange

import (
	"errors"
	"fmt"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// FetchPart is one partition of a fetch, with its result.
type FetchPart struct {
	Partition id.Partition
	Offset    id.Offset // of the first record to read
	MostBytes int       // the limit for this partition
	// Entry is set by the fetch. With a Set, it is nil only in the parts that the request had.
	Entry *FetchEntry

	// Err is why the partition was not read, or not read further. If it is set before the fetch
	// begins, the partition is skipped. If there are also batches, it is partitions.ErrDamaged:
	// those batches are intact, and later ones are lost.
	Err     error
	Batches [][]byte
	Next    id.Offset // where the next fetch continues
	// LogStart, HighWatermark and Term are the serving replica's. The offsets are NotTold if that
	// failed, or is another broker and was not queried.
	LogStart, HighWatermark id.Offset
	Term                    id.Term
	// Withheld belongs to HighWatermark. It is zero if the leader did not respond.
	Withheld partitions.Withheld

	bytes   int    // of batches so far
	dry     bool   // the last response had no batch, so asking again without a wait is useless
	cold    bool   // the last response had no batch, because it is not downloaded yet
	skipped bool   // a response has moved Next past a gap
	pending bool   // it is queued, or was asked and has not responded
	resting bool   // its entry is at rest at Next
	giveUp  func() // ends the wait of the last call of the broker
	calls   int    // counts these calls, so that an older one's giveUp does not replace a newer one's
}

// NotTold stands for an unknown offset.
const NotTold id.Offset = -1

// take adds a response to the part and returns how many bytes it added. An error after something
// was read is dropped: the client's next fetch will get it.
func (p *FetchPart) take(a partitions.FetchAnswer) (added int) {
	if p.overlaps(a.Batches) {
		a.Batches = nil // the client's next fetch reads them
	}
	err := a.Err
	var last batch.Header
	if n := len(a.Batches); (err == nil || a.Verified) && n > 0 {
		var parseErr error
		last, parseErr = batch.ParseHeader(a.Batches[n-1])
		if parseErr != nil {
			err, a.Verified = fmt.Errorf("%w: %w", partitions.ErrDamaged, parseErr), false
		}
	}
	p.dry = err != nil || len(a.Batches) == 0
	if a.Verified && p.bytes == 0 {
		p.Err = err
		p.dry = len(a.Batches) == 0
	} else if err != nil {
		if p.bytes == 0 {
			p.Err = err
			if errors.Is(err, partitions.ErrOffsetOutOfRange) { // the client needs the leader's term, because the leader may have been deposed
				p.LogStart, p.HighWatermark, p.Withheld, p.Term = a.LogStart, a.HighWatermark, a.Withheld, a.Term
			}
		}
		return 0
	}
	p.LogStart, p.HighWatermark, p.Withheld, p.Term = a.LogStart, a.HighWatermark, a.Withheld, a.Term
	if p.dry {
		if a.Skip > p.Next {
			p.Next, p.skipped = a.Skip, true
		}
		return 0
	}
	added = bytesOf(a.Batches)
	if p.Batches == nil {
		p.Batches = a.Batches[:len(a.Batches):len(a.Batches)] // cap the slice, because the rest of its array may be the broker's
	} else {
		p.Batches = append(p.Batches, a.Batches...)
	}
	p.Next = max(p.Next, last.NextOffset())
	p.bytes += added
	return added
}

// overlaps reports whether further batches would repeat offsets that the part already has. Batch
// boundaries can change between two reads, because of a compaction pass or a new leader, and clients
// skip only the records below the offset that they requested.
func (p *FetchPart) overlaps(batches [][]byte) bool {
	if len(p.Batches) == 0 || len(batches) == 0 {
		return false
	}
	first, err := batch.ParseHeader(batches[0])
	return err == nil && first.BaseOffset < p.Next
}

// NextOffset returns the offset after a batch. The batch comes from a log, so its header is sound.
func NextOffset(b []byte) id.Offset {
	h, err := batch.ParseHeader(b)
	if err != nil {
		panic(fmt.Sprintf("gateway: cannot parse the header of a batch that was already validated: %v", err))
	}
	return h.NextOffset()
}
