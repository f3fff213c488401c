package replica_test

import (
	crypto "crypto/rand"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime/debug"
	"slices"
	"strconv"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
	"troupe/simulation/testenv"
)

// TestShortSchedules runs one partition through a few random episodes, each of which ends a few steps
// after a leader has written. Failures at such moments are rare in the simulator.
//
// TROUPE_SCHEDULES sets the number of schedules, and TROUPE_SCHEDULE_SEED the first seed. A single
// schedule logs its steps.
func TestShortSchedules(t *testing.T) {
	count := uint64(3000)
	if testenv.Reduced() {
		count = 400
	}
	first, count := numberFromEnv(t, "TROUPE_SCHEDULE_SEED", 0), numberFromEnv(t, "TROUPE_SCHEDULES", count)
	raftRandomness(t, crypto.Reader)
	defer debug.SetGCPercent(debug.SetGCPercent(800))
	events, failures := map[string]int{}, 0
	for seed := first; seed-first < count && failures < 10; seed++ {
		s := newSchedule(seed, events)
		if count == 1 {
			s.trace = t.Logf
		}
		if failure := s.run(); failure != "" {
			failures++
			t.Errorf("TROUPE_SCHEDULES=1 TROUPE_SCHEDULE_SEED=%d: %s%s", seed, failure, s.describe())
		}
	}
	t.Log(events)
	for _, event := range []string{
		"elected", "acknowledged", "moved", "snapshot", "repaired", "lost", "verified", "quarantined",
	} {
		if count >= 400 && failures == 0 && events[event] == 0 {
			t.Errorf("no schedule has reached %q", event)
		}
	}
}

func numberFromEnv(t *testing.T, name string, otherwise uint64) uint64 {
	if os.Getenv(name) == "" {
		return otherwise
	}
	n, err := strconv.ParseUint(os.Getenv(name), 10, 64)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return n
}

func newSchedule(seed uint64, events map[string]int) *schedule {
	var key [32]byte
	binary.LittleEndian.PutUint64(key[:], seed)
	source := rand.NewChaCha8(key)
	crypto.Reader = source // for Raft's election timeouts
	s := &schedule{
		random: rand.New(source), events: events, plain: seed%4 != 0, integrity: true,
		leaders: map[id.Term]id.Replica{}, ends: map[id.Index]id.Offset{}, floors: map[partitions.Request]id.Offset{},
	}
	s.limits.TailBytes = s.random.IntN(2) // one byte, or the default
	return s
}

// scheduleFailure is the panic that ends a schedule. It is empty if no check has failed.
type scheduleFailure string

func (s *schedule) fail(format string, args ...any) {
	panic(scheduleFailure(fmt.Sprintf(format, args...)))
}

func (s *schedule) run() (failure string) {
	defer func() {
		switch p := recover().(type) {
		case nil:
		case scheduleFailure:
			failure = string(p)
		default:
			failure = fmt.Sprintf("%v\n%s", p, debug.Stack())
		}
	}()
	kinds := []func(){s.move, s.move, s.move, s.elections, s.repairs, s.resizes, s.rollback}
	kinds[s.random.IntN(len(kinds))]()
	return ""
}

// move replaces one voter, and loses the last leader for good meanwhile.
func (s *schedule) move() {
	s.integrity = !s.oneIn(4)
	s.found(3)
	target := s.replace(s.pick())
	s.await("the learner catches up", func() bool { return len(target.chain) == len(s.last.chain) })
	s.episodes(func() {})
	s.lose(s.last)
	if !s.integrity && s.removedVoterDiverges() && !s.within(1200, func() bool { return s.leader() != nil }) {
		s.note("needed hints", s.last)
		s.integrity = true
	}
	s.converge()
}

// removedVoterDiverges reports whether a replica has applied its removal, and its log conflicts with that of a
// voter that has not. It cannot tell whether that voter has the change, so only a commit hint lets them elect.
func (s *schedule) removedVoterDiverges() bool {
	return slices.ContainsFunc(s.replicas, func(removed *scheduled) bool {
		return !removed.gone && !s.assigned(removed) && removed.status.Role == partitions.RoleLearner &&
			slices.ContainsFunc(s.replicas, func(r *scheduled) bool {
				return !r.gone && r.status.Applied < removed.status.Applied &&
					!r.chain.startsWith(removed.chain) && !removed.chain.startsWith(r.chain)
			})
	})
}

// elections changes leaders and trims logs, at times while the feature level rises.
func (s *schedule) elections() {
	s.integrity = s.oneIn(2)
	s.found(3 + 2*s.random.IntN(2))
	s.episodes(func() {
		s.integrity = s.integrity || s.oneIn(4)
		s.trimOrTransfer()
	})
	s.converge()
}

// repairs damages entries, and replaces a replica that has lost its log.
func (s *schedule) repairs() {
	s.found(3)
	s.episodes(func() {
		s.trimOrTransfer()
		s.damage()
		if r := s.pick(); s.lost == nil && s.oneIn(2) {
			s.lose(r)
			s.replace(r)
		}
	})
	s.converge()
}

// resizes changes to any set of voters, also before the previous change has ended.
func (s *schedule) resizes() {
	s.found(3)
	s.damage()
	s.episodes(func() {
		s.trimOrTransfer()
		if s.oneIn(3) {
			return
		}
		var voters []id.Replica
		for n := 1 + 2*(s.random.IntN(5)/2); len(voters) < n; {
			r := s.pick()
			if slices.Contains(voters, r.id) || s.oneIn(4) {
				r = s.add(empty(s.nextID()))
			}
			voters = append(voters, r.id)
		}
		s.assign(placed(voters...))
	})
	s.converge()
}

// found starts n founders, and writes a record.
func (s *schedule) found(n int) {
	s.want = replica.Assignment{Version: 1, Replicas: placed(1, 2, 3, 4, 5)[:n]}
	for range n {
		s.add(founder(s.nextID(), s.want.Replicas))
	}
	s.write()
	s.await("all replicas apply the first record", s.level)
	s.last = s.leader()
}

// episodes runs a few episodes, and calls before ahead of each.
func (s *schedule) episodes(before func()) {
	for range 2 + s.random.IntN(4) {
		before()
		s.episode()
	}
}

// episode takes random steps, often with one replica cut off. It ends with lost messages, and perhaps
// a power failure.
func (s *schedule) episode() {
	s.isolated = []*scheduled{nil, nil, s.last, s.last, s.pick()}[s.random.IntN(5)]
	left, written := s.random.IntN(14), false
	if s.oneIn(5) {
		left *= 6
	}
	for until := s.now + 80*partitions.TickMillis; left > 0 && s.now < until; {
		for _, r := range s.replicas {
			if r != s.isolated && len(r.unsaved) > 0 && r.status.Role == partitions.RoleLeader {
				written, s.last = true, r
			}
		}
		if written {
			left--
		}
		if r := s.pick(); r.status.Ready && s.oneIn(8) {
			s.produce(r)
		}
		s.step(true)
	}
	s.isolated = nil
	s.network = slices.DeleteFunc(s.network, func(packet) bool { return !s.oneIn(8) })
	all := s.oneIn(12)
	for _, r := range s.replicas {
		if all || s.oneIn(10) || r.replica == nil {
			s.restart(r)
		}
	}
}

// trimOrTransfer may have the leader hand over, or delete all records while a replica is cut off, which
// then needs a snapshot.
func (s *schedule) trimOrTransfer() {
	switch l := s.leader(); {
	case l == nil:
	case s.oneIn(4):
		l.replica.Transfer()
		s.collect(l)
	case s.oneIn(2):
		s.isolated = s.pick()
		s.requests++
		all := partitions.DeleteRecords{Request: s.requests, Before: partitions.EverythingSoFar}
		l.replica.DeleteRecords(all, moment(s.now))
		s.produce(l)
		for range 40 {
			s.step(false)
		}
	}
}

// damage makes a committed entry unreadable. It is repaired once the replica has found it.
func (s *schedule) damage() {
	r := s.pick()
	if last := min(r.log.last(), r.status.Applied); r.log.bad == 0 && last >= r.log.first() {
		r.log.bad = r.log.first() + id.Index(s.random.IntN(int(last-r.log.first()+1)))
		s.note("damaged", r)
	}
}

func (s *schedule) lose(r *scheduled) {
	s.note("lost", r)
	s.lost, r.gone = r, true
	r.stop()
}

// replace assigns a new replica in place of an assigned one, and returns it.
func (s *schedule) replace(r *scheduled) *scheduled {
	voters, fresh := slices.Clone(s.want.Replicas), s.add(empty(s.nextID()))
	voters[slices.Index(voters, placed(r.id)[0])] = placed(fresh.id)[0]
	s.assign(voters)
	return fresh
}

// converge checks liveness. Without further faults, the partition must accept a write, reach its
// assignment, and bring every voter up to date.
func (s *schedule) converge() {
	s.write()
	if s.lost != nil && s.assigned(s.lost) {
		s.replace(s.lost)
	}
	s.await("the assignment is reached", func() bool { return s.reached == s.want.Version })
	if s.oneIn(4) { // the former voters are deleted by now
		for _, r := range s.replicas {
			s.restart(r)
		}
	}
	s.await("all voters catch up", s.level)
}

// write retries a record with each new leader, and now and then with the same one.
func (s *schedule) write() {
	first, term, again := s.requests+1, id.Term(0), s.now
	s.await("a write is acknowledged", func() bool {
		if l := s.leader(); l != nil && (l.status.Term != term || s.now >= again) {
			term, again = l.status.Term, s.now+10*partitions.TickMillis
			s.produce(l)
		}
		return s.answered >= first
	})
}

// level reports whether there is a leader, and all assigned replicas have applied all that is committed.
func (s *schedule) level() bool {
	behind := func(r *scheduled) bool {
		return s.assigned(r) && !r.gone && !r.chain[:r.status.Applied+1].startsWith(s.committed)
	}
	return s.leader() != nil && !slices.ContainsFunc(s.replicas, behind)
}

func (s *schedule) await(what string, done func() bool) {
	if !s.within(1200, done) {
		s.fail("timed out waiting until %s", what)
	}
}

// within takes steps without faults for at most some ticks, and reports whether done became true.
func (s *schedule) within(ticks id.Timestamp, done func() bool) bool {
	for until, steps := s.now+ticks*partitions.TickMillis, 0; !done(); steps++ {
		if steps == 100_000 {
			s.fail("the replicas exchange messages without end")
		}
		if s.now > until {
			return false
		}
		for _, r := range s.replicas {
			if r.replica == nil {
				s.restart(r)
			}
		}
		s.step(false)
	}
	return true
}
