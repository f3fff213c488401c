package replica

import (
	"errors"
	"math/rand/v2"
	"testing"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// entryLog is a Log of entries from index 1 on. It notes the range of a search by timestamp.
type entryLog struct {
	partialLog
	entries  []partitions.Entry
	reads    int
	searched [2]id.Offset
}

func (l *entryLog) Entries(lo, hi id.Index, _ int) ([]partitions.Entry, error) {
	l.reads++
	return l.entries[lo-1 : min(hi, lo+2)-1], nil
}

func (l *entryLog) FindTime(_ id.Timestamp, from, until id.Offset) (id.Offset, id.Timestamp, bool, error) {
	l.searched = [2]id.Offset{from, until}
	return 0, 0, false, nil
}

func TestSearchByAppendTime(t *testing.T) {
	const compactedEnd = 3 // the offsets below it have no entries
	for seed := range uint64(300) {
		random, log := rand.New(rand.NewPCG(seed, 0)), &entryLog{}
		var times []id.Timestamp // by offset, from compactedEnd on
		for now := id.Timestamp(1); len(log.entries) < int(seed); now += id.Timestamp(random.IntN(2)) {
			e := partitions.Entry{Index: id.Index(len(log.entries) + 1), Type: partitions.EntryEmpty}
			if random.IntN(3) > 0 {
				b := batch.NewBuilder(batch.None)
				b.Append(id.Timestamp(random.IntN(200)), nil, nil, nil)
				e.Payload, _ = b.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
				batch.Stamp(e.Payload, compactedEnd+id.Offset(len(times)), 1)
				e.Type, e.AppendTime, times = partitions.EntryBatch, now, append(times, now)
			}
			log.entries = append(log.entries, e)
		}
		end := compactedEnd + len(times)
		from, until := id.Offset(random.IntN(2)*random.IntN(end)), id.Offset(end)
		until -= id.Offset(random.IntN(2) * random.IntN(int(until-from)))
		target, older := id.Timestamp(random.IntN(2)*random.IntN(int(seed/2+2))), 0
		for older < len(times) && times[older] < target {
			older++
		}
		want, searched := max(from, min(until, id.Offset(compactedEnd+older))), [2]id.Offset{}
		if older == 0 && from < want {
			searched = [2]id.Offset{from, want}
		}
		s := Search{
			Time: target, From: from, Until: until, Answer: partitions.OffsetAnswer{Offset: until},
			appended: appendedSearch{lo: 1, hi: id.Index(len(log.entries) + 1), stride: 1},
		}
		err := partitions.ErrIndexing
		for errors.Is(err, partitions.ErrIndexing) {
			err = s.Step(log, nil)
		}
		if err != nil || s.Answer.Offset != want || log.searched != searched || log.reads > 30 {
			t.Fatalf("seed %d: offset %d (%v) after %d reads and a search of %v, want %d and %v",
				seed, s.Answer.Offset, err, log.reads, log.searched, want, searched)
		}
	}
}
