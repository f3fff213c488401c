package actors

import (
	"slices"
	"testing"
	"time"

	"troupe/actors/admin"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// These tests stage the public bug reports of other systems whose Raft groups sleep.

// cockroachdb/cockroach#9372 and #26257.
func TestLostOrLateOfferCausesNoElection(t *testing.T) {
	for _, kind := range []replica.Kind{replica.KindHeartbeat, replica.KindHeartbeatReply} {
		isMark := func(m replica.Message) bool { return m.Kind() == kind && marked(m) }
		t.Run("lost "+kind.String(), func(t *testing.T) {
			r, lost := newAwakeRig(t, sleepSetup{}), 0
			r.drop = func(from, to id.Node, _ byte, messages []replica.Message) bool {
				if lost < 3 && (from == r.last.id || to == r.last.id) && slices.ContainsFunc(messages, isMark) {
					lost++
					return true
				}
				return false
			}
			r.forget()
			r.awaitSleep(r.lead, r.second, r.last)
			if r.pass(5 * time.Second); lost != 3 || r.count(replica.KindPreVote) > 0 {
				t.Errorf("%d were lost, and %d pre-votes sent", lost, r.count(replica.KindPreVote))
			}
			r.staysQuiet(10 * time.Second)
		})
		t.Run("late "+kind.String(), func(t *testing.T) {
			r := newAwakeRig(t, sleepSetup{})
			r.hold = func(from, to id.Node, _ []byte) bool {
				n := len(r.sent) - 1
				return len(r.held) == 0 && n >= 0 && r.sent[n].from == from && r.sent[n].to == to && isMark(r.sent[n].Message)
			}
			r.forget()
			r.awaitSleep(r.lead, r.second, r.last)
			r.write(r.lead)
			r.pass(2 * tickTime)
			if len(r.held) != 1 {
				t.Fatal("nothing was held")
			}
			r.releaseHeld()
			if r.replicas[r.lead.id].Sleep().Status().Open || r.replicas[r.second.id].Sleep().Status().Open {
				t.Error("a mark from before the write has put a replica to sleep")
			}
			if r.pass(5 * time.Second); r.count(replica.KindPreVote) > 0 || r.highWatermark(r.second) != 2 {
				t.Errorf("%d pre-votes; the follower ends at %d", r.count(replica.KindPreVote), r.highWatermark(r.second))
			}
			r.keepsItsLeader()
		})
	}
}

// cockroachdb/cockroach#104057. After three seconds the leader would be demoted for its broken link.
func TestOneCutLinkCausesNoElection(t *testing.T) {
	r := newSleepRig(t, sleepSetup{})
	r.silence([2]*testBroker{r.lead, r.last}, [2]*testBroker{r.last, r.lead})
	if r.pass(3 * time.Second); r.count(replica.KindPreVote) == 0 || !r.replicas[r.second.id].Sleep().Status().Asleep {
		t.Errorf("%d pre-votes; the other follower: %+v", r.count(replica.KindPreVote), r.replicas[r.second.id].Sleep().Status())
	}
	r.drop = nil
	r.awaitSleep(r.lead, r.second, r.last)
	r.keepsItsLeader()
}

// cockroachdb/cockroach#51894.
func TestFollowersPauseWakesNothing(t *testing.T) {
	r := newSleepRig(t, sleepSetup{})
	r.pass(time.Minute) // its log rests
	r.forget()
	r.pause(r.last, 10*time.Second)
	r.pass(5 * time.Second)
	if len(r.sent) > 0 || r.turns[r.last.id] > 0 || len(r.active(r.lead)) != 2 || r.underReplicated(r.lead) {
		t.Errorf("messages %v; %d turns; active %v", r.sent, r.turns[r.last.id], r.active(r.lead))
	}
}

// cockroachdb/cockroach#9446 and #46699.
func TestPartitionSleepsAndTakesWritesWithABrokerDown(t *testing.T) {
	r := newSleepRig(t, sleepSetup{})
	r.crash(r.last, r.lead, r.second)
	r.staysQuiet(10 * time.Second)
	r.write(r.lead)
	r.awaitSleep(r.lead, r.second)
	r.staysQuiet(time.Minute)
	if r.termOf(r.lead) != r.term || r.highWatermark(r.second) != 2 {
		t.Errorf("term %d, was %d; the follower ends at %d", r.termOf(r.lead), r.term, r.highWatermark(r.second))
	}
}

// cockroachdb/cockroach#104212.
func TestSleepingLeaderTransfersAfterUnreachable(t *testing.T) {
	r := newSleepRig(t, sleepSetup{})
	to := r.replicas[r.last.id].RaftStatus().Replica
	r.lead.node.shared.send(r.lead.node.router.find(r.p).pid, unreachable{replica: to})
	r.pass(time.Second)
	r.staysQuiet(5 * time.Second)
	r.lead.node.Router().TransferLeader(r.p, to, func(_ bool, err error) {
		if err != nil {
			t.Error(err)
		}
	})
	r.within(electionTime, "transferred", func() bool { return r.leads(r.last) })
	r.until("back at the preferred leader", func() bool { return r.leads(r.lead) })
}

// pingcap/tidb#34906.
func TestFailoverNeedsNoClient(t *testing.T) {
	for name, fail := range map[string]func(*sleepRig){
		"power loss":  func(r *sleepRig) { r.lead.kill() },
		"cut":         func(r *sleepRig) { r.isolate(r.lead) },
		"one-way cut": func(r *sleepRig) { r.silence([2]*testBroker{r.lead, nil}) },
		"restart": func(r *sleepRig) {
			r.lead.kill()
			r.lead.disk.onOpen = func(id.Replica) error { return partitions.ErrDiskFull }
			r.lead.start()
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newSleepRig(t, sleepSetup{})
			fail(r)
			r.failsOver()
		})
	}
}

// tikv/tikv#16429.
func TestLeaderThatLosesItsFollowersInTurnIsReplaced(t *testing.T) {
	r := newSleepRig(t, sleepSetup{})
	r.silence([2]*testBroker{r.lead, r.last}, [2]*testBroker{r.last, r.lead})
	r.write(r.lead)
	r.awaitSleep(r.lead, r.second)
	r.isolate(r.lead)
	r.within(2*electionTime+2*tickTime, "elected", func() bool { return r.leads(r.second) })
	if r.highWatermark(r.second) != 2 {
		t.Errorf("the new leader ends at %d", r.highWatermark(r.second))
	}
}

// tikv/tikv#16368 and #18916.
func TestHungDiskMovesSleepingLeaders(t *testing.T) {
	r := newSleepRig(t, sleepSetup{})
	r.lead.node.shared.space.writeBegins(new(writeTimer), r.lead.instance.Now().Elapsed) // of another partition; it never ends
	r.within(hangTime+4*time.Second, "moved", func() bool { return r.leads(r.second) })
}

// tikv/tikv#10017 and pingcap/tiflash#1218.
func TestStatusIsTrueInSleepAndAfterAReturn(t *testing.T) {
	r := newSleepRig(t, sleepSetup{})
	check := func(when string, want ...id.Node) {
		t.Helper()
		if got := r.active(r.lead); !slices.Equal(got, want) || r.underReplicated(r.lead) != (len(want) < 2) {
			t.Fatalf("%s: active %v, want %v; under-replicated: %t", when, got, want, r.underReplicated(r.lead))
		}
	}
	r.pass(time.Minute)
	check("in sleep", 3, 4)
	r.last.kill()
	r.pass(2 * time.Second)
	check("without a broker", 3)
	r.last.start()
	r.pass(3 * time.Second)
	check("after its start", 3, 4)
	r.isolate(r.second)
	r.pass(2 * time.Second)
	check("during a cut", 4)
	r.drop = nil
	r.pass(2 * time.Second)
	check("after the cut", 3, 4)
	if problems := r.lead.node.Problems(); len(problems) > 0 {
		t.Error(problems)
	}
}

// tikv/tikv#9022.
func TestAbsentLearnerCatchesUp(t *testing.T) {
	r := newSleepRig(t, sleepSetup{})
	added := r.brokers[4]
	r.drop = func(_, to id.Node, _ byte, messages []replica.Message) bool {
		return to == added.id && len(messages) > 0
	}
	admin.New(r.brokers[0].node.Router()).Assign(catalog.Assign{Partition: r.p, Nodes: []id.Node{2, 3, 5}, If: catalog.AnyVersion, Pinned: true},
		func(*catalog.Topic, error) {})
	if r.pass(10 * time.Second); len(r.replicas[r.lead.id].Status().Learners) != 1 || r.replicas[r.lead.id].Status().Asleep {
		t.Fatalf("the leader is %+v", r.replicas[r.lead.id].Status())
	}
	r.drop = nil
	r.until("moved", func() bool { return r.highWatermark(added) == 1 && r.last.node.router.find(r.p) == nil })
	r.awaitSleep(r.lead, r.second, added)
}

// redpanda-data/redpanda#13010.
func TestFollowerWithoutALeaderLearnsIt(t *testing.T) {
	r := newSleepRig(t, sleepSetup{})
	r.last.kill()
	r.pass(time.Minute)
	r.drop = func(_, to id.Node, _ byte, messages []replica.Message) bool {
		return to == r.last.id && len(messages) > 0
	}
	r.last.start()
	r.pass(20 * time.Second) // the leader's own attempts are far apart by now
	r.drop = nil
	r.within(2*electionTime+2*tickTime, "following", func() bool { return r.replicas[r.last.id].RaftStatus().LeaderNode == r.lead.id })
	r.awaitSleep(r.lead, r.second, r.last)
	r.keepsItsLeader()
}

// redpanda-data/redpanda#13556 and #31547.
func TestTermChangeDuringTheHandshakeRecovers(t *testing.T) {
	r := newAwakeRig(t, sleepSetup{})
	r.forget()
	r.hold = func(_, to id.Node, frame []byte) bool {
		n := len(r.sent) - 1
		return to == r.lead.id && frame[1] == frameMessages && n >= 0 && marked(r.sent[n].Message)
	}
	r.until("agreements in transit", func() bool { return len(r.held) >= 2 })
	r.hold = nil
	r.lead.node.Router().TransferLeader(r.p, r.replicas[r.last.id].RaftStatus().Replica, func(bool, error) {})
	r.until("transferred", func() bool { return r.leads(r.last) })
	r.releaseHeld()
	r.awaitSleep(r.lead, r.second, r.last)
	if got := r.active(r.last); !slices.Equal(got, []id.Node{2, 3}) {
		t.Errorf("active: %v", got)
	}
	r.forget()
	r.last.kill()
	r.within(2*electionTime+2*tickTime, "a campaign", func() bool { return r.count(replica.KindPreVote) > 0 })
}
