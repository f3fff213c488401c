package protocol

import "troupe/partitions/id"

// PartitionTransactions describes how transactions affect the readers of a partition.
type PartitionTransactions struct {
	// StableOffset is the last stable offset: the first offset of the oldest open transaction, or the
	// high watermark.
	StableOffset id.Offset
	// ReadableEnd is the offset after the last committed record below StableOffset. Only markers and
	// aborted records lie between the two.
	ReadableEnd id.Offset
	Open        int32           // number of open transactions
	Oldest      OpenTransaction // zero if Open is 0
}

// OpenTransaction is a transaction that has written to a partition and has not ended there.
type OpenTransaction struct {
	ID       string // empty if the client may not describe the transactional id
	Producer id.Producer
	Epoch    int16
	Number   int64
	First    id.Offset    // no record of the transaction is below this offset
	Started  id.Timestamp // when it first wrote to the partition
}

// StableOffset returns the last stable offset. Readers of committed records wait there.
func (p *DescribedPartition) StableOffset() id.Offset {
	if p.Transactions == nil {
		return p.HighWatermark
	}
	return p.Transactions.StableOffset
}

// ReadableEnd returns the offset after the last record that readers of committed records can get.
func (p *DescribedPartition) ReadableEnd() id.Offset {
	if p.Transactions == nil {
		return p.HighWatermark
	}
	return p.Transactions.ReadableEnd
}

func (t *PartitionTransactions) layout() []field {
	return []field{
		intField("stable_offset", &t.StableOffset, -1),
		intField("readable_end", &t.ReadableEnd, -1),
		intField("open", &t.Open, 0),
		textField("oldest_id", &t.Oldest.ID),
		intField("oldest_producer", &t.Oldest.Producer, -1),
		epochField("oldest_epoch", &t.Oldest.Epoch, -1),
		intField("oldest_number", &t.Oldest.Number, 0),
		intField("oldest_offset", &t.Oldest.First, -1),
		intField("oldest_started", &t.Oldest.Started, -1),
	}
}

// putEnds writes the keys that readEnds reads.
func (w *writer) putEnds(stableOffset, logEnd id.Offset) {
	w.putInt("stable_offset", int64(stableOffset))
	w.putInt("log_end", int64(logEnd))
}

// readEnds reads the ends of a partition that do not depend on the isolation level. It reports
// whether the key is one of them.
func (r *reader) readEnds(key string, stableOffset, logEnd *id.Offset) bool {
	switch key {
	case "stable_offset":
		*stableOffset = r.offset()
	case "log_end":
		*logEnd = r.offset()
	default:
		return false
	}
	return true
}

// defaultEnds fills in the ends that a broker without transactions does not send.
func defaultEnds(highWatermark id.Offset, stableOffset, logEnd *id.Offset) {
	if *logEnd == NoOffset {
		*stableOffset, *logEnd = highWatermark, highWatermark
	}
}
