package actors

import (
	"errors"
	"slices"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/id"
)

// logRepair restores the entries that a quarantined log has lost, from replicas on other brokers
// that have applied them. The replica keeps its ID and its vote, because it has lost nothing that
// it cannot fetch again. It takes no part in Raft until the log is complete. A replica that has
// lost its vote, or whose peers no longer have the missing entries, is reported to the catalog's
// leader, which replaces it.
//
//	find holes ──► fetch ──► fill ──► find holes ... none: close and reopen
//
// Invariant: at most one step is in progress, and it belongs to the current instance.
type logRepair struct {
	featureBase
	host     repairHost
	transfer *segmentTransfer // copies the compacted segments

	holes   []partitions.Hole // the known missing ranges; empty before the first scan
	busy    bool
	next    int       // which of the other replicas to try next
	tries   int       // failed fetches since the last successful one
	trimmed []id.Node // the peers that have answered since then that they have trimmed the entries
	// unrepairable is set once the log is found to have lost more than entries.
	unrepairable bool
	noRoom       bool // for the successor of a diverged replica

	compacted compactedRepair
}

// repairHost is what log repair needs from its partition.
type repairHost interface {
	featureHost
	ref() (self *actor.PID, instance uint64)
	inQuarantine() bool
	others() []id.Node
	committed(lo id.Index) (id.Index, error)
	reportProblem(problem string)
	storeEntries(entries []partitions.Entry)
	reportLost()
	reopenRepaired()
	fail(err error)
}

func (r *logRepair) Reset() {
	*r = logRepair{featureBase: r.featureBase, host: r.host, transfer: r.transfer}
}

// maxEntriesBytes limits the payload of one response with entries. One entry always fits.
const maxEntriesBytes = 2 << 20

// Steps of a repair.
type (
	// entriesFetched carries a peer's response.
	entriesFetched struct {
		unlogged
		instance uint64
		from     id.Node
		entries  []partitions.Entry
		err      error
	}
	// filled reports that storage has restored entries, or failed to.
	filled struct {
		unlogged
		instance uint64
		through  id.Index // the last entry of the request
		err      error
	}
	// repairAgain signals that the back-off has expired.
	repairAgain struct {
		unlogged
		instance uint64
	}
)

// Handle handles the messages of a repair.
func (r *logRepair) Handle(message any) {
	_, instance := r.host.ref()
	switch m := message.(type) {
	case entriesFetched:
		if m.instance == instance {
			r.entriesFetched(m)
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

// advance starts the next step, if the log can be repaired and no step is in progress.
func (r *logRepair) advance() {
	if r.host.inQuarantine() {
		r.publishDamage()
	}
	if !r.host.inQuarantine() || r.busy || r.seams.Peers == nil || len(r.host.others()) == 0 {
		return
	}
	if r.host.active().quarantine.Diverged() {
		r.replaceDiverged()
		return
	}
	if r.host.active().quarantine.Amnesic() {
		r.requestReplacement()
		return
	}
	r.busy = true
	if !r.compacted.verified && r.host.active().log.Compacted() != nil {
		r.repairCompacted()
		return
	}
	if len(r.holes) == 0 {
		r.findHoles()
		return
	}
	r.fetchEntries(r.holes[0])
}

// replaceDiverged asks for the replica to be replaced, once the disk has room for a second log.
func (r *logRepair) replaceDiverged() {
	r.busy = true
	r.noRoom = !r.quarantines.reserveRoom(r.replica, r.host.active().log.Size().Bytes)
	if r.publishDamage(); !r.noRoom {
		r.host.reportLost()
		return
	}
	r.host.after(r.limits.SpaceEvery, func() {
		r.busy = false
		r.advance()
	})
}

// stalled reports whether a quarantined log cannot be repaired in place, as far as is known: its
// damage is not of that kind, or no other replica could supply the data.
func (r *logRepair) stalled() bool {
	others := len(r.host.others())
	return others == 0 || r.seams.Peers == nil || r.host.active().quarantine.Amnesic() || r.unrepairable ||
		r.tries > others || r.compacted.failures >= pullWarnAfter
}

// findHoles scans the whole log for missing entries.
func (r *logRepair) findHoles() {
	var holes []partitions.Hole
	r.host.runJob(env.WorkBackground, "look for holes", func(j env.Job) (err error) {
		holes, err = j.Log.Holes()
		return err
	}, func(err error) { r.holesFound(holes, err) })
}

func (r *logRepair) holesFound(holes []partitions.Hole, err error) {
	r.busy = false
	switch {
	case errors.Is(err, partitions.ErrDamaged):
		r.unrepairable = true
		r.host.reportProblem("quarantined, and cannot be repaired: " + r.host.active().quarantine.String())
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

// errRepaired ends a quarantined instance whose log is complete again.
var errRepaired = errors.New("actors: the log has been repaired")

// fetchEntries requests a hole's entries from the next replica in turn.
func (r *logRepair) fetchEntries(h partitions.Hole) {
	others := r.host.others()
	if len(others) == 0 {
		r.busy = false
		return
	}
	node := others[r.next%len(others)]
	r.next++
	s := r.shared
	self, instance := r.host.ref()
	q := &entriesRequest{lo: h.First, hi: h.Last + 1}
	q.done = func(entries []partitions.Entry, err error) {
		s.send(self, entriesFetched{instance: instance, from: node, entries: entries, err: err})
	}
	s.peers.to(node).request(r.partition, q)
}

// entriesFetched handles a peer's response.
func (r *logRepair) entriesFetched(g entriesFetched) {
	switch {
	case !r.host.inQuarantine():
	case g.err != nil || len(g.entries) == 0:
		r.busy = false
		if errors.Is(g.err, partitions.ErrOffsetOutOfRange) && !slices.Contains(r.trimmed, g.from) {
			r.trimmed = append(r.trimmed, g.from)
		}
		r.tries++
		if r.entriesGone(r.host.others()) {
			r.host.reportProblem("quarantined, and no other replica still has the lost entries")
			r.requestReplacement()
		}
		r.retryLater()
	default:
		r.tries, r.trimmed = 0, nil
		r.host.storeEntries(g.entries)
	}
}

// entriesGone reports whether all other replicas have trimmed the missing entries. Once each has been tried,
// a majority of the partition suffices, so that a lost broker cannot hold up the rebuild.
func (r *logRepair) entriesGone(others []id.Node) bool {
	trimmed := 0
	for _, n := range others {
		if slices.Contains(r.trimmed, n) {
			trimmed++
		}
	}
	return len(r.trimmed) > 0 && trimmed == len(others) || r.tries >= len(others) && 2*trimmed > len(others)+1
}

// entriesFilled handles the result of writing fetched entries to the log.
func (r *logRepair) entriesFilled(f filled) {
	r.busy = false
	switch {
	case errors.Is(f.err, partitions.ErrPoisoned): // only reopening the log ends that
		r.host.fail(f.err)
		return
	case f.err != nil:
		r.holes = nil // scan again
		r.log.Warn("cannot restore entries from a peer",
			"partition", r.title(r.partition), "reason", f.err, "next", "the repair is retried automatically")
		r.retryLater()
		return
	case len(r.holes) > 0:
		r.holes[0].First = f.through + 1
		if r.holes[0].First > r.holes[0].Last {
			r.holes = slices.Delete(r.holes, 0, 1)
		}
	}
	r.advance()
}

func (r *logRepair) retryLater() {
	self, instance := r.host.ref()
	r.sendAfter(r.limits.delay(r.tries+1), self, repairAgain{instance: instance})
}

// supplyEntries responds to a peer's repair with entries that this replica knows to be committed.
func (r *logRepair) supplyEntries(q *entriesRequest) {
	known, err := r.host.committed(q.lo)
	if err != nil {
		q.reject(err)
		return
	}
	var entries []partitions.Entry
	r.host.runJob(env.WorkBackground, "read entries for a peer", func(j env.Job) (err error) {
		entries, err = j.Log.Entries(q.lo, min(q.hi, known+1), maxEntriesBytes)
		return err
	}, func(err error) { q.respond(entries, err) })
}
