package actors

import (
	"errors"
	"slices"

	"github.com/asynkron/protoactor-go/actor"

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
	featureBase
	host     repairHost
	transfer *segmentTransfer // copies the compacted segments

	holes  []partitions.Hole // what is missing, as far as is known; none before the first look
	busy   bool
	next   int // of the others, which to ask
	tries  int // since something was filled
	beyond int // of those, how many were told that the peer does not reach back so far
	// hopeless is set once the log is found to have lost more than entries.
	hopeless bool

	compacted compactedRepair
}

// repairHost is what log repair needs from its partition.
type repairHost interface {
	featureHost
	ref() (self *actor.PID, instance uint64)
	inQuarantine() bool
	others() []id.Node
	committed(lo id.Index) (id.Index, error)
	complain(sentence string)
	storeEntries(entries []partitions.Entry)
	reportLost()
	reopenRepaired()
}

func (r *logRepair) reset() {
	*r = logRepair{featureBase: r.featureBase, host: r.host, transfer: r.transfer}
}

// entriesAtOnce bounds the payload of one answer with entries; one entry always fits.
const entriesAtOnce = 2 << 20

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

// handle handles the messages of a repair.
func (r *logRepair) handle(message any) {
	_, instance := r.host.ref()
	switch m := message.(type) {
	case given:
		if m.instance == instance {
			r.entriesGiven(m)
		}
	case filled:
		if m.instance == instance && r.host.inQuarantine() {
			r.entriesFilled(m)
		}
	case repairAgain:
		if m.instance == instance {
			r.advance()
		}
	}
}

// advance takes the next step, if the log can be repaired and no step is under way.
func (r *logRepair) advance() {
	if r.host.inQuarantine() {
		r.publishDamage()
	}
	if !r.host.inQuarantine() || r.busy || r.seams.Peers == nil || len(r.host.others()) == 0 {
		return
	}
	if r.host.active().quarantine.Amnesic() {
		r.requestReplacement()
		return
	}
	r.busy = true
	if !r.compacted.whole && partitions.StoreOf(r.host.active().log) != nil {
		r.repairCompacted()
		return
	}
	if len(r.holes) == 0 {
		r.findHoles()
		return
	}
	r.fetchEntries(r.holes[0])
}

// stalled reports whether a quarantined log cannot be repaired in place, as far as is known:
// its damage is not of that kind, or every other replica was asked in vain.
func (r *logRepair) stalled() bool {
	others := len(r.host.others())
	return others == 0 || r.seams.Peers == nil || r.host.active().quarantine.Amnesic() || r.hopeless ||
		r.tries > others || r.compacted.failures >= pullWarnAfter
}

// findHoles reads the whole log for what is missing.
func (r *logRepair) findHoles() {
	var holes []partitions.Hole
	r.host.runJob(WorkBackground, "look for holes", func(j job) (err error) {
		holes, err = j.log.Holes()
		return err
	}, func(err error) { r.holesFound(holes, err) })
}

func (r *logRepair) holesFound(holes []partitions.Hole, err error) {
	r.busy = false
	switch {
	case errors.Is(err, partitions.ErrDamaged):
		r.hopeless = true
		r.host.complain("quarantined, and cannot be repaired: " + r.host.active().quarantine.String())
		r.publishDamage()
		r.requestReplacement()
	case err != nil:
		r.retryLater()
	case len(holes) == 0:
		r.host.reopenRepaired()
	default:
		r.log.Info("repairing damaged log from peers",
			"partition", r.title(r.partition), "holes", len(holes), "first", uint64(holes[0].First))
		r.holes = holes
		r.advance()
	}
}

// errRepaired ends the life of a quarantine whose log is whole again.
var errRepaired = errors.New("actors: the log has been repaired")

// fetchEntries asks the next of the others for what is missing.
func (r *logRepair) fetchEntries(h partitions.Hole) {
	others := r.host.others()
	node := others[r.next%len(others)]
	r.next++
	s := r.shared
	self, instance := r.host.ref()
	q := &entriesRequest{lo: h.First, hi: h.Last + 1}
	q.done = func(entries []partitions.Entry, err error) {
		s.send(self, given{instance: instance, entries: entries, err: err})
	}
	s.peers.to(node).request(r.partition, q)
}

// entriesGiven takes a peer's answer.
func (r *logRepair) entriesGiven(g given) {
	switch {
	case !r.host.inQuarantine():
	case g.err != nil || len(g.entries) == 0:
		r.busy = false
		if errors.Is(g.err, partitions.ErrOffsetOutOfRange) {
			r.beyond++
		}
		if r.tries++; r.tries == len(r.host.others()) && r.beyond == r.tries {
			r.host.complain("quarantined, and no other replica still has the lost entries")
			r.requestReplacement()
		}
		r.retryLater()
	default:
		r.tries, r.beyond = 0, 0
		r.host.storeEntries(g.entries)
	}
}

// entriesFilled comes when entries are back in the log, or were refused.
func (r *logRepair) entriesFilled(f filled) {
	r.busy = false
	switch {
	case f.err != nil:
		r.holes = nil // look again
		r.log.Warn("cannot restore entries from a peer",
			"partition", r.title(r.partition), "reason", f.err, "next", "the repair is retried automatically")
		r.retryLater()
		return
	case len(r.holes) > 0:
		if r.holes[0].First = f.through + 1; r.holes[0].First > r.holes[0].Last {
			r.holes = slices.Delete(r.holes, 0, 1)
		}
	}
	r.advance()
}

func (r *logRepair) retryLater() {
	self, instance := r.host.ref()
	r.later(r.limits.delay(r.tries+1), self, repairAgain{instance: instance})
}

// supplyEntries answers a peer that lacks entries, with those that this replica knows to be committed.
func (r *logRepair) supplyEntries(q *entriesRequest) {
	known, err := r.host.committed(q.lo)
	if err != nil {
		q.refuse(err)
		return
	}
	var entries []partitions.Entry
	r.host.runJob(WorkBackground, "read entries for a peer", func(j job) (err error) {
		entries, err = j.log.Entries(q.lo, min(q.hi, known+1), entriesAtOnce)
		return err
	}, func(err error) { q.answer(entries, err) })
}
