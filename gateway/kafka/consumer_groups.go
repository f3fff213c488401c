package kafka

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

// This file implements Kafka's newer group protocol (group.protocol=consumer): members send
// heartbeats, and the coordinator assigns partitions. Heartbeats are not long polls, so a member
// that is about to get partitions is given a short heartbeat interval.

// Kafka's error codes for this protocol.
const (
	codeFencedEpoch         int16 = 110
	codeInstanceInUse       int16 = 111
	codeUnsupportedAssignor int16 = 112
	codeStaleMember         int16 = 113
	codeInvalidPattern      int16 = 128
)

// epochLeaves is the epoch of a heartbeat by which a member leaves.
const epochLeaves = -1

// assignors maps Kafka's assignor names to those of package groups. By default clients name none.
var assignors = []struct{ requested, name string }{{"", ""}, {"uniform", groups.AssignSticky}, {"range", groups.AssignRange}}

var consumerGroupHeartbeatAPI = api{
	key: 68, name: "ConsumerGroupHeartbeat", minVersion: 0, maxVersion: 1, flexible: 0,
	shape: []field{
		text, text, fixed(4), text, text, fixed(4), values(text), text.From(1), text, list(fixed(16), values(fixed(4))),
	},
	needs: access.Needs{Group: catalog.OperationRead, Topic: catalog.OperationDescribe},
	allowed: checking(func(_ *call, seen exchange.CatalogView, r *kmsg.ConsumerGroupHeartbeatRequest) bool {
		return allowedGroup(seen, r.Group) && checkSubscription(seen, r) == nil
	}),
	ordering: exclusive,
	serve:    by((*Session).consumerGroupHeartbeat),
}

// consumerGroupHeartbeat joins, stays in or leaves a group, and returns the member's assignment.
func (s *Session) consumerGroupHeartbeat(c *call, r *kmsg.ConsumerGroupHeartbeatRequest) {
	resp := r.ResponseKind().(*kmsg.ConsumerGroupHeartbeatResponse)
	reject := func(code int16, message string) {
		resp.ErrorCode, resp.ErrorMessage = code, errorMessage(message)
		c.reply(resp)
	}
	if err := cmp.Or(c.checkGroup(r.Group), checkSubscription(c.view(nil), r)); err != nil {
		reject(c.groupCode(err), err.Error())
		return
	}
	if r.Version == 0 && r.MemberID == "" && r.MemberEpoch == 0 {
		r.MemberID = rand.Text() // from version 1 on, the client generates its id
	}
	if r.MemberEpoch == epochLeaves {
		coordinate(c, r.Group, &groups.Leave{Group: r.Group, Members: []groups.Leaving{{Member: r.MemberID}}}, func(a *groups.Left) {
			if a.Err == nil && len(a.Errors) > 0 {
				a.Err = a.Errors[0]
			}
			if a.Err != nil {
				reject(c.heartbeatCode(a.Err), a.Err.Error())
				return
			}
			resp.MemberID, resp.MemberEpoch = &r.MemberID, epochLeaves
			c.reply(resp)
		})
		return
	}
	q, code, message := s.beat(c, r)
	if code != codeNone {
		reject(code, message)
		return
	}
	coordinate(c, r.Group, q, func(a *groups.Beaten) {
		if a.Err != nil {
			reject(c.heartbeatCode(a.Err), a.Err.Error())
			return
		}
		resp.MemberID, resp.MemberEpoch, resp.HeartbeatIntervalMillis = &r.MemberID, a.Epoch, a.Every
		if a.Epoch == r.MemberEpoch && (r.Topics == nil || a.Epoch <= 0) {
			c.reply(resp)
			return
		}
		c.withAssigned(a.Partitions, func(seen exchange.CatalogView) { // it is new, or the client may have lost it
			resp.Assignment = &kmsg.ConsumerGroupHeartbeatResponseAssignment{}
			for _, t := range byTopic(a.Partitions) {
				resp.Assignment.Topics = append(resp.Assignment.Topics, kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic{
					TopicID: assignedUUID(seen.State, t.id), Partitions: t.numbers,
				})
			}
			c.reply(resp)
		})
	})
}

// beat translates a heartbeat, or returns an error code and message. Fields that the client omits
// are unchanged.
func (s *Session) beat(c *call, r *kmsg.ConsumerGroupHeartbeatRequest) (q *groups.Beat, code int16, message string) {
	seen := c.view(nil)
	q = &groups.Beat{
		Group: r.Group, Member: r.MemberID, Instance: orEmpty(r.InstanceID), Client: c.client, Host: s.cfg.Client, Epoch: r.MemberEpoch,
		Rebalance: max(0, r.RebalanceTimeoutMillis), Rack: orEmpty(r.RackID),
	}
	for _, same := range []struct {
		absent bool
		field  groups.Same
	}{
		{r.SubscribedTopicNames == nil, groups.SameTopics}, {r.SubscribedTopicRegex == nil, groups.SamePattern},
		{r.ServerAssignor == nil, groups.SameAssignor}, {r.RebalanceTimeoutMillis < 0, groups.SameRebalance}, {r.Topics == nil, groups.SameOwned},
	} {
		if same.absent {
			q.Same |= same.field
		}
	}
	if pattern := orEmpty(r.SubscribedTopicRegex); pattern != "" {
		bytes := groups.PatternMemory(pattern)
		if !c.hold.Try(bytes) {
			return nil, codeCoordinatorNotAvailable, "the broker has no memory available to compile the pattern"
		}
		defer c.hold.GiveBack(bytes)
		if err := groups.CheckPattern(pattern); err != nil {
			return nil, codeInvalidPattern, err.Error()
		}
	}
	if !s.subscribe(q, r, seen) {
		return nil, codeCoordinatorNotAvailable, "the broker has not received the member's subscription on this " +
			"connection: send a heartbeat with all fields set"
	}
	for _, t := range r.Topics {
		if topic, ours := topicOf(seen.Cluster, t.TopicID); ours {
			for _, number := range t.Partitions {
				q.Owned = append(q.Owned, id.Partition{Topic: topic, Number: number})
			}
		}
	}
	slices.SortFunc(q.Owned, id.Partition.Compare)
	requested := orEmpty(r.ServerAssignor)
	for _, a := range assignors {
		if a.requested == requested {
			q.Assignor = a.name
			return q, codeNone, ""
		}
	}
	return nil, codeUnsupportedAssignor,
		fmt.Sprintf("unsupported assignor %q: must be %q or %q", requested, "uniform", "range")
}

// heartbeatCode is groupCode for this protocol, whose clients react differently to each of these
// codes.
func (c *call) heartbeatCode(err error) int16 {
	switch {
	case errors.Is(err, groups.ErrFencedMember):
		return codeFencedEpoch
	case errors.Is(err, groups.ErrInstanceInUse):
		return codeInstanceInUse
	case errors.Is(err, groups.ErrInvalidGroup):
		return codeInvalidRequest
	case errors.Is(err, groups.ErrOtherProtocol): // there is no consumer group of that name
		return codeUnknownGroup
	}
	return c.groupCode(err)
}

// topicNumbers holds partition numbers of one topic.
type topicNumbers struct {
	id      id.TopicID
	numbers []int32
}

// byTopic groups sorted partitions by topic.
func byTopic(partitions []id.Partition) (topics []topicNumbers) {
	for _, p := range partitions {
		if len(topics) == 0 || topics[len(topics)-1].id != p.Topic {
			topics = append(topics, topicNumbers{id: p.Topic})
		}
		last := &topics[len(topics)-1]
		last.numbers = append(last.numbers, p.Number)
	}
	return topics
}

var consumerGroupDescribeAPI = api{
	key: 69, name: "ConsumerGroupDescribe", minVersion: 0, maxVersion: 1, flexible: 0,
	shape: []field{values(text), fixed(1)},
	needs: access.Needs{Group: catalog.OperationDescribe},
	allowed: checking(func(_ *call, seen exchange.CatalogView, r *kmsg.ConsumerGroupDescribeRequest) bool {
		return allowedGroups(seen, r.Groups)
	}),
	ordering: reading,
	serve:    by((*Session).consumerGroupDescribe),
}

// consumerGroupDescribe describes groups of this protocol. It reports other groups as not found,
// and clients then fall back to DescribeGroups.
func (s *Session) consumerGroupDescribe(c *call, r *kmsg.ConsumerGroupDescribeRequest) {
	resp, state := r.ResponseKind().(*kmsg.ConsumerGroupDescribeResponse), s.cfg.Broker.Catalog()
	resp.Groups = make([]kmsg.ConsumerGroupDescribeResponseGroup, len(r.Groups))
	all := exchange.NewGather(len(r.Groups), func() { c.reply(resp) })
	for i, name := range r.Groups {
		result := &resp.Groups[i]
		result.Default()
		result.Group = name
		coordinate(c, name, &groups.Describe{Group: name}, func(a *groups.Described) {
			if a.Err == nil && a.Group.Kind != groups.Heartbeat {
				a.Err = fmt.Errorf("%q is a %s group, not one with group.protocol=consumer: %w",
					name, groupTypes[a.Group.Kind], groups.ErrUnknownGroup)
			}
			if a.Err == nil && !s.mayDescribeTopics(&a.Group, state) {
				result.ErrorCode = deniedCodes[catalog.ResourceTopic]
				result.ErrorMessage = new("not authorized to describe all topics that the group consumes")
			} else if result.ErrorCode = c.groupCode(a.Err); a.Err != nil {
				text := a.Err.Error()
				result.ErrorMessage = errorMessage(text)
			} else {
				if r.IncludeAuthorizedOperations {
					result.AuthorizedOperations = s.groupOperations(name)
				}
				c.describeConsumers(result, a, state)
			}
			all.Done()
		})
	}
}

// mayDescribeTopics reports whether the client may describe every topic assigned in a group.
func (s *Session) mayDescribeTopics(g *groups.Group, state *catalog.State) bool {
	for i := range g.Members {
		for _, t := range byTopic(slices.Concat(g.Members[i].Owned, g.Members[i].Target)) {
			topic := state.Topics.At(t.id)
			if topic != nil &&
				!s.cfg.Identity.May(state.Security, catalog.OperationDescribe, catalog.ResourceTopic, string(topic.Name)) {
				return false
			}
		}
	}
	return true
}

// consumerStates holds Kafka's names for the states of such a group.
var consumerStates = map[groups.State]string{groups.Empty: "Empty", groups.Assigning: "Reconciling", groups.Stable: "Stable"}

func (c *call) describeConsumers(result *kmsg.ConsumerGroupDescribeResponseGroup, a *groups.Described, state *catalog.State) {
	bytes := groupBytes
	for i := range a.Group.Members {
		m := &a.Group.Members[i]
		bytes += memberBytes + len(m.Pattern) + len(m.Rack) + 4*(len(m.Owned)+len(m.Target))
		for _, t := range m.Topics {
			bytes += len(t)
		}
	}
	if !c.hold.Try(bytes) {
		result.ErrorCode = codeCoordinatorNotAvailable // retriable
		return
	}
	result.State, result.Epoch, result.AssignmentEpoch, result.AssignorName = consumerStates[a.State], a.Group.Epoch, a.Group.Epoch, "uniform"
	if a.Group.Assignor() == groups.AssignRange {
		result.AssignorName = "range"
	}
	for i := range a.Group.Members {
		m := &a.Group.Members[i]
		one := kmsg.ConsumerGroupDescribeResponseGroupMember{
			MemberID: m.ID, InstanceID: orNull(m.Instance), MemberEpoch: describedEpoch(m), ClientID: m.Client, ClientHost: "/" + m.Host,
			SubscribedTopicRegex: &m.Pattern, Assignment: assigned(m.Owned, state), TargetAssignment: assigned(m.Target, state), MemberType: 1,
			RackID: orNull(m.Rack),
		}
		if m.UsesClassic() {
			one.MemberType = 0
		}
		for _, t := range m.Topics {
			one.SubscribedTopics = append(one.SubscribedTopics, string(t))
		}
		result.Members = append(result.Members, one)
	}
}

// describedEpoch returns a member's epoch as Kafka describes it.
func describedEpoch(m *groups.Member) int32 {
	if m.Away {
		return groups.EpochAway
	}
	return m.Epoch
}

// assigned converts partitions to an assignment with topic names.
func assigned(partitions []id.Partition, state *catalog.State) (a kmsg.Assignment) {
	for _, t := range byTopic(partitions) {
		if topic := state.Topics.At(t.id); topic != nil {
			a.TopicPartitions = append(a.TopicPartitions, kmsg.AssignmentTopicPartition{
				TopicID: topicUUID(state.Cluster, topic), Topic: string(topic.Name), Partitions: t.numbers,
			})
		}
	}
	return a
}
