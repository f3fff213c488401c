package actors

import (
	"errors"
	"fmt"

	"troupe/partitions"
	"troupe/partitions/catalog"
)

// rollbackWatch keeps a broker that fetches the catalog from applying the leader's records to the state of
// another history. No leader compares that state with its log, and the catalog's majority may have been
// restored while the broker could not reach it.
type rollbackWatch struct {
	// suspect is set if the state must be replaced by the leader's snapshot before records are applied to it.
	suspect bool
	ahead   int // consecutive fetches for which the leader's log was too short
}

// maxFetchesAhead take ten seconds, which is far longer than a deposed leader keeps responding.
const maxFetchesAhead = 50

// rolledBack tells the catalog's partition that its leader lacks records that it has applied.
type rolledBack struct {
	unlogged
	err error
}

// fetched takes the error of a fetch. If the leader stays behind this broker, the broker discards its state.
func (w *rollbackWatch) fetched(c *catalogActor, err error) {
	if c.shared.level() < catalog.Integrity {
		return
	}
	w.suspect = w.suspect || err != nil
	var bounds *partitions.RangeError
	if !errors.As(err, &bounds) || bounds.Asked <= bounds.LogEnd || errors.Is(err, partitions.ErrDamaged) {
		w.ahead = 0
		return
	}
	if w.ahead++; w.ahead%maxFetchesAhead != 0 {
		return
	}
	if c.own == nil || isQuarantined(c.own.readProblem()) {
		c.rejoining.diverged(c, catalogDiverged{applied: true, stored: true})
		return
	}
	c.send(c.own.pid, rolledBack{err: fmt.Errorf("%w, which ends at offset %d (this replica ends at offset %d)",
		partitions.ErrDiverged, bounds.LogEnd, bounds.Asked)})
}

// needsSnapshot reports whether the records of a successful fetch may not be applied.
func (w *rollbackWatch) needsSnapshot(c *catalogActor) bool {
	return w.suspect && c.shared.level() >= catalog.Integrity && (c.own == nil || c.own.alone.Load())
}
