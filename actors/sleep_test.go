package actors

import (
	"errors"
	"slices"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

func TestIdlePartitionSendsNothingAndTakesNoTurns(t *testing.T) {
	r := newSleepRig(t, sleepSetup{settings: map[string]string{"retention.ms": "604800000"}})
	r.pass(30 * time.Second) // its logs rest
	r.staysQuiet(2 * time.Minute)
	if leader, follower := r.turns[r.lead.id], r.turns[r.second.id]; leader > 3 || follower > 0 {
		t.Errorf("in two minutes the leader took %d turns, and a follower %d", leader, follower)
	}
	if a := r.lead.node.router.find(r.p); a.schedule.listed.Load() {
		t.Error("the ticker still visits the partition")
	}
	r.keepsItsLeader()
}

func TestWriteWakesThePartitionBriefly(t *testing.T) {
	r := newSleepRig(t, sleepSetup{})
	a := r.lead.send(r.p, "y")
	if r.run(); a.only(t).Err != nil { // no time has passed
		t.Fatal(a.only(t).Err)
	}
	r.pass(3 * time.Second)
	if len(r.sent) > 20 || r.highWatermark(r.second) != 2 || r.highWatermark(r.last) != 2 {
		t.Errorf("%d messages, and the followers end at %d and %d", len(r.sent), r.highWatermark(r.second), r.highWatermark(r.last))
	}
	r.staysQuiet(10 * time.Second)
	for _, b := range []*testBroker{r.lead, r.second, r.last} {
		status := r.replicas[b.id].RaftStatus()
		if stored := b.disk.replicas[status.Replica].durable.Commit; stored != status.Applied {
			t.Errorf("broker %v has stored commit index %d, and applied %d", b.id, stored, status.Applied)
		}
	}
}

func TestReadersLeaveThePartitionAsleep(t *testing.T) {
	r := newSleepRig(t, sleepSetup{})
	var fetched responses[partitions.FetchAnswer]
	r.lead.node.Router().Fetch(r.p, partitions.Fetch{Offset: 1, MaxBytes: 1, Until: r.in(10 * time.Second)}, fetched.take)
	r.staysQuiet(10*time.Second - tickTime)
	if len(fetched.all) > 0 || r.turns[r.lead.id] > 3 {
		t.Fatalf("before its deadline the fetch got %+v, and the leader took %d turns", fetched.all, r.turns[r.lead.id])
	}
	r.staysQuiet(2 * tickTime)
	fetched.only(t)

	var end responses[partitions.OffsetAnswer]
	r.lead.node.Router().ListOffsets(r.p, partitions.ListOffsets{At: partitions.OffsetLatest}, end.take)
	if r.pass(5 * time.Second); end.only(t).Offset != 1 || len(r.sent) != 4 {
		t.Errorf("end offset %+v after %d messages, want one round", end.only(t), len(r.sent))
	}
}

func TestSleepingLeaderRepeatsALostConfirmation(t *testing.T) {
	r := newSleepRig(t, sleepSetup{})
	r.drop = func(_, _ id.Node, _ byte, messages []replica.Message) bool { return len(messages) > 0 }
	var end responses[partitions.OffsetAnswer]
	r.lead.node.Router().ListOffsets(r.p, partitions.ListOffsets{At: partitions.OffsetLatest}, end.take)
	if r.run(); len(end.all) > 0 {
		t.Fatal("beats have confirmed the leadership")
	}
	r.drop = nil
	r.within(electionTime, "answered", func() bool { return len(end.all) > 0 })
}

func TestRetentionIsOnTimeInSleep(t *testing.T) {
	r := newAwakeRig(t, sleepSetup{settings: map[string]string{"retention.ms": "100000"}})
	r.pass(5 * time.Second)
	r.staysQuiet(94 * time.Second)
	r.within(2500*time.Millisecond, "expired", func() bool { return r.replicas[r.lead.id].Reads().Bounds().LogStart == 1 })
}

func TestSleepNeedsEveryBrokersConsent(t *testing.T) {
	off := func(node id.Node) func(*testBroker, *Options) {
		return func(b *testBroker, o *Options) { o.Limits.NoSleep = b.id == node }
	}
	for name, s := range map[string]sleepSetup{
		"off at the leader": {options: off(2)}, "off at a follower": {options: off(3)},
	} {
		t.Run(name, func(t *testing.T) {
			r := newAwakeRig(t, s)
			r.pass(5 * time.Second)
			r.forget()
			if r.pass(3 * time.Second); r.count(replica.KindHeartbeat) != 40 {
				t.Errorf("%d heartbeats in 3 s, want 40", r.count(replica.KindHeartbeat))
			}
			r.keepsItsLeader()
		})
	}
}

func TestAuditRenewsTheSleep(t *testing.T) {
	r := newSleepRig(t, sleepSetup{})
	r.pass(12 * time.Minute)
	if n := r.count(replica.KindHeartbeat); n < 4 || n > 12 || r.count(replica.KindPreVote) > 0 {
		t.Errorf("%d heartbeats and %d pre-votes", n, r.count(replica.KindPreVote))
	}
	r.forget()
	r.drop = func(_, _ id.Node, _ byte, messages []replica.Message) bool { return len(messages) > 0 }
	r.lead.node.router.find(r.p).sleep.wakeAt.Store(0) // as if the leader were gone without a notice
	if r.pass(11*time.Minute + 2*electionTime); r.count(replica.KindPreVote) == 0 {
		t.Error("the followers sleep on after two missed audits")
	}
}

func TestFailedReplicaWakesItsPeers(t *testing.T) {
	fail := func(r *sleepRig, b *testBroker) {
		b.disk.onOpen = func(id.Replica) error { return errors.New("I/O error") }
		b.node.shared.send(b.node.router.find(r.p).pid, rolledBack{err: errors.New("I/O error")})
	}
	t.Run("leader", func(t *testing.T) {
		r := newSleepRig(t, sleepSetup{})
		fail(r, r.lead)
		r.failsOver()
	})
	t.Run("follower", func(t *testing.T) {
		r := newSleepRig(t, sleepSetup{})
		fail(r, r.last)
		r.within(2*time.Second, "under-replicated", func() bool { return r.underReplicated(r.lead) })
		r.write(r.lead)
		r.pass(time.Minute)
		r.forget()
		r.last.disk.onOpen = nil
		r.until("caught up", func() bool { return r.highWatermark(r.last) == 2 && !r.underReplicated(r.lead) })
		if n := r.count(replica.KindPreVote); n > 0 {
			t.Errorf("the follower sent %d pre-votes to find its leader", n)
		}
	})
}

func TestLeaderThatReadsNoRequestsLosesItsFollowers(t *testing.T) {
	r := newSleepRig(t, sleepSetup{})
	a := r.lead.node.router.find(r.p)
	a.pid = r.lead.node.shared.system.NewLocalPID("nobody") // its mailbox is never read
	r.lead.send(r.p, "y")
	r.pass(time.Second)
	r.failsOver()
}

func TestSleepingLeaderWithoutAMajorityStepsDownInTime(t *testing.T) {
	r := newSleepRig(t, sleepSetup{})
	r.silence([2]*testBroker{nil, r.lead}) // its beats still arrive
	r.within(2*electionTime+2*tickTime, "stepped down", func() bool { return !r.leads(r.lead) })
	r.failsOver()
}

func TestLostBeatsLoseNoNotice(t *testing.T) {
	r := newSleepRig(t, sleepSetup{})
	r.drop = func(from, _ id.Node, kind byte, _ []replica.Message) bool {
		return from == r.lead.id && kind == frameBeat
	}
	r.lead.disk.onOpen = func(id.Replica) error { return errors.New("I/O error") }
	r.lead.node.shared.send(r.lead.node.router.find(r.p).pid, rolledBack{err: errors.New("I/O error")})
	r.pass(4 * tickTime)
	r.drop = nil
	r.pass(6 * tickTime)
	r.failsOver()
}

func TestSleepingFollowerKeepsItsReadLease(t *testing.T) {
	r := newSleepRig(t, sleepSetup{racks: true})
	serves := func() bool {
		followers, _ := r.lead.node.Router().ReadReplicas(r.p)
		return slices.Contains(followers, r.last.id) && r.last.node.Router().Follows(r.p)
	}
	r.staysQuiet(time.Minute)
	var got responses[partitions.FetchAnswer]
	r.last.node.Router().Fetch(r.p, partitions.Fetch{MaxBytes: 1, Follower: true}, got.take)
	if r.run(); !serves() || !got.only(t).Follower || len(got.only(t).Batches) != 1 {
		t.Fatalf("serves: %t; fetched %+v", serves(), got.only(t))
	}

	t.Run("until it misses a write", func(t *testing.T) {
		r.drop = func(_, to id.Node, _ byte, messages []replica.Message) bool {
			return to == r.last.id && len(messages) > 0
		}
		r.write(r.lead)
		r.within(replica.ReadLease, "ended", func() bool { return !r.last.node.Router().Follows(r.p) })
	})
	r.drop = nil
	r.until("serving", serves)
	r.awaitSleep(r.lead, r.second, r.last)
	r.pass(10 * time.Second)

	t.Run("until its leader stops hearing it", func(t *testing.T) {
		r.silence([2]*testBroker{r.last, r.lead})
		r.within(replica.ReadLease, "ended", func() bool { return !r.last.node.Router().Follows(r.p) })
		if followers, _ := r.lead.node.Router().ReadReplicas(r.p); slices.Contains(followers, r.last.id) {
			t.Error("the leader still sends consumers there")
		}
	})
	r.drop = nil
	r.within(2*time.Second, "serving", serves)
}

func TestCrashStartsAnElectionAtOnce(t *testing.T) {
	for name, rig := range map[string]func(*testing.T, sleepSetup) *sleepRig{"asleep": newSleepRig, "awake": newAwakeRig} {
		t.Run(name, func(t *testing.T) {
			r := rig(t, sleepSetup{})
			r.crash(r.lead, r.last, r.second)
			if r.run(); !r.leads(r.second) || r.termOf(r.second) != r.term+1 {
				t.Fatalf("the next replica of the assignment is %+v", r.replicas[r.second.id].RaftStatus())
			}
		})
	}
}

func TestCrashElectionWithLateHintsAndUnequalLogs(t *testing.T) {
	t.Run("the voter's hint is late", func(t *testing.T) {
		r := newSleepRig(t, sleepSetup{})
		r.crash(r.lead, r.second)
		r.pass(3 * tickTime)
		r.last.node.Crashed(r.lead.id)
		r.within(4*tickTime, "a leader", func() bool { return r.leads(r.second) || r.leads(r.last) })
	})
	t.Run("the later replica has the longer log", func(t *testing.T) {
		r := newSleepRig(t, sleepSetup{})
		r.silence([2]*testBroker{r.lead, r.second})
		r.write(r.lead)
		r.crash(r.lead, r.second, r.last)
		if r.run(); !r.leads(r.last) || r.highWatermark(r.last) != 2 {
			t.Fatalf("it is %+v", r.replicas[r.last.id].RaftStatus())
		}
	})
	t.Run("a slow link splits no vote", func(t *testing.T) {
		r := newSleepRig(t, sleepSetup{})
		r.delay = 3 * tickTime // so both campaign before they hear of each other
		r.crash(r.lead, r.second, r.last)
		r.until("a leader", func() bool { return r.leads(r.second) || r.leads(r.last) })
		if !r.leads(r.second) || r.termOf(r.second) != r.term+1 || r.count(replica.KindVote) != 1 {
			t.Errorf("%d vote requests, and then %+v", r.count(replica.KindVote), r.replicas[r.second.id].RaftStatus())
		}
	})
}

func TestResetConnectionsAndOneWrongHintChangeNoTerm(t *testing.T) {
	for name, rig := range map[string]func(*testing.T, sleepSetup) *sleepRig{"asleep": newSleepRig, "awake": newAwakeRig} {
		t.Run(name, func(t *testing.T) {
			r := rig(t, sleepSetup{})
			for _, apart := range []bool{true, false} {
				for _, b := range r.brokers {
					if b != r.lead {
						r.split(r.lead, b, apart)
					}
				}
				r.pass(4 * tickTime)
			}
			r.pass(3 * time.Second)
			r.keepsItsLeader()

			r.second.node.Crashed(r.lead.id)
			r.pass(3 * time.Second)
			r.keepsItsLeader()
			r.staysQuiet(10 * time.Second)
		})
	}
}
