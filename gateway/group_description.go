package gateway

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

var listGroupsAPI = api{
	number: protocol.APIListGroups, ordering: afterChanges,
	run:   by((*Session).listGroups),
	needs: access.Needs{Group: catalog.OperationDescribe, OrCluster: true},
}

// listGroups asks every partition that groups live in.
func (s *Session) listGroups(c call, _ *protocol.ListGroupsRequest, seen exchange.CatalogView) {
	answer := &protocol.ListGroupsResponse{}
	var mu sync.Mutex
	var refused error
	all := exchange.NewGather(int(groups.Partitions), func() {
		if refused != nil {
			c.refuse(s.readRefusal("cannot list groups", refused))
			return
		}
		slices.SortFunc(answer.Groups, func(a, b protocol.ListedGroup) int { return strings.Compare(a.Group, b.Group) })
		c.reply(answer)
	})
	for number := range groups.Partitions {
		s.coordination.Coordinate(s.broker, &groups.List{Number: number}, func(a groups.Answer) {
			mu.Lock()
			for _, g := range a.(*groups.Listed).Groups {
				if !seen.ListsGroup(g.Name) || g.Kind == groups.Share { // queues have their own list
					continue
				}
				answer.Groups = append(answer.Groups, protocol.ListedGroup{Group: g.Name, Kind: g.Kind.String(), State: g.State.String(), Members: g.Members})
			}
			refused = cmp.Or(refused, a.Refused())
			mu.Unlock()
			all.Done()
		})
	}
}

var describeGroupAPI = api{
	number: protocol.APIDescribeGroup, ordering: afterChanges,
	run:   by((*Session).describeGroup),
	needs: access.Needs{Group: catalog.OperationDescribe},
}

// describeGroup tells of a group and its members, in the same words whoever divides the partitions.
func (s *Session) describeGroup(c call, r *protocol.DescribeGroupRequest, seen exchange.CatalogView) {
	coordinate(s, c, r.Group, &groups.Describe{Group: r.Group}, func(a *groups.Described) {
		g, state := &a.Group, s.broker.Catalog()
		answer := &protocol.DescribeGroupResponse{Kind: g.Kind.String(), State: a.State.String(), Epoch: g.Epoch, Protocol: g.Protocol}
		for i := range g.Members {
			m := &g.Members[i]
			told := protocol.GroupMember{Member: m.ID, Instance: m.Instance, Client: m.Client, Host: m.Host, Epoch: m.Epoch, Pattern: m.Pattern}
			if g.Kind == groups.Classic {
				told.Epoch = g.Epoch
				told.Topics, told.Partitions = consumer(state, g, m)
			} else {
				for _, name := range m.Topics {
					told.Topics = append(told.Topics, string(name))
				}
				told.Partitions = byTopic(seen, m.Owned)
				if g.Kind == groups.Share {
					told.Partitions = byTopic(seen, m.Target)
				}
			}
			answer.Members = append(answer.Members, told)
		}
		c.reply(answer)
	})
}

// consumer reads what a member of a classic group of consumers wants, and has. Other groups, such as Connect's workers, say it in ways of
// their own.
func consumer(state *catalog.State, g *groups.Group, m *groups.Member) (topics []string, has []protocol.GroupPartitions) {
	if g.Type != "consumer" {
		return nil, nil
	}
	for _, p := range m.Protocols {
		var wants kmsg.ConsumerMemberMetadata
		if p.Name == g.Protocol && wants.ReadFrom(p.Metadata) == nil {
			topics = wants.Topics
		}
	}
	var got kmsg.ConsumerMemberAssignment
	if got.ReadFrom(m.Assignment) != nil {
		return topics, nil
	}
	for _, p := range got.Topics {
		named := protocol.GroupPartitions{Topic: p.Topic, Partitions: p.Partitions}
		if t := state.Topic(id.Topic(p.Topic)); t != nil {
			named.TopicID = t.ID
		}
		has = append(has, named)
	}
	return topics, has
}
