package kafka

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// The offsets of a share group are its queue's state in the partitions. Clients send these requests
// to the group's coordinator, but any broker can serve them by querying the partitions' leaders.

type (
	shareOffsetsGroup     = kmsg.DescribeShareGroupOffsetsResponseGroup
	shareOffsetsTopic     = kmsg.DescribeShareGroupOffsetsResponseGroupTopic
	shareOffsetsPartition = kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition
)

// shareOffsetBytes bounds the memory for one partition's offsets, with its request to the leader.
const shareOffsetBytes = 512

// noStartOffset is Kafka's start offset for a partition to which share.auto.offset.reset still applies.
const noStartOffset = -1

var describeShareGroupOffsetsAPI = api{
	key: 90, name: "DescribeShareGroupOffsets", minVersion: 0, maxVersion: 1, flexible: 0,
	shape:    []field{list(text, list(text, values(fixed(4))))},
	needs:    access.Needs{Group: catalog.OperationDescribe, Topic: catalog.OperationDescribe},
	ordering: reading,
	serve:    by((*Session).describeShareOffsets),
}

// describeShareOffsets returns the start offsets and the lag of share groups.
func (s *Session) describeShareOffsets(c *call, r *kmsg.DescribeShareGroupOffsetsRequest) {
	resp := r.ResponseKind().(*kmsg.DescribeShareGroupOffsetsResponse)
	resp.Groups = make([]shareOffsetsGroup, len(r.Groups))
	c.withCatalog(func(exchange.CatalogView) bool { return false }, func(seen exchange.CatalogView) {
		all := exchange.NewGather(len(r.Groups), func() { c.reply(resp) })
		for i := range r.Groups {
			req, group := &r.Groups[i], &resp.Groups[i]
			group.GroupID = req.GroupID
			s.describeGroupOffsets(c, seen, req, group, func(err error) {
				if err != nil {
					group.Topics = nil
					group.ErrorCode, group.ErrorMessage = c.shareAdminError(err)
				}
				all.Done()
			})
		}
	})
}

func (s *Session) describeGroupOffsets(c *call, seen exchange.CatalogView, req *kmsg.DescribeShareGroupOffsetsRequestGroup,
	group *shareOffsetsGroup, done func(error),
) {
	if err := checkShareAdmin(c, seen, req.GroupID); errors.Is(err, groups.ErrInvalidGroup) {
		done(nil) // as in Kafka, it has no offsets
		return
	} else if err != nil {
		done(err)
		return
	}
	topics, count := req.Topics, 0
	if topics == nil {
		topics = queueTopics(seen, req.GroupID)
	}
	for _, t := range topics {
		count += len(t.Partitions)
	}
	if !c.hold.Try(count * shareOffsetBytes) {
		done(errNoMemory)
		return
	}
	var read []id.Partition
	var results []*shareOffsetsPartition
	for _, t := range topics {
		out := shareOffsetsTopic{Topic: t.Topic, Partitions: make([]shareOffsetsPartition, len(t.Partitions))}
		topic, denied := seen.Topic(id.Topic(t.Topic)), seen.CheckTopic(t.Topic)
		if topic != nil && denied == nil {
			out.TopicID = topicUUID(seen.Cluster, topic)
		}
		for i, number := range t.Partitions {
			p := &out.Partitions[i]
			*p = shareOffsetsPartition{Partition: number, StartOffset: noStartOffset, Lag: -1}
			p.ErrorCode, p.ErrorMessage = c.codeAndMessage(denied)
			if topic != nil && denied == nil && seen.Knows(t.Topic, 0, number) && seen.QueueID(req.GroupID, topic.ID) != 0 {
				read, results = append(read, id.Partition{Topic: topic.ID, Number: number}), append(results, p)
			}
		}
		group.Topics = append(group.Topics, out)
	}
	s.queues.Describe(req.GroupID, read, exchange.DescribeOptions{}, func(statuses []exchange.QueueStatus) {
		var failure error
		for i := range statuses {
			switch status := &statuses[i]; {
			case errors.Is(status.Err, queues.ErrUnknown), errors.Is(status.Err, partitions.ErrUnknownTopic):
			case status.Err != nil: // clients retry only the errors of a whole group
				failure = fmt.Errorf("cannot read partition %d: %w", status.Partition.Number, status.Err)
			case status.Started:
				results[i].StartOffset, results[i].Lag = int64(status.Start), status.Lag()
			}
		}
		done(failure)
	})
}

// queueTopics lists all partitions of the topics that a queue reads and the client may describe.
func queueTopics(seen exchange.CatalogView, name string) (topics []kmsg.DescribeShareGroupOffsetsRequestGroupTopic) {
	q := seen.Queue(name)
	if q == nil {
		return nil
	}
	for topic := range q.Topics.Keys() {
		t := seen.Topics.At(topic)
		if seen.CheckTopic(string(t.Name)) != nil {
			continue
		}
		numbers := make([]int32, len(t.Partitions))
		for i := range numbers {
			numbers[i] = int32(i)
		}
		topics = append(topics, kmsg.DescribeShareGroupOffsetsRequestGroupTopic{Topic: string(t.Name), Partitions: numbers})
	}
	return topics
}

// checkShareAdmin returns an error unless a request about a group's offsets can be served.
func checkShareAdmin(c *call, seen exchange.CatalogView, group string) error {
	return cmp.Or(c.checkGroup(group), exchange.ValidateQueueName(group), seen.Doubt)
}

// shareAdminError is shareGroupError for requests that report an invalid name as such.
func (c *call) shareAdminError(err error) (int16, *string) {
	if errors.Is(err, groups.ErrInvalidGroup) {
		return codeInvalidGroup, errorMessage(err.Error())
	}
	return c.shareGroupError(err)
}

// shareTopicError returns the code and the message for one topic or partition of such a request.
func (c *call) shareTopicError(err error) (int16, *string) {
	if errors.Is(err, partitions.ErrUnknownTopic) || errors.Is(err, access.ErrNotAuthorized) {
		return c.codeAndMessage(err)
	}
	return c.shareGroupError(err)
}

var alterShareGroupOffsetsAPI = api{
	key: 91, name: "AlterShareGroupOffsets", minVersion: 0, maxVersion: 0, flexible: 0,
	shape:    []field{text, list(text, list(fixed(12)))},
	needs:    access.Needs{Group: catalog.OperationRead, Topic: catalog.OperationRead},
	ordering: exclusive, needsController: true,
	serve: by((*Session).alterShareOffsets),
}

// alterShareOffsets resets a share group that is not in use. It creates the group if necessary.
func (s *Session) alterShareOffsets(c *call, r *kmsg.AlterShareGroupOffsetsRequest) {
	resp, seen := r.ResponseKind().(*kmsg.AlterShareGroupOffsetsResponse), c.view(c.staleErr)
	finish := func(err error) {
		if err != nil {
			resp.Topics = nil
			resp.ErrorCode, resp.ErrorMessage = c.shareAdminError(err)
		}
		c.reply(resp)
	}
	if err := checkShareAdmin(c, seen, r.GroupID); err != nil {
		finish(err)
		return
	}
	resets, results := c.shareResets(seen, r, resp)
	topics := make([]id.TopicID, len(resets))
	for i := range resets {
		topics[i] = resets[i].Partition.Topic
	}
	reset := func(err error) {
		if err != nil {
			finish(err)
			return
		}
		s.queues.Reset(r.GroupID, resets, false, func(err error) {
			for i := range resets {
				results[i].ErrorCode, results[i].ErrorMessage = c.shareTopicError(resets[i].Err)
			}
			finish(err)
		})
	}
	c.describeShare(seen, r.GroupID, func(a *groups.Described) {
		switch {
		case a.Err != nil && !errors.Is(a.Err, groups.ErrUnknownGroup):
			finish(a.Err)
		case len(a.Group.Members) > 0: // before a topic is added to the queue
			finish(fmt.Errorf("share group %q has members; stop them first: %w", r.GroupID, groups.ErrGroupInUse))
		default:
			s.queues.Open(r.GroupID, slices.Compact(topics), reset)
		}
	})
}

// shareResets fills in a response's topics. It returns the valid resets, and the result of each.
func (c *call) shareResets(seen exchange.CatalogView, r *kmsg.AlterShareGroupOffsetsRequest,
	resp *kmsg.AlterShareGroupOffsetsResponse,
) (resets []exchange.QueueReset, results []*kmsg.AlterShareGroupOffsetsResponseTopicPartition) {
	for _, t := range r.Topics {
		out := kmsg.AlterShareGroupOffsetsResponseTopic{Topic: t.Topic}
		out.Partitions = make([]kmsg.AlterShareGroupOffsetsResponseTopicPartition, len(t.Partitions))
		if topic, err := seen.Resolve(t.Topic, 0); err == nil {
			out.TopicID = topicUUID(seen.Cluster, topic)
		}
		for i, p := range t.Partitions {
			result := &out.Partitions[i]
			result.Partition = p.Partition
			topic, err := seen.ResolvePartition(t.Topic, 0, p.Partition)
			result.ErrorCode, result.ErrorMessage = c.shareTopicError(err)
			if err == nil {
				partition := id.Partition{Topic: topic.ID, Number: p.Partition}
				resets = append(resets, exchange.QueueReset{
					Partition: partition, Offset: id.Offset(max(p.StartOffset, 0)), ByPolicy: p.StartOffset == noStartOffset,
				})
				results = append(results, result)
			}
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resets, results
}

var deleteShareGroupOffsetsAPI = api{
	key: 92, name: "DeleteShareGroupOffsets", minVersion: 0, maxVersion: 0, flexible: 0,
	shape:    []field{text, list(text)},
	needs:    access.Needs{Group: catalog.OperationDelete, Topic: catalog.OperationRead},
	ordering: exclusive, needsController: true,
	serve: by((*Session).deleteShareOffsets),
}

// deleteShareOffsets removes topics from a share group that is not in use.
func (s *Session) deleteShareOffsets(c *call, r *kmsg.DeleteShareGroupOffsetsRequest) {
	resp, seen := r.ResponseKind().(*kmsg.DeleteShareGroupOffsetsResponse), c.view(c.staleErr)
	finish := func(err error) {
		if err != nil {
			resp.Topics = nil
			resp.ErrorCode, resp.ErrorMessage = c.shareAdminError(err)
		}
		c.reply(resp)
	}
	if err := checkShareAdmin(c, seen, r.GroupID); err != nil {
		finish(err)
		return
	}
	command := catalog.DeleteQueue{Name: r.GroupID}
	for _, t := range r.Topics {
		out := kmsg.DeleteShareGroupOffsetsResponseTopic{Topic: t.Topic}
		topic, err := seen.Resolve(t.Topic, 0)
		if err == nil && seen.QueueID(r.GroupID, topic.ID) == 0 {
			err = fmt.Errorf("the group has no offsets in topic %q: %w", t.Topic, partitions.ErrUnknownTopic)
		}
		out.ErrorCode, out.ErrorMessage = c.shareTopicError(err)
		if err == nil {
			out.TopicID, command.Topics = topicUUID(seen.Cluster, topic), append(command.Topics, topic.ID)
		}
		resp.Topics = append(resp.Topics, out)
	}
	c.describeShare(seen, r.GroupID, func(a *groups.Described) {
		switch {
		case a.Err != nil:
			finish(a.Err)
		case len(a.Group.Members) > 0:
			finish(fmt.Errorf("share group %q has members; stop them first: %w", r.GroupID, groups.ErrGroupInUse))
		case len(command.Topics) == 0: // such a command would delete the whole queue
			finish(nil)
		default:
			s.queues.Delete(command, false, finish)
		}
	})
}
