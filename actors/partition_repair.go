package actors

import (
	"errors"
	"fmt"
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
)

// logRepair is how a quarantined partition gets back the entries that its log has lost, from replicas on other brokers that
// have applied them. The replica keeps its id and its vote: it has forgotten nothing that it cannot be told again, and takes
// no part in anything until the log is whole. One that has forgotten its vote, or whose peers no longer have what it lacks,
// is reported to the catalog's leader, which has another made in its place.
//
//	looking ──► asking ──► filling ──► looking ... whole: closed, and opened anew
//
// Invariant: at most one step is under way, of this life.
type logRepair struct {
	holes  []partitions.Hole // what is missing, as far as is known; none before the first look
	busy   bool
	next   int // of the others, which to ask
	tries  int // since something was filled
	beyond int // of those, how many were told that the peer does not reach back so far
	// hopeless is set once the log is found to have lost more than entries.
	hopeless bool

	compacted compactedRepair
}

// entriesAtOnce bounds the payload of one answer with entries; one entry always fits.
const entriesAtOnce = 2 << 20

// others lists the nodes of the partition's other replicas.
func (p *partition) others() []id.Node {
	var all []id.Node
	for _, r := range p.assignment.Replicas {
		if r.Node != p.shared.node {
			all = append(all, r.Node)
		}
	}
	return all
}

// Steps of a repair.
type (
	// given: a peer has answered with entries.
	given struct {
		unlogged
		instance uint64
		entries  []partitions.Entry
		err      error
	}
	// filled: the storage child has put entries back, or could not.
	filled struct {
		unlogged
		instance uint64
		through  id.Index // the last entry given
		err      error
	}
	// repairAgain: the delay before another attempt is over.
	repairAgain struct {
		unlogged
		instance uint64
	}
)

// workOnRepair handles the messages of a repair.
func (p *partition) workOnRepair(message any) {
	switch m := message.(type) {
	case given:
		if m.instance == p.instance {
			p.entriesGiven(m)
		}
	case filled:
		if m.instance == p.instance && p.phase == phaseQuarantined {
			p.entriesFilled(m)
		}
	case repairAgain:
		if m.instance == p.instance {
			p.repairNext()
		}
	}
}

// repairNext takes the next step, if the log can be repaired and no step is under way.
func (p *partition) repairNext() {
	m := &p.logRepair
	if p.phase == phaseQuarantined {
		p.publishDamage()
	}
	if p.phase != phaseQuarantined || m.busy || p.seams.Peers == nil || len(p.others()) == 0 {
		return
	}
	if p.life.quarantine.Amnesic() {
		p.requestReplacement()
		return
	}
	m.busy = true
	if !m.compacted.whole && partitions.StoreOf(p.life.log) != nil {
		p.repairCompacted()
		return
	}
	if len(m.holes) == 0 {
		p.findHoles()
		return
	}
	p.fetchEntries(m.holes[0])
}

// repairStalled reports whether a quarantined log cannot be repaired in place, as far as is known:
// its damage is not of that kind, or every other replica was asked in vain.
func (p *partition) repairStalled() bool {
	m, others := &p.logRepair, len(p.others())
	return others == 0 || p.seams.Peers == nil || p.life.quarantine.Amnesic() || m.hopeless ||
		m.tries > others || m.compacted.failures >= pullWarnAfter
}

// findHoles reads the whole log for what is missing.
func (p *partition) findHoles() {
	var holes []partitions.Hole
	p.runJob(WorkBackground, "look for holes", func(j job) (err error) {
		holes, err = j.log.Holes()
		return err
	}, func(err error) { p.holesFound(holes, err) })
}

func (p *partition) holesFound(holes []partitions.Hole, err error) {
	p.logRepair.busy = false
	switch {
	case errors.Is(err, partitions.ErrDamaged):
		p.logRepair.hopeless = true
		p.complain("quarantined, and cannot be repaired: " + p.life.quarantine.String())
		p.publishDamage()
		p.requestReplacement()
	case err != nil:
		p.repairLater()
	case len(holes) == 0:
		p.damage = nil
		p.fail(errRepaired)
	default:
		p.log.Info("repairing damaged log from peers",
			"partition", p.title(p.partition), "holes", len(holes), "first", uint64(holes[0].First))
		p.logRepair.holes = holes
		p.repairNext()
	}
}

// errRepaired ends the life of a quarantine whose log is whole again.
var errRepaired = errors.New("actors: the log has been repaired")

// fetchEntries asks the next of the others for what is missing.
func (p *partition) fetchEntries(h partitions.Hole) {
	m, others := &p.logRepair, p.others()
	node := others[m.next%len(others)]
	m.next++
	s, self, instance := p.shared, p.self, p.instance
	q := &entriesRequest{lo: h.First, hi: h.Last + 1}
	q.done = func(entries []partitions.Entry, err error) {
		s.send(self, given{instance: instance, entries: entries, err: err})
	}
	s.peers.to(node).request(p.partition, q)
}

// entriesGiven takes a peer's answer.
func (p *partition) entriesGiven(g given) {
	m := &p.logRepair
	switch {
	case p.phase != phaseQuarantined:
	case g.err != nil || len(g.entries) == 0:
		m.busy = false
		if errors.Is(g.err, partitions.ErrOffsetOutOfRange) {
			m.beyond++
		}
		if m.tries++; m.tries == len(p.others()) && m.beyond == m.tries {
			p.complain("quarantined, and no other replica still has the lost entries")
			p.requestReplacement()
		}
		p.repairLater()
	default:
		m.tries, m.beyond = 0, 0
		p.send(p.storage, fillOrder{instance: p.instance, entries: g.entries})
	}
}

// entriesFilled comes when entries are back in the log, or were refused.
func (p *partition) entriesFilled(f filled) {
	m := &p.logRepair
	m.busy = false
	switch {
	case f.err != nil:
		m.holes = nil // look again
		p.log.Warn("cannot restore entries from a peer",
			"partition", p.title(p.partition), "reason", f.err, "next", "the repair is retried automatically")
		p.repairLater()
		return
	case len(m.holes) > 0:
		if m.holes[0].First = f.through + 1; m.holes[0].First > m.holes[0].Last {
			m.holes = slices.Delete(m.holes, 0, 1)
		}
	}
	p.repairNext()
}

func (p *partition) repairLater() {
	p.later(p.limits.delay(p.logRepair.tries+1), p.self, repairAgain{instance: p.instance})
}

// committed tells up to which entry this replica knows its log to be committed, for a peer that wants entries from lo on, or why
// there are none to be had.
func (p *partition) committed(lo id.Index) (known id.Index, err error) {
	if p.life == nil || p.life.log == nil || !p.running() && p.phase != phaseQuarantined {
		return 0, p.refusal()
	}
	found := p.life.log.Recovered()
	first, known := found.First, min(found.HardState.Commit, found.Last)
	if p.running() {
		s := p.life.replica.Status()
		first, known = s.First, s.Applied
	}
	switch {
	case lo < first:
		return 0, fmt.Errorf("%s: entry %d is not in the log, which starts at entry %d: %w",
			p.name, lo, first, partitions.ErrOffsetOutOfRange)
	case lo > known:
		return 0, fmt.Errorf("%s: entry %d is above the last known committed entry %d: %w",
			p.name, lo, known, partitions.ErrNotReady)
	}
	return known, nil
}

// supplyEntries answers a peer that lacks entries, with those that this replica knows to be committed.
func (p *partition) supplyEntries(q *entriesRequest) {
	known, err := p.committed(q.lo)
	if err != nil {
		q.refuse(err)
		return
	}
	var entries []partitions.Entry
	p.runJob(WorkBackground, "read entries for a peer", func(j job) (err error) {
		entries, err = j.log.Entries(q.lo, min(q.hi, known+1), entriesAtOnce)
		return err
	}, func(err error) { q.answer(entries, err) })
}
