package native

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

// listGroups queries the coordinator of every group partition.
func (s *Session) listGroups(c call, _ *protocol.ListGroupsRequest, seen exchange.CatalogView) {
	resp := &protocol.ListGroupsResponse{}
	var mu sync.Mutex
	var firstErr error
	all := exchange.NewGather(int(groups.Partitions), func() {
		if firstErr != nil {
			c.reject(s.readError("cannot list groups", firstErr))
			return
		}
		slices.SortFunc(resp.Groups, func(a, b protocol.ListedGroup) int { return strings.Compare(a.Group, b.Group) })
		c.reply(resp)
	})
	for number := range groups.Partitions {
		s.coordination.Coordinate(s.broker, &groups.List{Number: number}, func(a groups.Answer) {
			mu.Lock()
			for _, g := range a.(*groups.Listed).Groups {
				if !seen.ListsGroup(g.Name) || g.Kind == groups.Share { // queues have their own list
					continue
				}
				resp.Groups = append(resp.Groups, protocol.ListedGroup{Group: g.Name, Kind: g.Kind.String(), State: g.State.String(), Members: g.Members})
			}
			firstErr = cmp.Or(firstErr, a.Refused())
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

// describeGroup describes a group and its members, in the same form for every kind of group.
func (s *Session) describeGroup(c call, r *protocol.DescribeGroupRequest, seen exchange.CatalogView) {
	coordinate(s, c, r.Group, &groups.Describe{Group: r.Group}, func(a *groups.Described) {
		g, state := &a.Group, s.broker.Catalog()
		resp := &protocol.DescribeGroupResponse{Kind: g.Kind.String(), State: a.State.String(), Epoch: g.Epoch, Protocol: g.Protocol}
		if len(g.Members) == 0 {
			resp.IdleSince = max(g.Emptied, 0)
		}
		for i := range g.Members {
			m := &g.Members[i]
			member := protocol.GroupMember{Member: m.ID, Instance: m.Instance, Client: m.Client, Host: m.Host, Epoch: m.Epoch, Pattern: m.Pattern, Stopped: m.Away}
			if g.Kind == groups.Classic {
				member.Epoch = g.Epoch
				member.Topics, member.Partitions = classicSubscription(state, g, m)
			} else {
				for _, name := range m.Topics {
					member.Topics = append(member.Topics, string(name))
				}
				member.Partitions = byTopic(seen, m.Owned)
				if g.Kind == groups.Share {
					member.Partitions = byTopic(seen, m.Target)
				}
			}
			resp.Members = append(resp.Members, member)
		}
		if g.Kind == groups.Streams {
			describeApplication(resp, a, s.view(c, state, nil))
		}
		c.reply(resp)
	})
}

// classicSubscription decodes the subscription and assignment of a member of a classic consumer
// group. Other classic groups, such as Connect's workers, have their own formats.
func classicSubscription(state *catalog.State, g *groups.Group, m *groups.Member) (topics []string, assigned []protocol.GroupPartitions) {
	if g.Type != "consumer" {
		return nil, nil
	}
	for _, p := range m.Protocols {
		var subscription kmsg.ConsumerMemberMetadata
		if p.Name == g.Protocol && subscription.ReadFrom(p.Metadata) == nil {
			topics = subscription.Topics
		}
	}
	var assignment kmsg.ConsumerMemberAssignment
	if assignment.ReadFrom(m.Assignment) != nil {
		return topics, nil
	}
	for _, p := range assignment.Topics {
		named := protocol.GroupPartitions{Topic: p.Topic, Partitions: p.Partitions}
		if t := state.Topic(id.Topic(p.Topic)); t != nil {
			named.TopicID = t.ID
		}
		assigned = append(assigned, named)
	}
	return topics, assigned
}
