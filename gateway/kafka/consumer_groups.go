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

// Kafka's newer protocol for groups (group.protocol=consumer): members send heartbeats, and the coordinator divides partitions. Its clients wait
// for no news: one that is to get partitions is told to come again soon.

// The codes of Kafka's errors that only members of such groups meet.
const (
	codeFencedEpoch         int16 = 110
	codeInstanceInUse       int16 = 111
	codeUnsupportedAssignor int16 = 112
	codeStaleMember         int16 = 113
	codeInvalidPattern      int16 = 128
)

// epochLeaves is the epoch of a heartbeat by which a member leaves.
const epochLeaves = -1

// assignors are what Kafka's clients call the ways to divide partitions. They name none unless they are told to.
var assignors = []struct{ theirs, ours string }{{"", ""}, {"uniform", groups.AssignSticky}, {"range", groups.AssignRange}}

var consumerGroupHeartbeatAPI = api{
	key: 68, name: "ConsumerGroupHeartbeat", minVersion: 0, maxVersion: 1, flexible: 0,
	shape: []field{
		text, text, fixed(4), text, text, fixed(4), values(text), text.from(1), text, list(fixed(16), values(fixed(4))),
	},
	needs: access.Needs{Group: catalog.OperationRead, Topic: catalog.OperationDescribe},
	allowed: checking(func(_ *call, seen exchange.CatalogView, r *kmsg.ConsumerGroupHeartbeatRequest) bool {
		return allowedGroup(seen, r.Group) && checkSubscription(seen, r) == nil
	}),
	ordering: exclusive,
	serve:    by((*Session).consumerGroupHeartbeat),
}

// consumerGroupHeartbeat has a member enter a group, or tells it what it is to read.
func (s *Session) consumerGroupHeartbeat(c *call, r *kmsg.ConsumerGroupHeartbeatRequest) {
	answer, state := r.ResponseKind().(*kmsg.ConsumerGroupHeartbeatResponse), s.terms.Broker.Catalog()
	refuse := func(code int16, message string) {
		answer.ErrorCode, answer.ErrorMessage = code, &message
		c.reply(answer)
	}
	if err := cmp.Or(c.checkGroup(r.Group), checkSubscription(c.view(nil), r)); err != nil {
		refuse(c.groupCode(err), err.Error())
		return
	}
	if r.Version == 0 && r.MemberID == "" && r.MemberEpoch == 0 {
		r.MemberID = rand.Text() // from version 1 on, the client generates its id
	}
	if r.MemberEpoch == epochLeaves {
		ask(c, r.Group, &groups.Leave{Group: r.Group, Members: []groups.Leaving{{Member: r.MemberID}}}, func(a *groups.Left) {
			if a.Err == nil && len(a.Errors) > 0 {
				a.Err = a.Errors[0]
			}
			if a.Err != nil {
				refuse(c.heartbeatCode(a.Err), a.Err.Error())
				return
			}
			answer.MemberID, answer.MemberEpoch = &r.MemberID, epochLeaves
			c.reply(answer)
		})
		return
	}
	q, code, why := s.beat(c, r)
	if code != codeNone {
		refuse(code, why)
		return
	}
	ask(c, r.Group, q, func(a *groups.Beaten) {
		if a.Err != nil {
			refuse(c.heartbeatCode(a.Err), a.Err.Error())
			return
		}
		answer.MemberID, answer.MemberEpoch, answer.HeartbeatIntervalMillis = &r.MemberID, a.Epoch, a.Every
		if a.Epoch != r.MemberEpoch || r.Topics != nil && a.Epoch > 0 { // the client has not heard of it, or may have lost it
			answer.Assignment = &kmsg.ConsumerGroupHeartbeatResponseAssignment{}
			for _, t := range byTopic(a.Partitions) {
				answer.Assignment.Topics = append(answer.Assignment.Topics,
					kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic{TopicID: uuidOf(state.Cluster, t.id), Partitions: t.numbers})
			}
		}
		c.reply(answer)
	})
}

// beat returns what a heartbeat means, or a code and a sentence about what is wrong with it. What a client leaves out has not changed.
func (s *Session) beat(c *call, r *kmsg.ConsumerGroupHeartbeatRequest) (q *groups.Beat, code int16, why string) {
	seen := c.view(nil)
	q = &groups.Beat{
		Group: r.Group, Member: r.MemberID, Instance: orEmpty(r.InstanceID), Client: c.client, Host: s.terms.Client, Epoch: r.MemberEpoch,
		Rebalance: max(0, r.RebalanceTimeoutMillis),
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
	theirs := orEmpty(r.ServerAssignor)
	for _, a := range assignors {
		if a.theirs == theirs {
			q.Assignor = a.ours
			return q, codeNone, ""
		}
	}
	return nil, codeUnsupportedAssignor,
		fmt.Sprintf("unsupported assignor %q: must be %q or %q", theirs, "uniform", "range")
}

// heartbeatCode is groupCode for members of such groups: each of these codes has clients do something else.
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

// numbersOf are partitions of one topic.
type numbersOf struct {
	id      id.TopicID
	numbers []int32
}

// byTopic gathers ordered partitions.
func byTopic(partitions []id.Partition) (topics []numbersOf) {
	for _, p := range partitions {
		if len(topics) == 0 || topics[len(topics)-1].id != p.Topic {
			topics = append(topics, numbersOf{id: p.Topic})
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

// consumerGroupDescribe tells who is in groups of this kind. Of others it says that they are not there: clients then ask DescribeGroups.
func (s *Session) consumerGroupDescribe(c *call, r *kmsg.ConsumerGroupDescribeRequest) {
	answer, state := r.ResponseKind().(*kmsg.ConsumerGroupDescribeResponse), s.terms.Broker.Catalog()
	answer.Groups = make([]kmsg.ConsumerGroupDescribeResponseGroup, len(r.Groups))
	all := exchange.NewGather(len(r.Groups), func() { c.reply(answer) })
	for i, name := range r.Groups {
		told := &answer.Groups[i]
		told.Default()
		told.Group = name
		ask(c, name, &groups.Describe{Group: name}, func(a *groups.Described) {
			if a.Err == nil && a.Group.Kind != groups.Heartbeat {
				a.Err = fmt.Errorf("%q is a %s group, not one with group.protocol=consumer: %w",
					name, groupTypes[a.Group.Kind], groups.ErrUnknownGroup)
			}
			if a.Err == nil && !s.mayDescribeTopics(&a.Group, state) {
				told.ErrorCode = deniedCodes[catalog.ResourceTopic]
				told.ErrorMessage = new("not authorized to describe all topics that the group consumes")
			} else if told.ErrorCode = c.groupCode(a.Err); a.Err != nil {
				text := a.Err.Error()
				told.ErrorMessage = &text
			} else {
				if r.IncludeAuthorizedOperations {
					told.AuthorizedOperations = s.groupOperations(name)
				}
				c.describeConsumers(told, a, state)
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
				!s.terms.Identity.May(state.Security, catalog.OperationDescribe, catalog.ResourceTopic, string(topic.Name)) {
				return false
			}
		}
	}
	return true
}

// consumerStates are what Kafka calls the states of such a group.
var consumerStates = map[groups.State]string{groups.Empty: "Empty", groups.Assigning: "Reconciling", groups.Stable: "Stable"}

func (c *call) describeConsumers(told *kmsg.ConsumerGroupDescribeResponseGroup, a *groups.Described, state *catalog.State) {
	bytes := groupBytes
	for i := range a.Group.Members {
		m := &a.Group.Members[i]
		bytes += memberBytes + len(m.Pattern) + 4*(len(m.Owned)+len(m.Target))
		for _, t := range m.Topics {
			bytes += len(t)
		}
	}
	if !c.hold.Try(bytes) {
		told.ErrorCode = codeCoordinatorNotAvailable // it may be tried again soon
		return
	}
	told.State, told.Epoch, told.AssignmentEpoch, told.AssignorName = consumerStates[a.State], a.Group.Epoch, a.Group.Epoch, "uniform"
	if a.Group.Assignor() == groups.AssignRange {
		told.AssignorName = "range"
	}
	for i := range a.Group.Members {
		m := &a.Group.Members[i]
		one := kmsg.ConsumerGroupDescribeResponseGroupMember{
			MemberID: m.ID, InstanceID: orNull(m.Instance), MemberEpoch: m.Epoch, ClientID: m.Client, ClientHost: "/" + m.Host,
			SubscribedTopicRegex: &m.Pattern, Assignment: assigned(m.Owned, state), TargetAssignment: assigned(m.Target, state), MemberType: 1,
		}
		if m.UsesClassic() {
			one.MemberType = 0
		}
		for _, t := range m.Topics {
			one.SubscribedTopics = append(one.SubscribedTopics, string(t))
		}
		told.Members = append(told.Members, one)
	}
}

// assigned tells partitions with the names of their topics.
func assigned(partitions []id.Partition, state *catalog.State) (a kmsg.Assignment) {
	for _, t := range byTopic(partitions) {
		if topic := state.Topics.At(t.id); topic != nil {
			a.TopicPartitions = append(a.TopicPartitions, kmsg.AssignmentTopicPartition{
				TopicID: uuidOf(state.Cluster, t.id), Topic: string(topic.Name), Partitions: t.numbers,
			})
		}
	}
	return a
}
