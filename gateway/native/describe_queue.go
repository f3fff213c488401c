package native

import (
	"fmt"
	"slices"
	"strings"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
	"troupe/partitions/transactions"
)

var listQueuesAPI = api{
	number: protocol.APIListQueues, ordering: afterChanges,
	run: by((*Session).listQueues), knows: neverKnown,
	needs: access.Needs{Group: catalog.OperationDescribe, OrCluster: true},
	size: sized(func(_ *Session, _ *protocol.ListQueuesRequest, state *catalog.State) int {
		return partBytes * state.Queues.Len()
	}),
}

func (s *Session) listQueues(c call, _ *protocol.ListQueuesRequest, seen exchange.CatalogView) {
	if err := unlessStale(seen, nil); err != nil {
		c.reject(s.clientError("cannot list queues", err))
		return
	}
	resp := &protocol.ListQueuesResponse{}
	for name, q := range seen.Queues.All() {
		if !q.Internal() && seen.ListsGroup(name) {
			resp.Queues = append(resp.Queues, queueInfo(seen, name))
		}
	}
	c.reply(resp)
}

// queueInfo describes a queue as far as the client may see it.
func queueInfo(seen exchange.CatalogView, name string) protocol.QueueInfo {
	info := protocol.QueueInfo{Queue: name}
	seen.Needs = describeQueueNeeds
	topics, _ := queueTopics(seen, name, nil) // none if the queue has just been deleted
	for _, t := range topics {
		info.Topics = append(info.Topics, string(t.Name))
	}
	for _, topic := range slices.Sorted(slices.Values(seen.Awaited(name))) {
		switch {
		case !seen.Lists(string(topic)):
		case seen.Topic(topic) == nil:
			info.Awaited = append(info.Awaited, string(topic))
		default:
			info.Unread = append(info.Unread, string(topic))
		}
	}
	if showsQueueSettings(seen, name) {
		info.Settings = seen.Stored(catalog.ScopeGroup, name)
	}
	return info
}

func showsQueueSettings(seen exchange.CatalogView, name string) bool {
	return seen.Identity.May(seen.Security, catalog.OperationDescribeConfigs, catalog.ResourceGroup, name)
}

// errKeptUnknown stops a backup or a standby of an earlier release, which would take the kept records for
// finished.
var errKeptUnknown = fmt.Errorf("the queue keeps dead records, which this client cannot export; "+
	"use a newer troupe command or client: %w", queues.ErrInvalid)

var describeQueueNeeds = access.Needs{Group: catalog.OperationDescribe, Topic: catalog.OperationDescribe}

var describeQueueAPI = api{
	number: protocol.APIDescribeQueue, ordering: afterChanges,
	needs: describeQueueNeeds, run: by((*Session).describeQueue), knows: neverKnown,
	size: sized(func(_ *Session, r *protocol.DescribeQueueRequest, state *catalog.State) int {
		return partBytes * queuePartitions(state, r.Queue)
	}),
	errors: parts(func(a *protocol.DescribeQueueResponse) []protocol.QueuePartition { return a.Partitions },
		func(p *protocol.QueuePartition) *protocol.Error { return p.Err }),
}

func (s *Session) describeQueue(c call, r *protocol.DescribeQueueRequest, seen exchange.CatalogView) {
	var topics []*catalog.Topic
	err := checkQueue(seen, r.Queue, true)
	if err == nil {
		topics, err = queueTopics(seen, r.Queue, nil)
	}
	if err != nil {
		c.reject(s.queueError(r.Queue, err))
		return
	}
	resp := &protocol.DescribeQueueResponse{QueueInfo: queueInfo(seen, r.Queue), Incomplete: len(topics) < seen.Queue(r.Queue).Topics.Len()}
	for _, t := range topics {
		if !seen.Identity.May(seen.Security, catalog.OperationRead, catalog.ResourceTopic, string(t.Name)) {
			resp.Unreadable = append(resp.Unreadable, string(t.Name))
		}
	}
	if showsQueueSettings(seen, r.Queue) {
		start := "earliest"
		if len(topics) > 0 && seen.QueueDefaultStart(r.Queue, topics[0].ID) == queues.StartLatest {
			start = "latest"
		}
		resp.Defaults = queueDefaults(seen.ScopedValues(catalog.ScopeGroup, r.Queue), start)
	}
	all := exchange.NewGather(2, func() { c.reply(resp) })
	s.queues.Members(r.Queue, func(members int, err error) {
		resp.Members = int32(members)
		if err != nil {
			resp.Members = -1
		}
		all.Done()
	})
	options := exchange.DescribeOptions{Unfinished: r.Detail, Oldest: true}
	s.queues.Describe(r.Queue, exchange.PartitionsOf(seen.State, topicIDs(topics)), options, func(statuses []exchange.QueueStatus) {
		for i := range statuses {
			status := &statuses[i]
			if status.Schedule != nil && len(status.Schedule.Zones) > 0 && !r.Zones {
				*status = exchange.QueueStatus{Partition: status.Partition, Err: errZonesUnknown, Oldest: -1}
			} else if len(status.KeptSpans) > 0 && !r.Kept {
				*status = exchange.QueueStatus{Partition: status.Partition, Err: errKeptUnknown, Oldest: -1}
			} else if !r.Kept || seen.Level < catalog.SafeDefaults {
				status.Delays = nil // a backup that has them could not be restored to this cluster
			}
			resp.Partitions = append(resp.Partitions, s.queuePartition(seen.Topics.At(status.Partition.Topic), status))
		}
		s.markBlocked(seen, r.Queue, resp.Partitions, all.Done)
	})
}

// markBlocked finds the partitions in which a queue has reached an open transaction, and committed records wait behind it.
func (s *Session) markBlocked(seen exchange.CatalogView, queue string, all []protocol.QueuePartition, done func()) {
	var suspects []*protocol.QueuePartition
	for i := 0; i < len(all) && seen.Topic(transactions.TopicName) != nil; i++ {
		config, _ := seen.QueueConfig(seen.QueueID(queue, all[i].TopicID))
		if p := &all[i]; config != nil && config.ReadCommitted && p.Started && p.Waiting > 0 {
			suspects = append(suspects, p)
		}
	}
	listed := exchange.NewGather(len(suspects), done)
	for _, p := range suspects {
		at := id.Partition{Topic: p.TopicID, Number: p.Partition}
		s.broker.ListOffsets(at, partitions.ListOffsets{At: partitions.OffsetLatest}, func(a partitions.OffsetAnswer) {
			p.Blocked = a.Err == nil && a.Withheld.StableOffset(a.HighWatermark) <= p.Next && p.Next < a.HighWatermark
			listed.Done()
		})
	}
}

// queueDefaults returns the settings of native workers that are not set on the queue itself.
func queueDefaults(settings []catalog.Value, start string) map[string]string {
	membersOnly := []string{catalog.QueueSessionTimeout, catalog.QueueHeartbeatInterval, "share.assignment.interval.ms"}
	defaults := map[string]string{}
	for _, setting := range settings {
		name := setting.Name
		if setting.Chosen || slices.Contains(membersOnly, name) {
			continue
		}
		if name == catalog.QueueOffsetReset {
			defaults[name] = start
		} else if strings.HasPrefix(name, "share.") || strings.HasPrefix(name, "errors.deadletterqueue.") {
			defaults[name] = setting.Value
		}
	}
	return defaults
}

func (s *Session) queuePartition(t *catalog.Topic, status *exchange.QueueStatus) protocol.QueuePartition {
	totals, number := &status.Totals, status.Partition.Number
	p := protocol.QueuePartition{
		Topic: string(t.Name), TopicID: t.ID, Partition: number, Started: status.Started,
		Err:   s.readError(subjectPartition(string(t.Name), number), status.Err),
		Start: status.Start, Next: status.Next, LogStart: status.LogStart, HighWatermark: status.HighWatermark,
		Waiting: status.Waiting, Locked: status.Locked, Delayed: status.Delayed, Dead: status.Dead, OldestAgeMillis: -1,
		Delivered: totals.Delivered, Accepted: totals.Accepted, Released: totals.Released, Expired: totals.Expired,
		Rejected: totals.Rejected, Exhausted: totals.Exhausted, DeadLettered: totals.DeadLettered,
		Trimmed: totals.Trimmed, Redriven: totals.Redriven, Limit: status.Limit, Problem: status.Problem,
		Schedule: queueSchedule(status.Schedule, s.broker.Now().Time), Kept: status.Kept,
	}
	if !status.Started {
		p.Start, p.Next = protocol.NoOffset, protocol.NoOffset
	}
	if status.Err != nil {
		p.LogStart, p.HighWatermark = protocol.NoOffset, protocol.NoOffset
	}
	if status.Oldest >= 0 {
		p.OldestAgeMillis = int64(max(s.broker.Now().Time-status.Oldest, 0))
	}
	for _, span := range status.Unfinished {
		p.Unfinished = append(p.Unfinished, protocol.OffsetSpan(span))
	}
	for _, span := range status.KeptSpans {
		p.KeptOffsets = append(p.KeptOffsets, protocol.OffsetSpan(span))
	}
	for _, d := range status.Delays {
		p.Delays = append(p.Delays, protocol.QueueDelay{First: d.First, Next: d.Next, Deliveries: int64(d.Count), Until: d.Until})
	}
	return p
}
