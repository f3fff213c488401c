package actors

import (
	"errors"

	"troupe/partitions"
	"troupe/partitions/catalog"
)

// noSpace records that a write failed because the disk was full. The replica reopens, follows,
// votes and serves reads until its next write fails too. Operators see that cycle as one problem.
// It is logged once, and ends when the disk has free space again or, if it never measured full,
// when a write succeeds.
//
// Invariant: wrote is set only while failed is.
type noSpace struct {
	failed bool // the last instance ended because the disk was full
	wrote  bool // entries were written since
}

// diskStateChanged notifies a partition that the disk has become full, or has free space again.
type diskStateChanged struct{ unlogged }

// reportFailure publishes the error that ends an instance. It does not log a repeated disk-full
// error.
func (p *partition) reportFailure(err error) {
	known := p.noSpace.failed
	p.noSpace = noSpace{failed: errors.Is(err, partitions.ErrDiskFull)}
	if problem := p.failureKind() + err.Error(); known && p.noSpace.failed {
		p.setProblem(problem)
	} else {
		p.reportProblem(problem)
	}
}

// resolveProblem clears the problem of a serving replica, unless it was a full disk that may still
// be full.
func (p *partition) resolveProblem() {
	if p.phase != phaseServing || p.noSpace.failed && (!p.noSpace.wrote || p.space.err() != nil) {
		return
	}
	p.tries, p.noSpace = 0, noSpace{}
	p.reportProblem(p.checkpointProblem())
}

// written records that entries have become durable.
func (p *partition) written() {
	if p.noSpace.failed && !p.noSpace.wrote {
		p.noSpace.wrote = true
		p.resolveProblem()
	}
}

// spaceReturned clears a disk-full failure if the disk has free space again. A log that is backing
// off opens at once. An idle log has no write that could clear the failure.
func (p *partition) spaceReturned() {
	if !p.noSpace.failed || p.space.err() != nil {
		return
	}
	p.noSpace = noSpace{}
	if p.phase == phaseWaiting {
		p.tries = 0
		p.open()
		return
	}
	p.resolveProblem()
}

// updateDiskFull tells the running replica whether the disk is full. It is also called when a
// replica opens.
func (p *partition) updateDiskFull() {
	if p.partition == catalog.Partition() && !p.space.hangs() { // freeing a full disk needs writes to the catalog
		p.current.replica.SetDiskFull(nil)
		return
	}
	if p.space.err() != nil {
		p.current.replica.SetDiskFull(diskFull{p.space})
	} else {
		p.current.replica.SetDiskFull(nil)
	}
}
