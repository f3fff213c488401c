package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// twoBrokers lists node 1, which is this broker, as number 0, and node 2 as number 1.
type twoBrokers struct{}

func (twoBrokers) Look(exchange.Broker) View {
	return View{
		ClusterView: partitions.ClusterView{Cluster: 1, Self: 1}, numbers: map[id.Node]int32{1: 0, 2: 1, 3: 2},
		Brokers: []Broker{{Number: 0, Host: "a", Port: 1}, {Number: 1, Host: "b", Port: 1}},
	}
}

// multiLeaderBroker is a broker whose leader for a group partition depends on its number: node 1, 2 or 3
// (which is down), or none.
type multiLeaderBroker struct{ *scripted }

func (multiLeaderBroker) Leader(p id.Partition) (id.Node, id.Term) { return id.Node(p.Number % 4), 1 }

// A group's coordinator is the leader of its partition if that is listed, and otherwise this
// broker.
func TestFindCoordinator(t *testing.T) {
	b := multiLeaderBroker{newScripted(t, nil)}
	find := func(version int16, kind int8, keys ...string) *kmsg.FindCoordinatorResponse {
		s, shared, frames := newTestSession(b)
		s.numbers = twoBrokers{}
		r := kmsg.NewPtrFindCoordinatorRequest()
		r.Version, r.CoordinatorKey, r.CoordinatorKeys, r.CoordinatorType = version, keys[0], keys, kind
		submit(t, s, shared, r)
		return read[*kmsg.FindCoordinatorResponse](t, r, (*frames)[0])
	}
	names := []string{"a", "b", "c", "d", "e", "f", "g", "h"}
	seen := map[id.Node]bool{}
	for i, result := range find(5, groupCoordinator, names...).Coordinators {
		leader, _ := b.Leader(groups.PartitionOf(names[i]))
		want := int32(0)
		if leader == 2 {
			want = 1
		}
		if old := find(0, groupCoordinator, names[i]); result.Key != names[i] || result.NodeID != want || old.NodeID != want || old.Host != result.Host {
			t.Errorf("group %s, led by %v: %+v, in version 0 %+v", names[i], leader, result, old)
		}
		seen[leader] = true
	}
	if len(seen) != 4 {
		t.Errorf("the groups' leaders are only %v", seen)
	}
	if a := find(5, transactionCoordinator, "a").Coordinators[0]; a.ErrorCode != codeNone {
		t.Errorf("for transactions: %+v", a)
	}
	if a := find(5, 2, "a").Coordinators[0]; a.ErrorCode != codeInvalidRequest {
		t.Errorf("for share groups: %+v", a)
	}
}

// Each broker lists the groups that it coordinates and those without a known leader. A single
// advertised broker lists all.
func TestListGroups(t *testing.T) {
	b := multiLeaderBroker{newScripted(t, func(q groups.Request) groups.Answer {
		number := q.(*groups.List).Number
		if number == 15 {
			return q.Refuse(partitions.ErrNotReady)
		}
		return &groups.Listed{Groups: []groups.Summary{{Name: string(rune('a' + number)), Kind: groups.Heartbeat, State: groups.Stable}, {Name: "offsets"}}}
	})}
	b.change(t, catalog.CreateInternal{
		Topic: groups.TopicID, Name: groups.TopicName, Partitions: groups.Partitions, Placements: catalog.PlaceOn(groups.Partitions, 1),
	})
	for _, c := range []struct {
		numbers Numbers
		want    string
		code    int16
	}{{twoBrokers{}, "abefijmn", codeNone}, {OneAddress{}, "abcdefghijklmno", codeCoordinatorNotAvailable}} {
		s, shared, frames := newTestSession(b)
		s.numbers = c.numbers
		r := kmsg.NewPtrListGroupsRequest()
		r.Version, r.StatesFilter, r.TypesFilter = 5, []string{"stable"}, []string{"Consumer"}
		submit(t, s, shared, r)
		a, names := read[*kmsg.ListGroupsResponse](t, r, (*frames)[0]), ""
		for _, g := range a.Groups {
			names += g.Group
		}
		if names != c.want || a.ErrorCode != c.code || a.Groups[0].ProtocolType != "consumer" {
			t.Errorf("listed %q, code %d, first %+v", names, a.ErrorCode, a.Groups[0])
		}
	}
}
