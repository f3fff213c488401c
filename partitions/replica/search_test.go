package replica_test

import (
	"errors"
	"testing"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// logOf returns a log with one batch for each row of record timestamps.
func logOf(t *testing.T, codec batch.Codec, rows ...[]id.Timestamp) *memoryLog {
	t.Helper()
	l, next := newFounderLog(7), id.Offset(0)
	for i, times := range rows {
		b := batch.NewBuilder(codec)
		for _, at := range times {
			b.Append(at, nil, []byte("value"), nil)
		}
		built, err := b.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
		if err != nil {
			t.Fatal(err)
		}
		batch.Stamp(built, next, 2)
		next += id.Offset(len(times))
		l.entries = append(l.entries, partitions.Entry{Index: id.Index(i + 2), Term: 2, Type: partitions.EntryBatch, Payload: built})
	}
	return l
}

func lend(f func(*batch.Decompressor)) { f(new(batch.Decompressor)) }

// TestFindRecord searches for every time from every log start, and compares with a scan of all
// records.
func TestFindRecord(t *testing.T) {
	rows := [][]id.Timestamp{{50, 10, 20}, {5}, {30, 90, 40, 60}, {0, 7}, {70, 95, 80}}
	var all []id.Timestamp
	for _, row := range rows {
		all = append(all, row...)
	}
	for _, codec := range []batch.Codec{batch.None, batch.Zstd} {
		log := logOf(t, codec, rows...)
		for from := range id.Offset(len(all)) {
			for target := range id.Timestamp(100) {
				want := from
				for want < id.Offset(len(all)) && all[want] < target {
					want++
				}
				s := replica.Search{Time: target, From: from, Until: id.Offset(len(all))}
				at, stamp, found, err := s.Find(log, lend)
				if err != nil || found != (want < id.Offset(len(all))) || found && (at != want || stamp != all[want]) {
					t.Fatalf("%v, time %d from %d: offset %d of time %d, %v, %v; want %d", codec, target, from, at, stamp, found, err, want)
				}
			}
		}
	}
}

// TestFindRecordOfAppendTime checks that all records of such a batch have its append time.
func TestFindRecordOfAppendTime(t *testing.T) {
	log := logOf(t, batch.None, []id.Timestamp{1, 2, 3}, []id.Timestamp{4})
	batch.StampAppendTime(log.entries[0].Payload, 40)
	s := replica.Search{Time: 30, From: 1, Until: 4}
	if at, stamp, found, err := s.Find(log, lend); at != 1 || stamp != 40 || !found || err != nil {
		t.Errorf("offset %d of time %d, %v, %v", at, stamp, found, err)
	}
}

// trimmedLog drops its front between the two reads of a search.
type trimmedLog struct {
	*memoryLog
	left int
}

func (l *trimmedLog) ReadBatches(from, until id.Offset, maxBytes int) ([][]byte, error) {
	if l.left > 0 {
		l.left--
		l.entries = l.entries[1:]
		return nil, partitions.ErrOffsetOutOfRange
	}
	return l.memoryLog.ReadBatches(from, until, maxBytes)
}

// TestFindRecordWhileTrimmed checks that the search continues in the remaining log.
func TestFindRecordWhileTrimmed(t *testing.T) {
	log := &trimmedLog{logOf(t, batch.None, []id.Timestamp{10}, []id.Timestamp{20}, []id.Timestamp{5, 30}), 2}
	s := replica.Search{Time: 10, Until: 4}
	if at, stamp, found, err := s.Find(log, lend); at != 3 || stamp != 30 || !found || err != nil {
		t.Errorf("offset %d of time %d, %v, %v", at, stamp, found, err)
	}
}

// An unreadable batch is neither skipped nor returned as the result.
func TestFindRecordInDamage(t *testing.T) {
	log := logOf(t, batch.None, []id.Timestamp{10, 20})
	log.entries[0].Payload[batch.HeaderSize+3] ^= 1
	s := replica.Search{Time: 10, Until: 2}
	if _, _, found, err := s.Find(log, lend); found || !errors.Is(err, partitions.ErrDamaged) {
		t.Errorf("%v, %v", found, err)
	}
}
