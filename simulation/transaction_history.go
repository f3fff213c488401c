package simulation

import (
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

// outcome is how a transaction has ended.
type outcome uint8

const (
	undecided outcome = iota
	committed
	aborted
)

func (o outcome) String() string { return [...]string{"open", "committed", "aborted"}[o] }

// transaction is one transaction as its client sees it.
type transaction struct {
	name    string
	batches []*sentBatch
	// commitSent is set before the first request to commit. Without it, the only outcome is aborted.
	commitSent bool
	// hasOffsets is set once the group's coordinator has accepted offsets of the transaction.
	hasOffsets bool
	outcome    outcome
	witness    string // the first evidence of the outcome
}

// sentBatch is a batch that a client has sent to a topic with transactions.
type sentBatch struct {
	transaction *transaction // nil for a plain batch
	topic       *Topic
	partition   id.Partition
	values      []oracle.Value
	keys        [][]byte       // one for each value
	inputs      []oracle.Value // the records that it copies
	bytes       []byte
	acked       bool
	// ackedAt and loggedAt are its base offset in the response and in the committed log, or -1.
	ackedAt, loggedAt id.Offset
}

// observe checks that all evidence of a transaction's outcome agrees.
func (t *transaction) observe(o outcome, witness string) *oracle.Violation {
	switch {
	case o == committed && !t.commitSent:
		return oracle.NewViolation("transaction-outcome", "%s is committed (%s), but its client has not sent a commit",
			t.name, witness)
	case t.outcome == undecided:
		t.outcome, t.witness = o, witness
	case t.outcome != o:
		return oracle.NewViolation("transaction-outcome", "%s is both %v (%s) and %v (%s)",
			t.name, t.outcome, t.witness, o, witness)
	}
	return nil
}

// transactionLog is the reference model of one partition's transactions. It follows Kafka's rule
// that a marker ends all earlier batches of its producer, and shares no code with the replica. A
// batch is added to the keyedHistory only once it is stable, so the history holds only committed
// records.
type transactionLog struct {
	end      id.Offset
	unstable []*loggedBatch // from the first batch of the oldest open transaction
	open     []*openTransaction
	// stable is the stable offset after each entry.
	stable map[id.Index]id.Offset
}

type loggedBatch struct {
	entry   *proposal
	payload []byte
	next    id.Offset
	sent    *sentBatch // nil for a marker
	outcome outcome    // aborted for a marker
}

type openTransaction struct {
	partitions.Begin
	index   id.Index // of its EntryBegin
	first   id.Offset
	batches []*loggedBatch
}

func (l *transactionLog) find(p id.Producer) int {
	return slices.IndexFunc(l.open, func(o *openTransaction) bool { return o.Producer == p })
}

// apply extends the model of a partition by a committed entry.
func (x *transactionWorkload) apply(h *keyedHistory, e *proposal) {
	l := h.transactions
	switch e.Type {
	case partitions.EntryBegin:
		begin, err := partitions.ParseBegin(e.Payload)
		panicOnError(err)
		if i := l.find(begin.Producer); i >= 0 {
			x.world.violate(oracle.NewViolation("transaction-hanging", "entry %d of %v begins transaction %+v, "+
				"but the producer's previous transaction %+v has no marker yet",
				e.Index, h.partition, begin, l.open[i].Begin))
		}
		l.open = append(l.open, &openTransaction{Begin: begin, index: e.Index, first: l.end})
	case partitions.EntryBatch:
		x.applyBatch(h, e)
	}
	for len(l.unstable) > 0 && l.unstable[0].outcome != undecided {
		b := l.unstable[0]
		l.unstable, h.next = l.unstable[1:], b.next
		if b.outcome == committed {
			x.world.compaction.applyBatch(h, b.entry, b.payload)
		}
	}
	l.stable[e.Index] = l.end
	if len(l.open) > 0 {
		l.stable[e.Index] = max(h.start, l.open[0].first)
	}
}

func (x *transactionWorkload) applyBatch(h *keyedHistory, e *proposal) {
	w, l := x.world, h.transactions
	header, err := batch.ParseHeader(e.Payload)
	panicOnError(err)
	b := &loggedBatch{entry: e, payload: e.Payload, next: header.NextOffset()}
	l.unstable, l.end = append(l.unstable, b), b.next
	if header.Control() {
		b.outcome = aborted
		x.applyMarker(h, e.Payload, header.BaseOffset)
		return
	}
	b.sent = x.batches[string(e.Payload[batch.HeaderSize:])]
	switch i := l.find(header.Producer); {
	case b.sent == nil || b.sent.partition != h.partition || header.Transactional() != (b.sent.transaction != nil):
		w.violate(oracle.NewViolation("invented", "no client sent the batch at offset %d of %v", header.BaseOffset, h.partition))
	case b.sent.loggedAt >= 0:
		w.violate(oracle.NewViolation("duplicate", "the batch with value %d is at offsets %d and %d of %v",
			b.sent.values[0], b.sent.loggedAt, header.BaseOffset, h.partition))
	case !header.Transactional():
		b.sent.loggedAt, b.outcome = header.BaseOffset, committed
	case i < 0 || l.open[i].Epoch != header.Epoch:
		w.violate(oracle.NewViolation("transaction-hanging", "offset %d of %v has a batch of %s outside an open transaction",
			header.BaseOffset, h.partition, b.sent.transaction.name))
	default:
		b.sent.loggedAt, l.open[i].batches = header.BaseOffset, append(l.open[i].batches, b)
	}
}

func (x *transactionWorkload) applyMarker(h *keyedHistory, payload []byte, at id.Offset) {
	w, l := x.world, h.transactions
	m, err := batch.ParseMarker(payload)
	panicOnError(err)
	w.trace.Event("transactions", "marker", "offset %d of %v: %+v", at, h.partition, m)
	i := l.find(m.Producer)
	if i < 0 {
		return
	}
	result, ended := aborted, l.open[i]
	l.open = slices.Delete(l.open, i, i+1)
	if m.Commit {
		result = committed
	}
	hasOffsets := false
	for _, b := range ended.batches {
		t := b.sent.transaction
		b.outcome, hasOffsets = result, t.hasOffsets
		w.violate(t.observe(result, fmt.Sprintf("the marker at offset %d of %v", at, h.partition)))
		if m.Commit {
			x.noteCopies(b.sent)
		}
	}
	x.repeatMarker(h.partition, m, hasOffsets)
}

// noteCopies checks that a committed batch copies no input for the second time.
func (x *transactionWorkload) noteCopies(b *sentBatch) {
	for _, input := range b.inputs {
		if other := x.copies[input]; other != nil {
			x.world.violate(oracle.NewViolation("copied-twice", "input value %d was copied by %s and by %s",
				input, other.name, b.transaction.name))
		}
		x.copies[input] = b.transaction
		x.world.marks.count(MarkCopied)
	}
}

// checkReplica compares a replica's stable offset with the model's, which never falls.
func (x *transactionWorkload) checkReplica(l *recordedLog, applied id.Index) {
	h := x.history(l.partition)
	if h == nil || applied == l.checkedStable {
		return
	}
	want, known := h.transactions.stable[applied]
	if !known {
		return
	}
	l.checkedStable = applied
	if s := l.owner.Status(); s.Withheld.StableOffset(s.HighWatermark) != want {
		x.world.violate(oracle.NewViolation("stable-offset",
			"replica %d of %v has last stable offset %d after applying entry %d, expected %d",
			l.replica, l.partition, s.Withheld.StableOffset(s.HighWatermark), applied, want))
	}
}

// history returns the history of a partition with transactions, or nil if it is not known.
func (x *transactionWorkload) history(p id.Partition) *keyedHistory {
	if h := x.world.compaction.histories[p]; h != nil && h.transactions != nil && !h.Unknown {
		return h
	}
	return nil
}

// checkWrites checks, at the end of the run, that the logs have every acknowledged batch at its
// offset. Clients commit only after all batches were acknowledged, so committed transactions are
// complete.
func (x *transactionWorkload) checkWrites() *oracle.Violation {
	for _, b := range x.sent {
		if !b.acked || b.topic.Deleted || x.world.damageMap.shortened(b.partition) {
			continue
		}
		if b.loggedAt < 0 || b.ackedAt >= 0 && b.ackedAt != b.loggedAt {
			return oracle.NewViolation("lost-write", "value %d was acknowledged at offset %d of %v, but is at offset %d",
				b.values[0], b.ackedAt, b.partition, b.loggedAt)
		}
	}
	return nil
}

// readableEnd returns the offset after the last committed record, and at least the log start offset.
func (h *keyedHistory) readableEnd() id.Offset {
	if n := len(h.Records); n > 0 {
		return max(h.start, h.Records[n-1].Offset+1)
	}
	return h.start
}

// hidden reports whether a stable offset holds a marker or an aborted record.
func (h *keyedHistory) hidden(offset id.Offset) bool {
	return h.transactions != nil && offset < h.next && len(h.Range(offset, offset+1)) == 0
}

// checkCommittedRead checks that a fetch from offset from to below next has returned exactly the
// committed records that compaction has not removed.
func (h *keyedHistory) checkCommittedRead(reader string, from, next id.Offset, got []oracle.Seen) *oracle.Violation {
	for _, r := range got {
		switch want := h.Range(r.Offset, r.Offset+1); {
		case r.Offset >= h.next:
			return oracle.NewViolation("open-read", "%s read offset %d of %v, but a transaction is open at offset %d",
				reader, r.Offset, h.partition, h.next)
		case len(want) == 0:
			return oracle.NewViolation("aborted-read", "%s read value %d at offset %d of %v, whose transaction was aborted",
				reader, r.Value, r.Offset, h.partition)
		case want[0].Value != r.Value:
			return oracle.NewViolation("inconsistent-offsets", "%s read value %d at offset %d of %v, expected %d",
				reader, r.Value, r.Offset, h.partition, want[0].Value)
		}
	}
	if next > max(from, h.next) {
		return oracle.NewViolation("open-read",
			"a fetch response advanced %s to offset %d of %v, past a transaction that is open at offset %d",
			reader, next, h.partition, h.next)
	}
	for _, want := range h.Range(from, next) {
		if len(got) > 0 && got[0].Offset == want.Offset {
			got = got[1:]
		} else if want.Removed == oracle.Never {
			return oracle.NewViolation("committed-skipped", "%s read %v from offset %d to %d, but missed value %d at offset %d",
				reader, h.partition, from, next, want.Value, want.Offset)
		}
	}
	if len(got) > 0 {
		return oracle.NewViolation("poll-skip", "%s received offset %d of %v out of order", reader, got[0].Offset, h.partition)
	}
	return nil
}
