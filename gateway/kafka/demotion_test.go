package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func TestGuessesAvoidDemotedBrokers(t *testing.T) {
	f, s, roundTrip := forwarderSession(t)
	f.state.Level = catalog.NewestLevel
	view := View{Brokers: []Broker{{Number: 0}, {Number: 1}, {Number: 2}}, numbers: map[id.Node]int32{1: 0, 2: 1, 3: 2}}
	view.Self, view.Nodes = 1, []partitions.NodeView{
		{Node: 1, Alive: true, Demotions: []partitions.Demotion{{Cause: partitions.DemotedByOperator}}},
		{Node: 2, Alive: true, Disconnected: true, CutOff: true}, {Node: 3, Alive: true},
	}
	s.numbers = fixedView(view)
	replicas := []partitions.Placed{{Node: 1}, {Node: 2}, {Node: 3}}
	if got, _ := view.leader(id.Partition{}, replicas, 0, 0); got != 2 {
		t.Errorf("the guessed leader is %d", got)
	}
	if got, _ := view.leader(id.Partition{}, replicas[1:2], 0, 0); got != 1 {
		t.Errorf("the leader of a partition behind a broken link is %d", got)
	}
	if got := s.controller(view); got != 2 {
		t.Errorf("the controller is %d", got)
	}
	for leader, want := range map[id.Node]int32{0: 2, 1: 0} { // other brokers would redirect to a known leader
		f.leader = leader
		resp := roundTrip(&kmsg.FindCoordinatorRequest{Version: 2, CoordinatorKey: "g"}).(*kmsg.FindCoordinatorResponse)
		if resp.NodeID != want {
			t.Errorf("with leader %v, got coordinator %d, want %d", leader, resp.NodeID, want)
		}
	}
}

func TestDemotedBrokerSendsClientsToTheirCoordinator(t *testing.T) {
	f, _, roundTrip := forwarderSession(t)
	f.state.Level = catalog.NewestLevel
	f.state.Nodes = map[id.Node]*catalog.Node{1: {Demotion: catalog.Demotion{Cause: partitions.DemotedSlow}}}
	for target, want := range map[id.Node]int16{1: codeNone, 2: codeNotCoordinator, 3: codeNone} {
		f.target = target
		beat := roundTrip(&kmsg.HeartbeatRequest{Version: 3, Group: "g", MemberID: "m"}).(*kmsg.HeartbeatResponse)
		end := roundTrip(&kmsg.EndTxnRequest{Version: 2, TransactionalID: "t", ProducerID: 1}).(*kmsg.EndTxnResponse)
		if beat.ErrorCode != want || end.ErrorCode != want || *f.waited != 0 {
			t.Errorf("coordinator %v: got %d and %d after %v, want %d", target, beat.ErrorCode, end.ErrorCode, *f.waited, want)
		}
	}
}
