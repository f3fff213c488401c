package simulation

import (
	"testing"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/replica"
	"troupe/simulation/internal/engine"
)

var somewhere = id.Partition{Topic: 3, Number: 1}

// checkerFixture is a checker with the logs of three replicas of one partition, each on its own
// node.
type checkerFixture struct {
	*ReplicaChecker
	logs map[id.Replica]*recordedLog
}

func newCheckerFixture() *checkerFixture {
	w := &World{trace: engine.NewTrace(nil), cluster: &Cluster{}, scheduler: &engine.Scheduler{}}
	w.operator, w.compaction = &Operator{world: w}, newCompactionChecker(w)
	w.tiering = newTieringChecker(w)
	s := &checkerFixture{ReplicaChecker: newReplicaChecker(w), logs: map[id.Replica]*recordedLog{}}
	for r := id.Replica(1); r <= 3; r++ {
		s.created(somewhere, r, id.Node(r))
		s.logs[r] = &recordedLog{Log: discardLog{}, checker: s.ReplicaChecker, partition: somewhere, replica: r, first: 2, before: 1}
	}
	return s
}

// discardLog is a log that accepts and discards all writes.
type discardLog struct{ partitions.Log }

func (discardLog) Append([]partitions.Write) error { return nil }
func (discardLog) Sync() error                     { return nil }

func (s *checkerFixture) write(r id.Replica, entries ...partitions.Entry) {
	_ = s.logs[r].Append([]partitions.Write{{Entries: entries}})
}

func (s *checkerFixture) state(r id.Replica, term id.Term, vote id.Replica) {
	_ = s.logs[r].Append([]partitions.Write{{HardState: partitions.HardState{Term: term, Vote: vote}, Changed: true}})
	_ = s.logs[r].Sync()
}

func empty(index id.Index, term id.Term) partitions.Entry {
	return partitions.Entry{Index: index, Term: term, Type: partitions.EntryEmpty}
}

// batched returns an entry with a batch of one record.
func batched(index id.Index, term id.Term, base id.Offset, producer id.Producer, sequence int32) partitions.Entry {
	b := batch.NewBuilder(batch.None)
	b.Append(1, nil, []byte("v"), nil)
	built, err := b.Build(producer, 0, sequence)
	if err != nil {
		panic(err)
	}
	batch.Stamp(built, base, term)
	return partitions.Entry{Index: index, Term: term, Type: partitions.EntryBatch, Payload: append([]byte(nil), built...)}
}

func TestLedgerNamesEachBrokenPromise(t *testing.T) {
	tests := []struct {
		name string
		run  func(s *checkerFixture)
		want string
	}{
		{"a whole reign", func(s *checkerFixture) {
			for r := id.Replica(1); r <= 3; r++ {
				s.write(r, empty(2, 2), batched(3, 2, 0, 7, 0), batched(4, 2, 1, 7, 1))
				s.applied(s.logs[r], 4)
			}
			s.leads(s.logs[1], 2)
			s.write(2, empty(5, 3))
			s.leads(s.logs[2], 3)
			s.applied(s.logs[2], 5)
		}, ""},
		{"two leaders in a term", func(s *checkerFixture) { s.leads(s.logs[1], 2); s.leads(s.logs[2], 2) }, "two-leaders"},
		{"another entry at its index and term", func(s *checkerFixture) { s.write(1, batched(2, 2, 0, 7, 0)); s.write(2, batched(2, 2, 0, 8, 0)) }, "log-matching"},
		{"the same entry behind another", func(s *checkerFixture) {
			s.write(1, empty(2, 2), empty(3, 4))
			s.write(2, empty(2, 3), empty(3, 4))
		}, "log-matching"},
		{"another entry applied", func(s *checkerFixture) {
			s.write(1, empty(2, 2))
			s.applied(s.logs[1], 2)
			s.write(2, empty(2, 3))
			s.applied(s.logs[2], 2)
		}, "applied-differs"},
		{"what was cut before it was committed is nobody's", func(s *checkerFixture) {
			s.write(1, empty(2, 2))
			s.write(2, empty(2, 3))
			s.applied(s.logs[2], 2)
			s.write(1, empty(2, 3))
			s.applied(s.logs[1], 2)
		}, ""},
		{"a leader without what is committed", func(s *checkerFixture) {
			s.write(1, empty(2, 2))
			s.applied(s.logs[1], 2)
			s.leads(s.logs[2], 3)
		}, "leader-completeness"},
		{"a leader of an older term need not know it", func(s *checkerFixture) {
			s.write(1, empty(2, 3))
			s.applied(s.logs[1], 2)
			s.leads(s.logs[2], 2)
		}, ""},
		{"a snapshot stands for what it holds", func(s *checkerFixture) {
			s.write(1, empty(2, 2), empty(3, 2))
			s.applied(s.logs[1], 3)
			_ = s.logs[2].Append([]partitions.Write{{Snapshot: &partitions.Checkpoint{Index: 3, Term: 2}}})
			s.leads(s.logs[2], 3)
		}, ""},
		{"a snapshot of something else", func(s *checkerFixture) {
			s.write(1, empty(2, 2), empty(3, 2))
			s.applied(s.logs[1], 3)
			_ = s.logs[2].Append([]partitions.Write{{Snapshot: &partitions.Checkpoint{Index: 3, Term: 1}}})
		}, "applied-differs"},
		{"two votes in a term", func(s *checkerFixture) { s.state(1, 2, 1); s.state(1, 2, 3) }, "voted-twice"},
		{"a lower term", func(s *checkerFixture) { s.state(1, 2, 1); s.state(1, 1, 0) }, "hard-state-fell"},
		{"a vote forgotten", func(s *checkerFixture) {
			s.state(1, 2, 3)
			s.opened(1, partitions.Recovered{HardState: partitions.HardState{Term: 2}})
		}, "vote-forgotten"},
		{"a term forgotten", func(s *checkerFixture) {
			s.state(1, 2, 3)
			s.opened(1, partitions.Recovered{HardState: partitions.HardState{Term: 1, Vote: 1}})
		}, "term-forgotten"},
		{"forgotten, and said so", func(s *checkerFixture) {
			s.state(1, 2, 3)
			s.opened(1, partitions.Recovered{Damage: &partitions.Damage{Kind: partitions.DamageAmnesia}})
		}, ""},
		{"an id on another node", func(s *checkerFixture) { s.created(somewhere, 1, 2) }, "replica-id-reused"},
		{"an offset left out", func(s *checkerFixture) {
			s.write(1, batched(2, 2, 0, 7, 0), batched(3, 2, 2, 7, 1))
			s.applied(s.logs[1], 3)
		}, "dense-offsets"},
		{"a sequence twice", func(s *checkerFixture) {
			s.write(1, batched(2, 2, 0, 7, 0), batched(3, 2, 1, 7, 0))
			s.applied(s.logs[1], 3)
		}, "sequence-twice"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			s := newCheckerFixture()
			test.run(s)
			got := ""
			if v := s.world.broken; v != nil {
				got = v.Invariant
				t.Log(v)
			}
			if got != test.want {
				t.Errorf("the checker says %q, want %q", got, test.want)
			}
		})
	}
}

// A sole voter loses a term in a power cut and begins it again. One of the new appends fails, but survives.
func TestFailedAppendReplacesALostEntry(t *testing.T) {
	stamped := func(index id.Index, time id.Timestamp) partitions.Entry {
		e := batched(index, 2, id.Offset(index-2), 7, int32(index-2))
		e.AppendTime = time
		return e
	}
	for next, wrong := range map[id.Timestamp]bool{30: false, 5: true} {
		s := newCheckerFixture()
		s.group(somewhere).voters = 1
		s.write(1, stamped(2, 10), stamped(3, 900))
		s.logs[1].appending([]partitions.Write{{Entries: []partitions.Entry{stamped(3, 20)}}})
		s.write(1, stamped(4, next))
		s.applied(s.logs[1], 4)
		if (s.world.broken != nil) != wrong {
			t.Errorf("timestamps 10, 20 and %d: got the violation %v", next, s.world.broken)
		}
	}
}

// A leader may die while only it knows that a change of voters is complete. Until the change is
// sealed, the old voters may be asked for votes, so no replica may be damaged.
func TestAChangeOfVotersLastsUntilItsSeal(t *testing.T) {
	s := newCheckerFixture()
	s.world.scheduler = engine.NewScheduler(engine.NewStreams(0).Named("scheduler"), s.world.trace)
	for _, step := range []struct {
		status       replica.RaftStatus
		stableVoters int
	}{
		{replica.RaftStatus{Voters: 1, Sealed: true}, 1},
		{replica.RaftStatus{Voters: 1}, 1}, // learners are added
		{replica.RaftStatus{Voters: 3, Joint: true}, 0},
		{replica.RaftStatus{Voters: 3}, 0},
		{replica.RaftStatus{Voters: 3, Sealed: true}, 3},
	} {
		s.recordVoters(somewhere, step.status)
		s.world.scheduler.Run(s.world.scheduler.Now()+settleTime, func() bool { return false })
		if got := s.stableVoters(somewhere); got != step.stableVoters {
			t.Errorf("%+v: %d voters are firm, want %d", step.status, got, step.stableVoters)
		}
	}
}

func TestCommittedEndFollowsADamagedLog(t *testing.T) {
	s := newCheckerFixture()
	s.write(1, batched(2, 2, 0, 7, 0), batched(3, 2, 1, 7, 1), empty(4, 2), empty(5, 2))
	s.applied(s.logs[1], 2)
	s.logs[1].trusted = 6
	s.applied(s.logs[1], 3)
	if end := s.group(somewhere).committedEnd(); end != -1 {
		t.Errorf("after a recovered entry, the end is %d, want it unknown", end)
	}
	s.write(1, batched(4, 3, 2, 7, 2))
	s.applied(s.logs[1], 4)
	if end := s.group(somewhere).committedEnd(); end != 3 {
		t.Errorf("after an entry that replaced a recovered one, the end is %d, want 3", end)
	}
}

func TestForgottenSequenceCannotReturn(t *testing.T) {
	s := newCheckerFixture()
	s.write(1, batched(2, 2, 0, 7, 0), batched(3, 2, 1, 7, 1), batched(4, 2, 2, 7, 0))
	s.applied(s.logs[1], 3)
	if horizon := s.group(somewhere).forgetBelow(4, 2); horizon != 1 {
		t.Fatalf("the horizon is %d, want 1", horizon)
	}
	if s.applied(s.logs[1], 4); s.world.broken == nil || s.world.broken.Invariant != "sequence-twice" {
		t.Errorf("got %v, want sequence-twice", s.world.broken)
	}
}

func TestOnlyASoleVotersElectionIsAppliedBeforeItIsDurable(t *testing.T) {
	s := newCheckerFixture()
	s.write(1, empty(2, 2), batched(3, 2, 0, 7, 0))
	check := func(what string, voters int, applied id.Index, want bool) {
		t.Helper()
		if got := s.logs[1].electedInMemory(replica.RaftStatus{Term: 2, Voters: voters, Applied: applied}); got != want {
			t.Errorf("%s: exempt is %v, want %v", what, got, want)
		}
	}
	check("a sole voter's election", 1, 2, true)
	check("an election among three", 3, 2, false)
	check("a batch", 1, 3, false)
	_ = s.logs[1].Sync()
	check("a durable election", 1, 2, false)
}
