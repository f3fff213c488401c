package actors

import (
	"errors"
	"fmt"

	"troupe/partitions"
)

func (p *partition) measureLog() {
	if p.running() {
		size := p.current.log.Size()
		p.logBytes.Store(size.Bytes)
		p.segments.Store(int64(size.Segments))
	}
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
