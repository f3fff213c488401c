package real

import (
	"testing"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// txnScript builds a history in which the offset of a write is its number.
type txnScript struct{ *txnHistory }

// write adds a transaction with a record in each source partition and one in the compacted topic.
func (s txnScript) write(state txnState) *txn {
	t := s.begin("writer", "", []*txnWrite{
		{topicPartition: topicPartition{txnSourceTopic, 0}}, {topicPartition: topicPartition{txnSourceTopic, 1}},
		{topicPartition: topicPartition{txnTableTopic, 0}, Key: "k"},
	})
	s.set(t, state)
	return t
}

func (s txnScript) see(reader txnReader, writes ...*txnWrite) {
	for _, w := range writes {
		s.read(reader, txnRecord{w.topicPartition, id.Offset(w.Number), []byte(w.Key), w.value()})
	}
}

func (s txnScript) copy(group string, state txnState, sources ...*txnWrite) {
	var writes []*txnWrite
	for _, w := range sources {
		writes = append(writes, &txnWrite{topicPartition: topicPartition{txnCopyTopic, 0}, Source: w.Number})
	}
	s.set(s.begin("copier", group, writes), state)
	if state == txnCommitted {
		s.see(finalReader, writes...)
	}
}

// keep records that the source records of a transaction were read and copied.
func (s txnScript) keep(t *txn) *txn {
	s.see(finalReader, t.Writes[:2]...)
	for _, group := range copyGroups {
		s.copy(group, txnCommitted, t.Writes[:2]...)
	}
	return t
}

// whole is like keep, but the record in the compacted topic is read too.
func (s txnScript) whole(t *txn) *txn {
	s.see(finalReader, s.keep(t).Writes[2])
	return t
}

var txnHistories = []struct {
	name, want string
	script     func(txnScript)
}{
	{"every outcome", "", func(s txnScript) {
		s.whole(s.write(txnCommitted))
		s.write(txnAborted)
		s.write(txnAbandoned)
		s.write(txnUnknown)
		s.whole(s.write(txnUnknown))
	}},
	{"compacted by a later commit", "", func(s txnScript) { s.keep(s.write(txnCommitted)); s.whole(s.write(txnUnknown)) }},
	{"aborted copy", "", func(s txnScript) { s.copy(kafkaGroup, txnAborted, s.whole(s.write(txnCommitted)).Writes[0]) }},
	{"lagging tail", "", func(s txnScript) {
		s.see(kafkaTail, s.whole(s.write(txnCommitted)).Writes...)
		s.whole(s.write(txnCommitted))
	}},
	{"open", "open-read", func(s txnScript) { s.see(kafkaTail, s.write(txnOpen).Writes[0]) }},
	{"aborted", "aborted-read", func(s txnScript) { s.see(nativeTail, s.write(txnAborted).Writes[2]) }},
	{"abandoned", "aborted-read", func(s txnScript) { s.see(otherReader, s.write(txnAbandoned).Writes[0]) }},
	{"commit reported as aborted", "aborted-read", func(s txnScript) { s.set(s.whole(s.write(txnUnknown)), txnAborted) }},
	{"all lost", "lost-commit", func(s txnScript) { s.write(txnCommitted) }},
	{"read and then lost", "lost-commit", func(s txnScript) { s.see(nativeTail, s.write(txnUnknown).Writes...) }},
	{"compacted by an abort", "lost-commit", func(s txnScript) { s.keep(s.write(txnCommitted)); s.write(txnAborted) }},
	{"older value remains", "lost-commit", func(s txnScript) { s.whole(s.write(txnCommitted)); s.keep(s.write(txnCommitted)) }},
	{"torn", "torn-transaction", func(s txnScript) { s.keep(s.write(txnUnknown)) }},
	{"skipped", "skipped-commit", func(s txnScript) {
		s.whole(s.write(txnCommitted))
		s.see(kafkaTail, s.whole(s.write(txnCommitted)).Writes[0])
	}},
	{"written twice", "duplicate-write", func(s txnScript) {
		w := s.whole(s.write(txnCommitted)).Writes[0]
		s.read(nativeTail, txnRecord{w.topicPartition, 99, nil, w.value()})
	}},
	{"marker as a record", "unwritten-read", func(s txnScript) { s.read(nativeTail, txnRecord{value: make([]byte, 6)}) }},
	{"wrong partition", "unwritten-read", func(s txnScript) {
		s.read(nativeTail, txnRecord{topicPartition{txnSourceTopic, 1}, 0, nil, s.write(txnCommitted).Writes[0].value()})
	}},
	{"copied twice", "duplicate-copy", func(s txnScript) {
		s.copy(kafkaGroup, txnCommitted, s.whole(s.write(txnCommitted)).Writes[1])
	}},
	{"copied by one group", "missing-copy", func(s txnScript) {
		t := s.write(txnCommitted)
		s.see(finalReader, t.Writes...)
		s.copy(nativeGroup, txnCommitted, t.Writes[:2]...)
		s.copy(kafkaGroup, txnUnknown, t.Writes[:2]...)
	}},
}

func TestTransactionHistories(t *testing.T) {
	for _, test := range txnHistories {
		t.Run(test.name, func(t *testing.T) {
			c := newChronicle(func() {})
			s := txnScript{newTxnHistory(c.violate)}
			test.script(s)
			s.checkFinal()
			got := ""
			if c.broken != nil {
				got = c.broken.Invariant
			}
			if got != test.want {
				t.Errorf("got violation %v, want %q", c.broken, test.want)
			}
		})
	}
}

func TestUnstablePartition(t *testing.T) {
	stable := protocol.ListedOffset{Topic: "t", HighWatermark: 7, StableOffset: 9, LogEnd: 9}
	open := protocol.ListedOffset{Topic: "t", Partition: 1, HighWatermark: 4, StableOffset: 4, LogEnd: 9}
	if got := unstablePartition([]protocol.ListedOffset{stable}); got != "" {
		t.Errorf("a stable partition is reported: %s", got)
	}
	want := "t/1 has last stable offset 4 and ends at 9"
	if got := unstablePartition([]protocol.ListedOffset{stable, open}); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
