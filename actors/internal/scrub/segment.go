package scrub

import (
	"errors"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/compaction"
)

// Messages from the scrubber to a partition.
type (
	// Request asks it to verify the segment at a position.
	Request struct {
		env.Unlogged
		to    *actor.PID
		turn  uint64
		place partitions.ScrubFinding
	}
	// Measure asks it to measure its log.
	Measure struct{ env.Unlogged }
)

// scrubSegment verifies the segment at a position and moves past it, even if it is damaged. It reports
// whether more may follow.
func scrubSegment(log partitions.Log, at *partitions.ScrubPosition) (more bool, err error) {
	manifest := partitions.ManifestOf(log)
	if i := manifest.Find(at.Offset); at.Offset < at.EndOffset && i < len(manifest.Segments) {
		s := manifest.Segments[i]
		at.Offset, at.Bytes = s.Next, at.Bytes+s.Size
		if err := CheckSegment(log.Compacted(), s, true); !errors.Is(err, compaction.ErrReplaced) {
			return true, err
		}
		return true, nil
	}
	next, bytes, err := log.Scrub(at.Index)
	at.Index, at.Bytes = next, at.Bytes+bytes
	return next != 0 && next <= at.LastIndex, err
}

// CheckSegment opens a segment and checks its footer, or with full set all its checksums.
func CheckSegment(files compaction.Files, s compaction.Segment, full bool) error {
	file, err := files.Open(s)
	if err != nil {
		return partitions.AsDamage(err)
	}
	defer file.Close()
	if full {
		err = compaction.Verify(file, s)
	} else {
		_, err = compaction.ReadIndex(file, s)
	}
	return partitions.AsDamage(err)
}

// Serve verifies one segment on the pool, calls done in the partition's actor, and responds. It skips
// a replica that is not running, whose problem is already known.
func (m Request) Serve(b env.Broker, p env.Partition, done func(bytes int64, err error)) {
	r := scrubbed{turn: m.turn, next: m.place.Position, place: m.place}
	if !p.Running() {
		r.skipped = true
		b.Send(m.to, r)
		return
	}
	if m.place.Position == (partitions.ScrubPosition{}) {
		r.next.LastIndex = p.Replica().Status().Last
		if all := partitions.ManifestOf(p.Log()).Segments; len(all) > 0 {
			r.next.EndOffset = all[len(all)-1].Next
		}
	}
	p.RunJob(env.WorkBackground, "scrub", func(j env.Job) (err error) {
		r.more, err = scrubSegment(j.Log, &r.next)
		return err
	}, func(err error) {
		r.bytes, r.failed = r.next.Bytes-m.place.Position.Bytes, err != nil
		done(r.bytes, err)
		b.Send(m.to, r)
	})
}
