package simulation

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

// producedPrefix begins the value of each record that a producer writes to a mirror.
const producedPrefix = "produced "

// sourceLog is a partition of the imaginary source cluster.
type sourceLog struct {
	ranges  []sourceRange // contiguous from offset 0
	records map[id.Offset]sourceRecord
	gaps    bool // the log may start above offset 0; the twin does not model gaps
}

// sourceRange is a batch, a hole that covers markers and aborted records, or deleted offsets.
type sourceRange struct {
	first, next id.Offset
	batch       []byte // nil for deleted offsets
}

type sourceRecord struct {
	value     string
	timestamp id.Timestamp
}

func (s *sourceLog) end() id.Offset {
	if len(s.ranges) == 0 {
		return 0
	}
	return s.ranges[len(s.ranges)-1].next
}

// grow appends a few ranges.
func (s *sourceLog) grow(r *rand.Rand, now id.Timestamp) {
	for range r.IntN(4) {
		added := sourceRange{first: s.end()}
		added.next = added.first + id.Offset(engine.Between(r, 1, 4))
		switch {
		case added.first == 0 && s.gaps && engine.Chance(r, 50):
		case engine.Chance(r, 25):
			added.batch = batch.Hole(added.first, added.next)
		default:
			builder := batch.NewBuilder(batch.None)
			for at := added.first; at < added.next; at++ {
				record := sourceRecord{fmt.Sprintf("source %d%*s", at, r.IntN(200), ""), now - id.Timestamp(r.IntN(1e9))}
				builder.Append(record.timestamp, nil, []byte(record.value), nil)
				s.records[at] = record
			}
			var err error
			added.batch, err = builder.BuildTransactional(7, 0, 0)
			panicOnError(err)
			batch.Stamp(added.batch, added.first, 50)
		}
		s.ranges = append(s.ranges, added)
	}
}

// read returns the batches of up to n ranges from an offset on, and the offset after them.
func (s *sourceLog) read(from id.Offset, n int) (batches [][]byte, next id.Offset) {
	i, _ := slices.BinarySearchFunc(s.ranges, from, func(r sourceRange, at id.Offset) int { return cmp.Compare(r.first, at) })
	next = from
	for _, r := range s.ranges[i:min(i+n, len(s.ranges))] {
		if r.batch != nil {
			batches = append(batches, r.batch)
		}
		next = r.next
	}
	return batches, next
}

// mirroredTopic is the clients' view of a mirror.
type mirroredTopic struct {
	*Topic
	world      *World
	partitions []*mirroredPartition
	// cutoverRequested is set before the first request for the cut-over is sent.
	cutoverRequested bool
}

// mirroredPartition holds what clients have learned about a partition, and checks that it is consistent.
type mirroredPartition struct {
	id.Partition
	topic  *mirroredTopic
	source sourceLog
	// copied is the highest end that was acknowledged to a copier. All offsets below it are the source's.
	copied id.Offset
	// values has each record that was read, or acknowledged to a producer.
	values map[id.Offset]string
	end    id.Offset // above every offset that is known to exist
}

func newMirroredTopic(w *World, t *Topic) *mirroredTopic {
	m := &mirroredTopic{Topic: t, world: w}
	for n := range t.Partitions {
		m.partitions = append(m.partitions, &mirroredPartition{
			Partition: id.Partition{Topic: t.ID, Number: n}, topic: m,
			source: sourceLog{records: map[id.Offset]sourceRecord{}, gaps: w.realFiles}, values: map[id.Offset]string{},
		})
	}
	return m
}

// excused reports whether the partition's only replica was damaged, and so may accept no writes.
func (p *mirroredPartition) excused() bool { return p.topic.world.damageMap.sole(p.Partition) != nil }

func (p *mirroredPartition) violate(invariant, format string, values ...any) {
	if !p.topic.world.damageMap.shortened(p.Partition) {
		p.topic.world.violate(oracle.NewViolation(invariant, "%v: %s", p.Partition, fmt.Sprintf(format, values...)))
	}
}

// recordCopy records the acknowledgement that the partition holds the source's offsets below end.
func (p *mirroredPartition) recordCopy(client string, end id.Offset) {
	if end > p.source.end() {
		p.violate("mirror-overwritten", "%s was acknowledged up to offset %d, but the source ends at offset %d",
			client, end, p.source.end())
	}
	for ; p.copied < end; p.copied++ {
		if value := p.values[p.copied]; strings.HasPrefix(value, producedPrefix) {
			p.violate("mirror-overwritten", "%s was acknowledged up to offset %d, but offset %d holds %q",
				client, end, p.copied, value)
		}
	}
	p.end = max(p.end, end)
}

// recordContent records that a client has seen a value at an offset.
func (p *mirroredPartition) recordContent(client string, at id.Offset, value string) {
	switch before, known := p.values[at]; {
	case known && before != value:
		p.violate("mirror-changed", "%s saw %q at offset %d, which held %q before", client, value, at, before)
	case !strings.HasPrefix(value, producedPrefix):
		if want := p.source.records[at].value; value != want {
			p.violate("mirror-differs", "%s read %q at offset %d, where the source has %q", client, value, at, want)
		}
	case !p.topic.cutoverRequested:
		p.violate("mirror-written-early", "%s saw %q at offset %d before the cut-over was requested", client, value, at)
	case at < p.copied:
		p.violate("mirror-overwritten", "%s saw %q at offset %d, but the copy was acknowledged up to offset %d",
			client, value, at, p.copied)
	}
	p.values[at], p.end = value, max(p.end, at+1)
}

// recordRead checks the records of a fetch that covered the offsets from from to below next.
func (p *mirroredPartition) recordRead(client string, from, next id.Offset, records []batch.Record) {
	if len(records) > 0 && !p.topic.cutoverRequested {
		p.topic.world.marks.count(MarkMirrorRead)
	}
	for at := from; at < next; at++ {
		original, inSource := p.source.records[at]
		if len(records) == 0 || records[0].Offset != at {
			if _, seen := p.values[at]; seen || inSource && (at < p.copied || !p.topic.cutoverRequested) {
				p.violate("mirror-skipped", "%s read from offset %d to %d, but got no record at offset %d", client, from, next, at)
			}
			continue
		}
		r := records[0]
		records = records[1:]
		p.recordContent(client, at, string(r.Value))
		if string(r.Value) == original.value && r.Timestamp != original.timestamp {
			p.violate("mirror-differs", "%s read the timestamp %d at offset %d, where the source has %d",
				client, r.Timestamp, at, original.timestamp)
		}
	}
	if len(records) > 0 {
		p.violate("mirror-differs", "%s read from offset %d to %d, and got offset %d out of order",
			client, from, next, records[0].Offset)
	}
}
