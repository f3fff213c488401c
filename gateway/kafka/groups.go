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

// What Kafka calls the states of a group. One that is not there is "Dead".
var groupStates = map[groups.State]string{
	groups.Empty: "Empty", groups.Joining: "PreparingRebalance", groups.Assigning: "CompletingRebalance", groups.Stable: "Stable",
}

const unknownGroupState = "Dead"

// describeNotFoundVersion is the first version of DescribeGroups in which a missing group is an error.
const describeNotFoundVersion = 6

// consumerType is what Kafka calls members that divide topics among them.
const consumerType = "consumer"

// groupTypes are what Kafka calls the kinds of groups.
var groupTypes = map[groups.Kind]string{
	groups.Offsets: "classic", groups.Classic: "classic", groups.Heartbeat: "consumer", groups.Share: shareType,
}

// groupBytes and memberBytes bound what a group and a member take in an answer, but for what clients have put there.
const (
	groupBytes  = 512
	memberBytes = 512
)

var listGroupsAPI = api{
	key: 16, name: "ListGroups", minVersion: 0, maxVersion: 5, flexible: 3,
	shape:    []field{values(text).from(4), values(text).from(5)},
	needs:    access.Needs{Group: catalog.OperationDescribe, OrCluster: true},
	ordering: reading,
	serve:    by((*Session).listGroups),
}

// listGroups lists the groups that this broker coordinates; where one broker stands for all, those of all. Clients ask every broker that they
// are told of.
func (s *Session) listGroups(c *call, r *kmsg.ListGroupsRequest) {
	answer := r.ResponseKind().(*kmsg.ListGroupsResponse)
	c.see(func(exchange.CatalogView) bool { return false }, func(seen exchange.CatalogView) { // a queue may be new
		topic, count := seen.Topics.At(groups.TopicID), groups.Partitions
		if topic == nil { // nobody has needed it yet, unless this broker does not know
			answer.ErrorCode = c.listCode(seen.Doubt)
		} else {
			count = int32(len(topic.Partitions))
		}
		view, here := s.numbers.Look(s.terms.Broker), []int32(nil)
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
					c.list(answer, r, l, seen)
				}
				return answer
			})
		})
		for i, number := range here {
			if topic == nil {
				lists[i] = &groups.Listed{}
				all.Done()
				continue
			}
			s.terms.Broker.Coordinate(&groups.List{Number: number}, func(a groups.Answer) {
				lists[i] = a.(*groups.Listed)
				all.Done()
			})
		}
	})
}

// lists reports whether the groups or transactional ids of a partition are listed here. Where its leader is not known they are: better twice than not at all.
func (s *Session) lists(p id.Partition, view View) bool {
	leader, _ := s.terms.Broker.Leader(p)
	if leader != 0 && !view.listed(leader) {
		return view.proxy(p, nil) == view.number(view.Self)
	}
	return leader == 0 || view.number(leader) == view.number(view.Self)
}

// list adds the groups of one partition as far as they were asked for.
func (c *call) list(answer *kmsg.ListGroupsResponse, r *kmsg.ListGroupsRequest, l *groups.Listed, seen exchange.CatalogView) {
	if l.Err == nil && !c.hold.Try(groupBytes*len(l.Groups)) {
		l.Err = errNoRoom
	}
	if l.Err != nil {
		answer.ErrorCode = c.listCode(l.Err)
		return
	}
	for i := range l.Groups {
		g := &l.Groups[i]
		state, kind := groupStates[g.State], groupTypes[g.Kind]
		if g.Kind == groups.Heartbeat {
			state = consumerStates[g.State]
		}
		if seen.ListsGroup(g.Name) && wants(r.StatesFilter, state) && wants(r.TypesFilter, kind) {
			answer.Groups = append(answer.Groups,
				kmsg.ListGroupsResponseGroup{Group: g.Name, ProtocolType: typeOf(g.Kind, g.Type), GroupState: state, GroupType: kind})
		}
	}
}

// listCode is groupCode for lists, which Java's client tries again at one code only.
func (c *call) listCode(err error) int16 {
	if err == nil {
		return codeNone
	}
	c.groupCode(err)
	return codeCoordinatorNotAvailable
}

// wants tells whether a filter lets a word through. An empty one lets all.
func wants(filter []string, word string) bool {
	return len(filter) == 0 || slices.ContainsFunc(filter, func(wanted string) bool { return strings.EqualFold(wanted, word) })
}

// typeOf is what Kafka's clients are told that the members of a group are.
func typeOf(k groups.Kind, classic string) string {
	switch k {
	case groups.Heartbeat:
		return consumerType
	case groups.Share:
		return shareType
	}
	return classic
}

var describeGroupsAPI = api{
	key: 15, name: "DescribeGroups", minVersion: 0, maxVersion: 6, flexible: 5,
	shape: []field{values(text), fixed(1).from(3)},
	needs: access.Needs{Group: catalog.OperationDescribe},
	allowed: checking(func(_ *call, seen exchange.CatalogView, r *kmsg.DescribeGroupsRequest) bool {
		return allowedGroups(seen, r.Groups)
	}),
	ordering: reading,
	serve:    by((*Session).describeGroups),
}

// describeGroups tells who is in groups, and what each member has.
func (s *Session) describeGroups(c *call, r *kmsg.DescribeGroupsRequest) {
	answer, state := r.ResponseKind().(*kmsg.DescribeGroupsResponse), s.terms.Broker.Catalog()
	answer.Groups = make([]kmsg.DescribeGroupsResponseGroup, len(r.Groups))
	all := exchange.NewGather(len(r.Groups), func() { c.reply(answer) })
	for i, name := range r.Groups {
		told := &answer.Groups[i]
		told.Default()
		told.Group = name
		if r.IncludeAuthorizedOperations {
			told.AuthorizedOperations = s.groupOperations(name)
		}
		ask(c, name, &groups.Describe{Group: name}, func(a *groups.Described) {
			c.describeGroup(told, a, state)
			all.Done()
		})
	}
}

func (c *call) describeGroup(told *kmsg.DescribeGroupsResponseGroup, a *groups.Described, state *catalog.State) {
	if a.Group.Kind == groups.Share {
		a.Err = fmt.Errorf("%q is a share group, not a consumer group: %w", a.Group.Name, groups.ErrUnknownGroup)
	}
	code, g, protocol := c.groupCode(a.Err), &a.Group, ""
	if code == codeUnknownGroup || code == codeInvalidGroup {
		told.State, code = unknownGroupState, codeUnknownGroup
		if c.version < describeNotFoundVersion {
			return
		}
	}
	if code != codeNone {
		told.ErrorCode, told.ErrorMessage, told.AuthorizedOperations = code, new(a.Err.Error()), math.MinInt32
		return
	}
	if a.State == groups.Stable { // before, members may go by another one
		protocol = g.Protocol
	}
	bytes := groupBytes
	for i := range g.Members {
		bytes += memberBytes + len(metadataOf(&g.Members[i], protocol)) + len(g.Members[i].Assignment)
	}
	if !c.hold.Try(bytes) {
		told.ErrorCode = codeCoordinatorNotAvailable // it may be tried again soon
		return
	}
	told.State, told.ProtocolType, told.Protocol = groupStates[a.State], typeOf(g.Kind, g.Type), protocol
	for i := range g.Members {
		m := &g.Members[i]
		one := kmsg.DescribeGroupsResponseGroupMember{MemberID: m.ID, InstanceID: orNull(m.Instance), ClientID: m.Client, ClientHost: "/" + m.Host}
		if g.Kind == groups.Heartbeat {
			one.ProtocolMetadata, one.MemberAssignment = subscription(m), assignment(m, state)
		} else {
			one.ProtocolMetadata, one.MemberAssignment = metadataOf(m, protocol), m.Assignment
		}
		told.Members = append(told.Members, one)
	}
}

// metadataOf is what a member of a classic group tells whoever divides partitions by a protocol.
func metadataOf(m *groups.Member, protocol string) []byte {
	i := slices.IndexFunc(m.Protocols, func(p groups.Protocol) bool { return p.Name == protocol })
	if i < 0 {
		return nil
	}
	return m.Protocols[i].Metadata
}

// subscription and assignment tell of a member of a heartbeat group as Kafka's consumers tell one another.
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
		told := &a.Topics[len(a.Topics)-1]
		told.Partitions = append(told.Partitions, p.Number)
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

// deleteGroups ends groups without members, and forgets how far they had come.
func (s *Session) deleteGroups(c *call, r *kmsg.DeleteGroupsRequest) {
	answer := r.ResponseKind().(*kmsg.DeleteGroupsResponse)
	answer.Groups = make([]kmsg.DeleteGroupsResponseGroup, len(r.Groups))
	c.see(func(exchange.CatalogView) bool { return false }, func(seen exchange.CatalogView) { // a queue may be new
		all := exchange.NewGather(len(r.Groups), func() { c.reply(answer) })
		for i, name := range r.Groups {
			answer.Groups[i].Group = name
			s.deleteGroup(c, seen, name, func(err error) {
				result := &answer.Groups[i]
				result.ErrorCode, result.ErrorMessage = c.shareGroupRefusal(err)
				if errors.Is(err, groups.ErrInvalidGroup) {
					result.ErrorCode = codeUnknownGroup
				}
				all.Done()
			})
		}
	})
}
