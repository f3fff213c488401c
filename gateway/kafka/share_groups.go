package kafka

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// A share group is a queue. Its Kafka members are in the group coordinator, and its topics are in the
// catalog. Either may exist without the other: a queue of native workers has no members, and a
// group whose topics are missing has no entry in the catalog.

// shareType is both the type and the protocol type of share groups.
const shareType = "share"

// shareAssignor is the name of Kafka's only assignor for share groups.
const shareAssignor = "simple"

var shareGroupHeartbeatAPI = api{
	key: 76, name: "ShareGroupHeartbeat", minVersion: 1, maxVersion: 1, flexible: 0,
	shape: []field{text, text, fixed(4), text, values(text)},
	needs: access.Needs{Group: catalog.OperationRead, Topic: catalog.OperationDescribe},
	allowed: checking(func(_ *call, seen exchange.CatalogView, r *kmsg.ShareGroupHeartbeatRequest) bool {
		return allowedGroup(seen, r.GroupID) &&
			allowedAll(r.SubscribedTopicNames, func(name *string) bool {
				t := seen.Topic(id.Topic(*name))
				return seen.CheckTopic(*name) == nil && (t == nil || seen.CheckWorkerOpen(r.GroupID, t.ID) == nil)
			})
	}),
	ordering: exclusive,
	serve:    by((*Session).shareGroupHeartbeat),
}

// shareGroupHeartbeat lets a member join or leave a share group, and returns its partitions.
func (s *Session) shareGroupHeartbeat(c *call, r *kmsg.ShareGroupHeartbeatRequest) {
	resp := r.ResponseKind().(*kmsg.ShareGroupHeartbeatResponse)
	reject := func(err error) {
		resp.ErrorCode, resp.ErrorMessage = c.shareGroupError(err)
		c.reply(resp)
	}
	q, err := c.shareBeat(r)
	if err != nil {
		reject(err)
		return
	}
	coordinate(c, q.Group, q, func(a *groups.Beaten) {
		if a.Err != nil {
			reject(a.Err)
			return
		}
		resp.MemberID, resp.MemberEpoch, resp.HeartbeatIntervalMillis = &r.MemberID, a.Epoch, a.Every
		if !q.NeedsAssignment(a.Epoch) {
			c.reply(resp)
			return
		}
		c.withAssigned(a.Partitions, func(seen exchange.CatalogView) {
			var topics []id.TopicID
			resp.Assignment = &kmsg.ShareGroupHeartbeatResponseAssignment{}
			for _, t := range byTopic(a.Partitions) {
				topics = append(topics, t.id)
				resp.Assignment.TopicPartitions = append(resp.Assignment.TopicPartitions,
					kmsg.ShareGroupHeartbeatResponseAssignmentTopicPartition{
						TopicID: assignedUUID(seen.State, t.id), Partitions: t.numbers,
					})
			}
			s.openAssigned(q.Group, topics, func() { c.reply(resp) })
		})
	})
}

// shareBeat validates a heartbeat, and returns the request for the coordinator.
func (c *call) shareBeat(r *kmsg.ShareGroupHeartbeatRequest) (*groups.ShareBeat, error) {
	seen := c.view(c.staleErr)
	if err := c.checkGroup(r.GroupID); err != nil {
		return nil, err
	}
	if r.RackID != nil && *r.RackID == "" {
		return nil, fmt.Errorf("the rack must not be empty: %w", groups.ErrInvalidRequest)
	}
	q := &groups.ShareBeat{
		Group: r.GroupID, Member: r.MemberID, Client: c.client, Host: c.session.cfg.Client, Rack: orEmpty(r.RackID),
		Epoch: r.MemberEpoch, SameTopics: r.SubscribedTopicNames == nil,
	}
	open := catalog.OpenQueue{Name: r.GroupID}
	for _, name := range r.SubscribedTopicNames {
		if err := seen.CheckTopic(name); err != nil {
			return nil, err
		}
		q.Topics = append(q.Topics, id.Topic(name))
		if t := seen.Topic(id.Topic(name)); t != nil && t.ID >= catalog.FirstUserTopic && !t.Restore.Mirroring() {
			open.Topics = append(open.Topics, t.ID)
		}
	}
	slices.Sort(q.Topics)
	// Kafka accepts names that no topic can have.
	q.Topics = slices.DeleteFunc(slices.Compact(q.Topics), func(t id.Topic) bool { return t == "" || len(t) > catalog.MaxNameBytes })
	if q.Epoch < 0 || len(open.Topics) == 0 {
		return q, nil
	}
	// A limit, the queue's own dead-letter topic, or one that a schedule rules out.
	if err := cmp.Or(open.Check(seen.State), seen.CheckWorkerOpen(open.Name, open.Topics...)); err != nil {
		return q, cmp.Or(seen.Doubt, err) // the refusal is fatal, and a stale catalog may lack the queue's settings
	}
	return q, nil
}

// openAssigned adds a member's topics to its queue, as far as the client may read them. A failure
// is left to the member's first fetch, which tries again and can report it.
func (s *Session) openAssigned(group string, topics []id.TopicID, then func()) {
	state := s.cfg.Broker.Catalog()
	topics = slices.DeleteFunc(topics, func(topic id.TopicID) bool {
		t := state.Topics.At(topic)
		return t == nil || t.Restore.Phase == catalog.RestoreLoading ||
			!s.cfg.Identity.May(state.Security, catalog.OperationRead, catalog.ResourceTopic, string(t.Name))
	})
	if len(topics) == 0 {
		then()
		return
	}
	s.queues.OpenForWorker(group, topics, func(error) { then() })
}

// shareGroupCode is groupCode for requests about share groups.
func (c *call) shareGroupCode(err error) int16 {
	switch {
	case errors.Is(err, queues.ErrUnknown):
		return codeUnknownGroup
	case errors.Is(err, queues.ErrInUse):
		return codeGroupInUse
	case errors.Is(err, queues.ErrLimit):
		return codeGroupFull
	case errors.Is(err, queues.ErrInvalid), errors.Is(err, catalog.ErrInvalidSetting):
		return codeInvalidRequest
	}
	return c.heartbeatCode(err)
}

// shareGroupError returns the code and the message of an error, which may be nil.
func (c *call) shareGroupError(err error) (int16, *string) {
	if err == nil {
		return codeNone, nil
	}
	return c.shareGroupCode(err), errorMessage(err.Error())
}

// describeShare describes a share group, if the client may. A queue that exists only in the catalog
// is an empty group. The error is groups.ErrUnknownGroup if the name is free, and
// groups.ErrOtherProtocol if a consumer group has it.
func (c *call) describeShare(seen exchange.CatalogView, name string, done func(*groups.Described)) {
	coordinate(c, name, &groups.Describe{Group: name}, func(a *groups.Described) {
		q := seen.Queue(name)
		switch unknown := errors.Is(a.Err, groups.ErrUnknownGroup); {
		case a.Err == nil && a.Group.Kind != groups.Share:
			a.Err = fmt.Errorf("%q is a consumer group, not a share group: %w", name, groups.ErrOtherProtocol)
		case unknown && q != nil && !q.Internal():
			a = &groups.Described{Group: groups.Group{Name: name, Kind: groups.Share}}
		case unknown && seen.Doubt != nil:
			a.Err = seen.Doubt
		}
		done(a)
	})
}

var shareGroupDescribeAPI = api{
	key: 77, name: "ShareGroupDescribe", minVersion: 1, maxVersion: 1, flexible: 0,
	shape:    []field{values(text), fixed(1)},
	needs:    access.Needs{Group: catalog.OperationDescribe},
	ordering: reading,
	serve:    by((*Session).shareGroupDescribe),
}

// shareGroupDescribe returns the members of share groups.
func (s *Session) shareGroupDescribe(c *call, r *kmsg.ShareGroupDescribeRequest) {
	resp := r.ResponseKind().(*kmsg.ShareGroupDescribeResponse)
	resp.Groups = make([]kmsg.ShareGroupDescribeResponseGroup, len(r.GroupIDs))
	c.withCatalog(func(exchange.CatalogView) bool { return false }, func(seen exchange.CatalogView) {
		all := exchange.NewGather(len(r.GroupIDs), func() { c.reply(resp) })
		for i, name := range r.GroupIDs {
			group := &resp.Groups[i]
			group.Default()
			group.GroupID = name
			c.describeShare(seen, name, func(a *groups.Described) {
				defer all.Done()
				switch {
				case errors.Is(a.Err, groups.ErrInvalidGroup):
					group.ErrorCode, group.ErrorMessage = codeInvalidGroup, errorMessage(a.Err.Error())
				case a.Err != nil:
					group.ErrorCode, group.ErrorMessage = c.shareGroupError(a.Err)
				case !s.mayDescribeTopics(&a.Group, seen.State):
					group.ErrorCode = deniedCodes[catalog.ResourceTopic]
					group.ErrorMessage = new("not authorized to describe all topics that the group consumes")
				case !c.hold.Try(shareGroupBytes(&a.Group)):
					group.ErrorCode = codeCoordinatorNotAvailable // the client retries
				default:
					describeShareMembers(group, a, seen.State)
					if r.IncludeAuthorizedOperations {
						group.AuthorizedOperations = s.groupOperations(name)
					}
				}
			})
		}
	})
}

// shareGroupBytes bounds the size of a share group in a response.
func shareGroupBytes(g *groups.Group) int {
	bytes := groupBytes
	for i := range g.Members {
		m := &g.Members[i]
		bytes += memberBytes + len(m.Rack) + 4*len(m.Target)
		for _, t := range m.Topics {
			bytes += 2*len(t) + 32
		}
	}
	return bytes
}

func describeShareMembers(group *kmsg.ShareGroupDescribeResponseGroup, a *groups.Described, state *catalog.State) {
	group.GroupState, group.Assignor = groupStates[a.State], shareAssignor
	group.GroupEpoch, group.AssignmentEpoch = a.Group.Epoch, a.Group.Epoch
	for i := range a.Group.Members {
		m := &a.Group.Members[i]
		member := kmsg.ShareGroupDescribeResponseGroupMember{
			MemberID: m.ID, RackID: orNull(m.Rack), MemberEpoch: m.Epoch, ClientID: m.Client, ClientHost: "/" + m.Host,
		}
		for _, t := range m.Topics {
			member.SubscribedTopicNames = append(member.SubscribedTopicNames, string(t))
		}
		for _, t := range assigned(m.Target, state).TopicPartitions {
			member.Assignment.TopicPartitions = append(member.Assignment.TopicPartitions,
				kmsg.ShareGroupDescribeResponseGroupMemberAssignmentTopicPartition{
					TopicID: t.TopicID, Topic: t.Topic, Partitions: t.Partitions,
				})
		}
		group.Members = append(group.Members, member)
	}
}

// withQueues adds to the groups of a partition of __groups the queues that exist only in the catalog.
func withQueues(listed []groups.Summary, number int32, state *catalog.State) []groups.Summary {
	stored := len(listed)
	for q := range state.Queues.Values() {
		if q.Internal() || groups.PartitionOf(q.Name).Number != number {
			continue
		}
		byName := func(g groups.Summary, name string) int { return cmp.Compare(g.Name, name) }
		if _, found := slices.BinarySearchFunc(listed[:stored], q.Name, byName); !found {
			listed = append(listed, groups.Summary{Name: q.Name, Kind: groups.Share})
		}
	}
	return listed
}

// deleteGroup deletes a consumer group or a queue that is not in use. As in Kafka, the group's
// settings stay.
func (s *Session) deleteGroup(c *call, seen exchange.CatalogView, name string, done func(error)) {
	deleteMembership := func() { coordinate(c, name, &groups.Delete{Group: name}, func(a *groups.Done) { done(a.Err) }) }
	if q := seen.Queue(name); q == nil || q.Internal() {
		deleteMembership()
		return
	}
	c.describeShare(seen, name, func(a *groups.Described) {
		switch err := cmp.Or(a.Err, seen.CheckQueueTopics(name)); {
		case errors.Is(err, groups.ErrOtherProtocol):
			deleteMembership()
		case err != nil:
			done(err)
		default:
			command := catalog.DeleteQueue{Name: name, DropSettings: s.cfg.Broker.Catalog().HasOnlyCreationSettings(name)}
			s.queues.Delete(command, false, done)
		}
	})
}

// checkQueueChange returns *access.Denied if a command changes a queue with topics that the client
// may not read, or names a new dead-letter topic that it may not write to. The broker writes dead
// letters without a further check.
func checkQueueChange(seen exchange.CatalogView, command catalog.AlterSettings) error {
	changes := func(name string) bool {
		return strings.TrimSpace(command.Set[name]) != seen.Stored(command.Scope, command.Name)[name]
	}
	changed := len(command.Unset) > 0 || slices.ContainsFunc(slices.Collect(maps.Keys(command.Set)), changes)
	if changed && command.Scope == catalog.ScopeGroup {
		if err := seen.CheckQueueTopics(command.Name); err != nil {
			return err
		}
	}
	topic := strings.TrimSpace(command.Set[catalog.QueueDeadLetterTopic])
	if topic == "" || !changes(catalog.QueueDeadLetterTopic) {
		return nil
	}
	seen.Needs = access.Needs{Topic: catalog.OperationWrite}
	return seen.CheckTopic(topic)
}

// attributeDeadLetterTopic records the client as the user that chose a new dead-letter topic. An
// unchanged one is removed from the command: AlterConfigs repeats all settings, and changing
// another one does not approve it.
func attributeDeadLetterTopic(seen exchange.CatalogView, command *catalog.AlterSettings) {
	switch topic := strings.TrimSpace(command.Set[catalog.QueueDeadLetterTopic]); topic {
	case "":
	case seen.Stored(command.Scope, command.Name)[catalog.QueueDeadLetterTopic]:
		delete(command.Set, catalog.QueueDeadLetterTopic)
	default:
		command.ChosenBy = seen.ChosenBy()
	}
}
