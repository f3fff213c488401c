package simulation

import (
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
)

// commitFeed passes the committed batches of a hosted cluster on, once each and in order.
type commitFeed struct {
	deliver func(id.Partition, []byte)
	logs    map[id.Partition]*fedLog
}

// fedLog is the feed's position in one partition.
type fedLog struct {
	delivered id.Index // the last entry that was passed on or skipped
	// pending holds the batches above delivered that any replica has appended.
	pending map[entryKey][]byte
}

func newCommitFeed(deliver func(id.Partition, []byte)) commitFeed {
	return commitFeed{deliver: deliver, logs: map[id.Partition]*fedLog{}}
}

// appending keeps the batches that a log is about to append.
func (f commitFeed) appending(p id.Partition, writes []partitions.Write) {
	l := f.logs[p]
	if l == nil {
		l = &fedLog{delivered: 1, pending: map[entryKey][]byte{}} // index 1 is the initial checkpoint
		f.logs[p] = l
	}
	for i := range writes {
		for _, e := range writes[i].Entries {
			if e.Type == partitions.EntryBatch && e.Index > l.delivered {
				l.pending[entryKey{e.Index, e.Term}] = slices.Clone(e.Payload)
			}
		}
	}
}

// applied passes on the batches that are now known to be committed.
func (f commitFeed) applied(g *group) {
	l := f.logs[g.partition]
	for l != nil && g.term(l.delivered+1) != 0 {
		l.delivered++
		key := entryKey{l.delivered, g.term(l.delivered)}
		if b, found := l.pending[key]; found {
			delete(l.pending, key)
			f.deliver(g.partition, b)
		}
	}
}
