package actors

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Readmission says whether a broker starts on an older copy of its data directory.
type Readmission uint8

// The kinds of readmission.
const (
	NotReadmitted Readmission = iota
	// ReadmittedAlone replicas vote until a leader shows that they are outdated.
	ReadmittedAlone
	// ReadmittedWithAll means that all brokers were restored. Each partition then waits for all of its
	// replicas, and elects the most recent one.
	ReadmittedWithAll
)

// readmissionState is the part of a readmission that partitions read.
type readmissionState struct {
	withAll bool
	active  atomic.Bool // the broker has not rejoined yet
	current atomic.Bool // its partitions have assignments from the catalog's leader
}

// Rejoining reports whether the broker runs on an older copy of its data, and its catalog has not
// skipped the forgotten IDs yet.
func (n *Node) Rejoining() bool { return n.shared.readmission.rejoining() }

func (r *readmissionState) rejoining() bool { return r.active.Load() && !r.current.Load() }

// restored returns replica.Options.Restored for a replica that opens now.
func (s *shared) restored(p id.Partition) func(id.Node) bool {
	if !s.readmission.withAll || !s.readmission.active.Load() {
		return nil
	}
	return func(n id.Node) bool {
		return s.hasOpened(n) && (p == catalog.Partition() || s.readmission.current.Load())
	}
}

// afterTermSkip returns replica.Options.AfterTermSkip. The catalog's leader skips the forgotten
// IDs itself, because a broker that was not readmitted may send the first command.
func (s *shared) afterTermSkip(p id.Partition) func() []byte {
	if p != catalog.Partition() {
		return nil
	}
	return func() []byte {
		switch now := s.seams.Clock.Now().Time; { // this may run before the levelGate
		case s.level() < catalog.Integrity:
			return nil
		case s.level() < catalog.SafeDeletion:
			return catalog.Batch(s.skipIDs(), now)
		default:
			return catalog.Batch(s.skipIDs(), now, s.restartDeleted())
		}
	}
}

// skipIDs returns the command that skips the IDs which a restored catalog may have forgotten. The
// incarnation makes two restores of the same snapshots continue with different IDs.
func (s *shared) skipIDs() catalog.Command {
	return catalog.SkipIDs{Count: catalog.MinSkippedIDs + int64(s.incarnation%catalog.MinSkippedIDs)}
}

// restartDeleted returns the command that goes with skipIDs. The forgotten history may have undeleted topics.
func (s *shared) restartDeleted() catalog.Command {
	return catalog.RestartDeleted{At: s.seams.Clock.Now().Time}
}

// hasOpened reports whether a broker is this one, or is up and no longer opens its logs. That can take
// minutes on a volume that loads its snapshot on demand.
func (s *shared) hasOpened(n id.Node) bool {
	if n == s.node {
		return true
	}
	problems, age := s.peers.to(n).health(0)
	opens := func(problem string) bool { return strings.HasPrefix(problem, stillOpening) }
	return s.linked(n) && age >= 0 && !slices.ContainsFunc(problems, opens)
}

// restoreProblem returns a message for operators while a restore holds up elections, and otherwise "".
func (s *shared) restoreProblem() string {
	if !s.readmission.withAll || !s.readmission.active.Load() {
		return ""
	}
	return "restored from a snapshot: each partition waits for all of its replicas, to elect the most recent one; " +
		"start all brokers, or see `troupe cluster readmit --help` if one is lost"
}

// rejoining is the catalog actor's part in bringing back a broker whose disk may belong to another history
// than the catalog: it was readmitted, or its catalog replica has diverged. The steps are:
//
//  1. The catalog skips the IDs that the other history may have used, and starts the periods of
//     deleted topics again. Until then, the broker proposes nothing else and has no replica replaced.
//  2. After ReadmittedWithAll, every replica finds a leader.
//  3. Logs that the catalog does not list are set aside, as are those that it has removed until then.
type rejoining struct {
	rejoined func()      // Options.Rejoined
	restart  func(error) // Options.Restart

	proposing bool
	restarts  bool        // the proposal's catalog.RestartDeleted is from a confirmed clock
	skipped   bool        // step 1 is complete
	finishing atomic.Bool // the job of step 3 is queued or running
}

// catalogDiverged reports that this broker's replica of the catalog is quarantined as diverged.
type catalogDiverged struct {
	unlogged
	// applied is set if the replica has run since the start, so that the broker's state stems from it.
	applied bool
	stored  bool // the quarantine is on disk
}

var errRejoining = fmt.Errorf("%w: this broker was restored from a copy, and has not reached the catalog's leader yet",
	partitions.ErrNotReady)

// blocks reports whether the broker waits for step 1.
func (r *rejoining) blocks(c *catalogActor) bool {
	return c.readmission.active.Load() && !r.skipped && c.state != nil
}

// diverged handles the divergence of the local catalog replica. Everything in a broker relies on the catalog's
// state never going back, so only a restart can discard one.
func (r *rejoining) diverged(c *catalogActor, m catalogDiverged) {
	if !m.applied {
		c.readmission.active.Store(true)
		return
	}
	if c.broken != nil {
		return
	}
	const what = "this broker's catalog has diverged from the leader's"
	if m.stored && r.restart != nil {
		err := errors.New(what)
		c.log.Warn("restarting the broker, to load the catalog from its leader", "reason", err)
		c.stopWork(err)
		c.safely(func() { r.restart(err) })
		return
	}
	next := "restart the broker"
	if !m.stored {
		next = "keep its data directory, and replace the broker with a new one"
	}
	err := errors.New(what + "; " + next)
	c.log.Error("catalog stopped permanently", "reason", what, "next", next)
	c.completeStart(err)
	c.stopWork(err)
}

// propose starts step 1, if that is due.
func (r *rejoining) propose(c *catalogActor) {
	if !r.blocks(c) || r.proposing {
		return
	}
	r.proposing, r.restarts = true, c.clocks.agrees()
	c.proposeAt(partitions.NoExpectation, r, c.skipIDs(), c.restartDeleted())
}

func (r *rejoining) conclude(c *catalogActor, _ catalog.Result, err error) {
	r.proposing, r.skipped = false, err == nil
	c.deleted.restartOwed = !r.restarts
	c.reconcile()
}

// round takes the next step, in each of the catalog actor's rounds.
func (r *rejoining) round(c *catalogActor) {
	if r.propose(c); !c.readmission.active.Load() || !r.skipped {
		return
	}
	c.readmission.current.Store(true)
	for _, h := range c.hosted { // any order
		if !h.settled || h.leaving || h.address.awaitsRestore.Load() {
			return
		}
	}
	if c.erasures > 0 || r.finishing.Swap(true) {
		return
	}
	s, strays := c.shared, c.unlistedReplicas()
	s.seams.Pool.Run(env.WorkOpen, func() {
		defer r.finishing.Store(false)
		defer s.RecoverPanic("rejoin", func(error) {})
		for _, replica := range slices.Sorted(maps.Keys(strays)) {
			if err := s.diverged.keep(strays[replica], replica); err != nil {
				s.log.Warn("cannot set aside a replica that the catalog does not list", "replica", uint64(replica),
					"error", err, "next", "this is retried automatically; check the disk if it persists")
				return
			}
		}
		if r.rejoined != nil {
			r.rejoined()
		}
		s.readmission.active.Store(false)
	})
}

// electorate has the sets of voters in each of which a replica needs a majority. It is immutable.
type electorate struct {
	applied id.Index
	sets    [][]partitions.Placed // one empty set if the log is empty
}

func electorateOf(s partitions.Status) *electorate {
	if s.Joint {
		return &electorate{s.Applied, [][]partitions.Placed{s.Incoming, s.Outgoing}}
	}
	return &electorate{s.Applied, [][]partitions.Placed{s.Voters}}
}

// outlivedBy reports whether an assignment has too few of the voters for an election. An empty log counts
// only after its move, which cannot end before the log is filled.
func (e *electorate) outlivedBy(a catalog.Assignment) bool {
	listed := a.All()
	return slices.ContainsFunc(e.sets, func(voters []partitions.Placed) bool {
		if len(voters) == 0 {
			return !a.Moving()
		}
		left := 0
		for _, v := range voters {
			if slices.Contains(listed, v) {
				left++
			}
		}
		return 2*left <= len(voters)
	})
}

// missedMoveProblems describes the partitions whose logs and catalog were restored to different sides of a move.
// The voters that such a log needs are removed, so only a recovery can give it a leader.
//
// A replica that only lags looks the same until its leader reaches it. So nothing is reported while a broker
// is down or still opening, or while the replicas wait for each other after a restore.
func (n *Node) missedMoveProblems() []string {
	v, now := n.routing.published.Load(), n.shared.seams.Clock.Now().Elapsed
	absent := func(r partitions.Placed) bool { return !n.shared.hasOpened(r.Node) }
	count, name := 0, ""
	for _, a := range v.liveAddresses() {
		e := a.electorate.Load()
		if e == nil || a.partition == catalog.Partition() || !a.leaderless(now) || a.awaitsRestore.Load() {
			continue
		}
		assignment, _ := v.state.Assignment(a.partition)
		listed, own := assignment.All(), partitions.Placed{Replica: a.replica, Node: n.shared.node}
		if slices.Contains(listed, own) && e.outlivedBy(assignment) && !slices.ContainsFunc(listed, absent) {
			count, name = count+1, v.state.Name(a.partition)
		}
	}
	if count == 0 {
		return nil
	}
	if down, _ := n.down(); down > 0 {
		return nil
	}
	subject := name
	if count > 1 {
		subject, name = fmt.Sprintf("%d partitions, including %s,", count, name), "--all"
	}
	return []string{fmt.Sprintf("%s cannot elect a leader, because this broker's log and the catalog are from "+
		"different sides of a move, as after a restore from snapshots; if that lasts, run "+
		"`troupe partition recover %s --accept-loss` (preview it with --dry-run)", subject, name)}
}
