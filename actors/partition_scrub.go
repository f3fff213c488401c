package actors

import (
	"errors"
	"fmt"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/partitions"
	"troupe/partitions/compaction"
)

// Messages from the scrubber to a partition.
type (
	// scrub asks it to verify the segment at a position.
	scrub struct {
		unlogged
		to   *actor.PID
		turn uint64
		at   partitions.ScrubPosition
	}
	// measureLog asks it to update address.logBytes and address.segments.
	measureLog struct{ unlogged }
)

func (p *partition) measureLog() {
	if p.running() {
		size := p.current.log.Size()
		p.logBytes.Store(size.Bytes)
		p.segments.Store(int64(size.Segments))
	}
}

// scrub verifies one segment on the pool for the scrubber. It skips a replica that is not running,
// whose problem is already known.
func (p *partition) scrub(m scrub) {
	r := scrubbed{turn: m.turn, next: m.at, place: partitions.ScrubFinding{Partition: p.partition, Position: m.at}}
	if !p.running() {
		r.skipped = true
		p.send(m.to, r)
		return
	}
	if m.at == (partitions.ScrubPosition{}) {
		r.next.LastIndex = p.current.replica.Status().Last
		if all := partitions.ManifestOf(p.current.log).Segments; len(all) > 0 {
			r.next.EndOffset = all[len(all)-1].Next
		}
	}
	p.runJob(WorkBackground, "scrub", func(j job) (err error) {
		r.more, err = scrubSegment(j.log, &r.next)
		return err
	}, func(err error) {
		r.bytes, r.failed = r.next.Bytes-m.at.Bytes, err != nil
		p.scrubbed(r.bytes, err)
		p.send(m.to, r)
	})
}

// scrubSegment verifies the segment at a position and moves past it, even if it is damaged. It reports
// whether more may follow.
func scrubSegment(log partitions.Log, at *partitions.ScrubPosition) (more bool, err error) {
	manifest := partitions.ManifestOf(log)
	if i := manifest.Find(at.Offset); at.Offset < at.EndOffset && i < len(manifest.Segments) {
		s := manifest.Segments[i]
		at.Offset, at.Bytes = s.Next, at.Bytes+s.Size
		if err := checkSegment(partitions.StoreOf(log), s, true); !errors.Is(err, compaction.ErrReplaced) {
			return true, err
		}
		return true, nil
	}
	next, bytes, err := log.Scrub(at.Index)
	at.Index, at.Bytes = next, at.Bytes+bytes
	return next != 0 && next <= at.LastIndex, err
}

// scrubbed reports the result of a scrub. As after a failed read, a sole replica keeps serving the
// rest of its log, and one with peers steps aside to be repaired.
func (p *partition) scrubbed(bytes int64, err error) {
	damaged := errors.Is(err, partitions.ErrDamaged)
	p.meter.Scrubbed(bytes, damaged)
	if p.rebuildAborted(err) {
		return
	}
	if err != nil && p.running() && p.readProblem() == "" {
		what := "serving, but its old segments cannot be read: "
		if damaged {
			what = "serving, but the scrub found damaged data: "
		}
		p.reportProblem(fmt.Sprint(what, err))
	}
	if damaged {
		p.stepAside(err)
	}
}
