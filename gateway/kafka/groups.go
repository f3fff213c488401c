package kafka

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// groupStates holds Kafka's names for the states of a group. A missing group is "Dead".
var groupStates = map[groups.State]string{
	groups.Empty: "Empty", groups.Joining: "PreparingRebalance", groups.Assigning: "CompletingRebalance", groups.Stable: "Stable",
}

const unknownGroupState = "Dead"

// describeNotFoundVersion is the first version of DescribeGroups in which a missing group is an error.
const describeNotFoundVersion = 6

// consumerType is the protocol type of consumer groups.
const consumerType = "consumer"

// groupTypes holds Kafka's names for the kinds of groups.
var groupTypes = map[groups.Kind]string{
	groups.Offsets: "classic", groups.Classic: "classic", groups.Heartbeat: "consumer", groups.Share: shareType,
	groups.Streams: streamsType,
}

// Upper bounds on the size of a group and of a member in a response, without client-supplied data.
const (
	groupBytes  = 512
	memberBytes = 512
)

var listGroupsAPI = api{
	key: 16, name: "ListGroups", minVersion: 0, maxVersion: 5, flexible: 3,
	shape:    []field{values(text).From(4), values(text).From(5)},
	needs:    access.Needs{Group: catalog.OperationDescribe, OrCluster: true},
	ordering: reading,
	serve:    by((*Session).listGroups),
}

// listGroups lists the groups that this broker coordinates, or all groups if it presents the
// cluster as a single broker. Clients query every broker in their metadata.
func (s *Session) listGroups(c *call, r *kmsg.ListGroupsRequest) {
	resp := r.ResponseKind().(*kmsg.ListGroupsResponse)
	c.withCatalog(func(exchange.CatalogView) bool { return false }, func(seen exchange.CatalogView) { // a queue may be new
		topic, count := seen.Topics.At(groups.TopicID), groups.Partitions
		if topic == nil { // it has not been created yet, unless the catalog is stale
			resp.ErrorCode = c.listCode(seen.Doubt)
		} else {
			count = int32(len(topic.Partitions))
		}
		view, here := s.numbers.Look(s.cfg.Broker), []int32(nil)
		for number := range count {
			if s.lists(id.Partition{Topic: groups.TopicID, Number: number}, view) {
				here = append(here, number)
			}
		}
		lists := make([]*groups.Listed, len(here))
		all := exchange.NewGather(len(here), func() {
			c.replyWith(func() kmsg.Response {
				for i, l := range lists {
					l.Groups = withQueues(l.Groups, here[i], seen.State)
					c.list(resp, r, l, seen)
				}
				return resp
			})
		})
		for i, number := range here {
			if topic == nil {
				lists[i] = &groups.Listed{}
				all.Done()
				continue
			}
			s.cfg.Broker.Coordinate(&groups.List{Number: number}, func(a groups.Answer) {
				lists[i] = a.(*groups.Listed)
				all.Done()
			})
		}
	})
}

// lists reports whether this broker lists the groups or transactional ids of a partition. It does
// if the leader is unknown, because a duplicate is better than an omission.
func (s *Session) lists(p id.Partition, view View) bool {
	leader, _ := s.cfg.Broker.Leader(p)
	if leader != 0 && !view.listed(leader) {
		return view.proxy(p, nil) == view.number(view.Self)
	}
	return leader == 0 || view.number(leader) == view.number(view.Self)
}

// list adds those groups of one partition that match the request's filters.
func (c *call) list(resp *kmsg.ListGroupsResponse, r *kmsg.ListGroupsRequest, l *groups.Listed, seen exchange.CatalogView) {
	if l.Err == nil && !c.hold.Try(groupBytes*len(l.Groups)) {
		l.Err = errNoMemory
	}
	if l.Err != nil {
		resp.ErrorCode = c.listCode(l.Err)
		return
	}
	for i := range l.Groups {
		g := &l.Groups[i]
		state, kind := groupStates[g.State], groupTypes[g.Kind]
		switch g.Kind {
		case groups.Heartbeat:
			state = consumerStates[g.State]
		case groups.Streams:
			state = streamsStates[g.State]
		}
		if seen.ListsGroup(g.Name) && matchesFilter(r.StatesFilter, state) && matchesFilter(r.TypesFilter, kind) {
			resp.Groups = append(resp.Groups,
				kmsg.ListGroupsResponseGroup{Group: g.Name, ProtocolType: typeOf(g.Kind, g.Type), GroupState: state, GroupType: kind})
		}
	}
}

// listCode is groupCode for listings, which the Java client retries for only one code.
func (c *call) listCode(err error) int16 {
	if err == nil {
		return codeNone
	}
	c.groupCode(err)
	return codeCoordinatorNotAvailable
}

// matchesFilter reports whether a filter contains a word, ignoring case. An empty filter matches
// everything.
func matchesFilter(filter []string, word string) bool {
	return len(filter) == 0 || slices.ContainsFunc(filter, func(wanted string) bool { return strings.EqualFold(wanted, word) })
}

// typeOf returns a group's protocol type.
func typeOf(k groups.Kind, classic string) string {
	switch k {
	case groups.Heartbeat:
		return consumerType
	case groups.Share:
		return shareType
	case groups.Streams:
		return streamsType
	}
	return classic
}

var describeGroupsAPI = api{
	key: 15, name: "DescribeGroups", minVersion: 0, maxVersion: 6, flexible: 5,
	shape: []field{values(text), fixed(1).From(3)},
	needs: access.Needs{Group: catalog.OperationDescribe},
	allowed: checking(func(_ *call, seen exchange.CatalogView, r *kmsg.DescribeGroupsRequest) bool {
		return allowedGroups(seen, r.Groups)
	}),
	ordering: reading,
	serve:    by((*Session).describeGroups),
}

// describeGroups returns the members of groups and their assignments.
func (s *Session) describeGroups(c *call, r *kmsg.DescribeGroupsRequest) {
	resp, state := r.ResponseKind().(*kmsg.DescribeGroupsResponse), s.cfg.Broker.Catalog()
	resp.Groups = make([]kmsg.DescribeGroupsResponseGroup, len(r.Groups))
	all := exchange.NewGather(len(r.Groups), func() { c.reply(resp) })
	for i, name := range r.Groups {
		result := &resp.Groups[i]
		result.Default()
		result.Group = name
		if r.IncludeAuthorizedOperations {
			result.AuthorizedOperations = s.groupOperations(name)
		}
		coordinate(c, name, &groups.Describe{Group: name}, func(a *groups.Described) {
			c.describeGroup(result, a, state)
			all.Done()
		})
	}
}

func (c *call) describeGroup(result *kmsg.DescribeGroupsResponseGroup, a *groups.Described, state *catalog.State) {
	if kind := a.Group.Kind; kind == groups.Share || kind == groups.Streams {
		a.Err = fmt.Errorf("%q is a %s group, not a consumer group: %w", a.Group.Name, kind, groups.ErrUnknownGroup)
	}
	code, g, protocol := c.groupCode(a.Err), &a.Group, ""
	if code == codeUnknownGroup || code == codeInvalidGroup {
		result.State, code = unknownGroupState, codeUnknownGroup
		if c.version < describeNotFoundVersion {
			return
		}
	}
	if code != codeNone {
		result.ErrorCode, result.ErrorMessage, result.AuthorizedOperations = code, errorMessage(a.Err.Error()), math.MinInt32
		return
	}
	if a.State == groups.Stable { // during a rebalance the protocol may still change
		protocol = g.Protocol
	}
	bytes := groupBytes
	for i := range g.Members {
		bytes += memberBytes + len(metadataOf(&g.Members[i], protocol)) + len(g.Members[i].Assignment)
	}
	if !c.hold.Try(bytes) {
		result.ErrorCode = codeCoordinatorNotAvailable // retriable
		return
	}
	result.State, result.ProtocolType, result.Protocol = groupStates[a.State], typeOf(g.Kind, g.Type), protocol
	for i := range g.Members {
		m := &g.Members[i]
		one := kmsg.DescribeGroupsResponseGroupMember{MemberID: m.ID, InstanceID: orNull(m.Instance), ClientID: m.Client, ClientHost: "/" + m.Host}
		if g.Kind == groups.Heartbeat {
			one.ProtocolMetadata, one.MemberAssignment = subscription(m), assignment(m, state)
		} else {
			one.ProtocolMetadata, one.MemberAssignment = metadataOf(m, protocol), m.Assignment
		}
		result.Members = append(result.Members, one)
	}
}

// metadataOf returns the metadata that a member of a classic group has sent for a protocol.
func metadataOf(m *groups.Member, protocol string) []byte {
	i := slices.IndexFunc(m.Protocols, func(p groups.Protocol) bool { return p.Name == protocol })
	if i < 0 {
		return nil
	}
	return m.Protocols[i].Metadata
}

// subscription and assignment encode a member of a heartbeat group in the classic consumer
// protocol's formats.
func subscription(m *groups.Member) []byte {
	s := kmsg.ConsumerMemberMetadata{}
	for _, t := range m.Topics {
		s.Topics = append(s.Topics, string(t))
	}
	return s.AppendTo(nil)
}

func assignment(m *groups.Member, state *catalog.State) []byte {
	a := kmsg.ConsumerMemberAssignment{}
	var last id.TopicID
	for _, p := range m.Owned { // ordered
		topic := state.Topics.At(p.Topic)
		if topic == nil {
			continue
		}
		if len(a.Topics) == 0 || p.Topic != last {
			a.Topics = append(a.Topics, kmsg.ConsumerMemberAssignmentTopic{Topic: string(topic.Name)})
		}
		last = p.Topic
		entry := &a.Topics[len(a.Topics)-1]
		entry.Partitions = append(entry.Partitions, p.Number)
	}
	return a.AppendTo(nil)
}

var deleteGroupsAPI = api{
	key: 42, name: "DeleteGroups", minVersion: 0, maxVersion: 3, flexible: 2,
	shape: []field{values(text)},
	needs: access.Needs{Group: catalog.OperationDelete},
	allowed: checking(func(_ *call, seen exchange.CatalogView, r *kmsg.DeleteGroupsRequest) bool {
		return allowedGroups(seen, r.Groups)
	}),
	ordering: exclusive,
	serve:    by((*Session).deleteGroups),
}

// deleteGroups deletes empty groups and their committed offsets.
func (s *Session) deleteGroups(c *call, r *kmsg.DeleteGroupsRequest) {
	resp := r.ResponseKind().(*kmsg.DeleteGroupsResponse)
	resp.Groups = make([]kmsg.DeleteGroupsResponseGroup, len(r.Groups))
	c.withCatalog(func(exchange.CatalogView) bool { return false }, func(seen exchange.CatalogView) { // a queue may be new
		all := exchange.NewGather(len(r.Groups), func() { c.reply(resp) })
		for i, name := range r.Groups {
			resp.Groups[i].Group = name
			s.deleteGroup(c, seen, name, func(err error) {
				result := &resp.Groups[i]
				result.ErrorCode, result.ErrorMessage = c.shareGroupError(err)
				if errors.Is(err, groups.ErrInvalidGroup) {
					result.ErrorCode = codeUnknownGroup
				}
				all.Done()
			})
		}
	})
}
