package native

import (
	"fmt"
	"math"
	"slices"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// This file has the requests that move or remove a queue's position: reset, redrive and delete.

var resetQueueAPI = api{
	number: protocol.APIResetQueue, ordering: afterChanges,
	needs: workerNeeds, run: by((*Session).resetQueue), knows: neverKnown,
	size: sized(func(_ *Session, r *protocol.ResetQueueRequest, state *catalog.State) int {
		return partBytes * queuePartitions(state, r.Queue)
	}),
	errors: parts(func(a *protocol.ResetQueueResponse) []protocol.ResetPartition { return a.Partitions },
		func(p *protocol.ResetPartition) *protocol.Error { return p.Err }),
}

func (s *Session) resetQueue(c call, r *protocol.ResetQueueRequest, seen exchange.CatalogView) {
	all, err := partitionsToReset(seen, r)
	if err != nil {
		c.reject(s.queueError(r.Queue, err))
		return
	}
	reset := exchange.QueueReset{ByTime: r.To == protocol.ResetTime, Time: r.Time, Zones: queueZones(r.Zones)}
	switch r.To {
	case protocol.ResetLatest:
		reset.Offset = queues.End
	case protocol.ResetOffset:
		reset.Offset = r.Offset
	}
	for _, span := range r.Unfinished {
		reset.Unfinished = append(reset.Unfinished, queues.Span(span))
	}
	for _, span := range r.KeptOffsets {
		reset.Kept = append(reset.Kept, queues.Span(span))
	}
	for _, d := range r.Delays {
		count := int16(max(-1, min(d.Deliveries, math.MaxInt16-1)))
		reset.Delays = append(reset.Delays, queues.Delay{Span: queues.Span{First: d.First, Next: d.Next}, Count: count, Until: d.Until})
	}
	resets := slices.Repeat([]exchange.QueueReset{reset}, len(all))
	for i, p := range all {
		resets[i].Partition = p
	}
	s.queues.Reset(r.Queue, resets, r.DryRun, func(err error) {
		if err != nil {
			c.reject(s.queueError(r.Queue, err))
			return
		}
		resp := &protocol.ResetQueueResponse{}
		for _, result := range resets {
			topic, number := string(seen.Topics.At(result.Partition.Topic).Name), result.Partition.Number
			p := protocol.ResetPartition{Topic: topic, Partition: number, Before: result.Before, Offset: result.Offset}
			if result.Err != nil {
				p.Offset, p.Err = protocol.NoOffset, s.clientError(subjectPartition(topic, number), result.Err)
			}
			resp.Partitions = append(resp.Partitions, p)
		}
		c.reply(resp)
	})
}

// partitionsToReset checks a request, and returns its partitions.
func partitionsToReset(seen exchange.CatalogView, r *protocol.ResetQueueRequest) ([]id.Partition, error) {
	if err := checkQueue(seen, r.Queue, true); err != nil {
		return nil, err
	}
	var names []string
	if r.Topic != "" {
		names = []string{r.Topic}
	} else if err := seen.CheckQueueTopics(r.Queue); err != nil {
		return nil, err
	}
	topics, err := queueTopics(seen, r.Queue, names)
	switch {
	case err != nil:
		return nil, err
	case r.MirrorOnly && seen.Doubt != nil:
		return nil, unlessStale(seen, nil)
	case r.MirrorOnly && slices.ContainsFunc(topics, func(t *catalog.Topic) bool { return !t.Restore.Mirroring() }):
		return nil, fmt.Errorf("the topic is not a mirror, or has been cut over: %w", queues.ErrInvalid)
	case len(r.Partitions) > 0 && r.Topic == "":
		return nil, fmt.Errorf("a request that lists partitions must also name a topic: %w", queues.ErrInvalid)
	case len(r.Unfinished)+len(r.Zones)+len(r.KeptOffsets)+len(r.Delays) > 0 && (r.To != protocol.ResetOffset || len(r.Partitions) != 1):
		return nil, fmt.Errorf("a request can list unfinished offsets only if it resets a single partition "+
			"to a specific offset: %w", queues.ErrInvalid)
	case len(r.Partitions) == 0:
		return exchange.PartitionsOf(seen.State, topicIDs(topics)), nil
	}
	var all []id.Partition
	for _, n := range slices.Compact(slices.Sorted(slices.Values(r.Partitions))) {
		if err := seen.Holds(topics[0], n); err != nil {
			return nil, fmt.Errorf("%s: %w", subjectPartition(r.Topic, n), err)
		}
		all = append(all, id.Partition{Topic: topics[0].ID, Number: n})
	}
	return all, nil
}

// redriveBytes is what a step of a redrive reserves for the letters that it reads and copies.
const redriveBytes = 8 << 20

var redriveQueueAPI = api{
	number: protocol.APIRedriveQueue, ordering: afterChanges,
	needs: workerNeeds, run: by((*Session).redriveQueue), knows: neverKnown,
	size: func(*Session, protocol.Message, *catalog.State) int { return redriveBytes },
	errors: func(m protocol.Message) []protocol.Code {
		if err := m.(*protocol.RedriveQueueResponse).Err; err != nil {
			return []protocol.Code{err.Code}
		}
		return nil
	},
}

func (s *Session) redriveQueue(c call, r *protocol.RedriveQueueRequest, seen exchange.CatalogView) {
	topic, err := deadLetterTopic(seen, r.Queue)
	if err != nil {
		c.reject(s.queueError(r.Queue, err))
		return
	}
	step := s.newRedrive(seen, r.Queue, r.Missing, r.Cursor)
	s.queues.Redrive(step, func(err error) {
		s.auditRedrive(step, err)
		c.reply(new(s.redriveResponse(topic, step, err)))
	})
}

// deadLetterTopic returns the dead-letter topic of a queue, if the client may read both. It is empty if
// the queue keeps its dead records itself.
func deadLetterTopic(seen exchange.CatalogView, queue string) (string, error) {
	if err := checkQueue(seen, queue, false); err != nil {
		return "", err
	}
	if _, err := queueTopics(seen, queue, nil); err != nil {
		return "", err
	}
	for _, topic := range seen.QueueTopicNames(queue) {
		if seen.Topic(topic) != nil { // each letter of a live topic is checked
			continue
		}
		if err := seen.Identity.RequireOnQueueTopic(seen.Security, catalog.OperationRead, string(topic)); err != nil {
			return "", err
		}
	}
	name := string(seen.QueueSettings(queue).DeadLetterTopic)
	if name == "" && seen.Level < catalog.SafeDefaults {
		return "", fmt.Errorf("there is nothing to redrive or list, because %s is not set, and queues keep dead records "+
			"only from feature level %d on: %w", catalog.QueueDeadLetterTopic, catalog.SafeDefaults, catalog.ErrInvalidSetting)
	} else if name == "" {
		return "", nil
	}
	if err := seen.Identity.RequireOnQueueTopic(seen.Security, seen.Needs.Topic, name); err != nil {
		return "", fmt.Errorf("dead-letter topic: %w", err)
	}
	t, err := seen.Resolve(name, 0)
	if err == nil {
		err = seen.Serves(t, 0)
	}
	if err != nil {
		return "", fmt.Errorf("dead-letter topic %q: %w", name, err)
	}
	return name, nil
}

var deleteQueueAPI = api{
	number: protocol.APIDeleteQueue, ordering: afterChanges,
	run: by((*Session).deleteQueue), knows: neverKnown,
	needs: access.Needs{Group: catalog.OperationDelete, Topic: catalog.OperationRead},
}

func (s *Session) deleteQueue(c call, r *protocol.DeleteQueueRequest, seen exchange.CatalogView) {
	done := func(err error) {
		if err != nil {
			c.reject(s.queueError(r.Queue, err))
			return
		}
		c.reply(&protocol.DeleteQueueResponse{})
	}
	var topics []*catalog.Topic
	stop, names := catalog.AwaitTopics{Name: r.Queue, Stop: true}, slices.Clone(r.Topics)
	for _, topic := range seen.Awaited(r.Queue) {
		if slices.Contains(names, string(topic)) && seen.CheckTopic(string(topic)) == nil {
			stop.Topics = append(stop.Topics, topic)
			names = slices.DeleteFunc(names, func(name string) bool { return name == string(topic) })
		}
	}
	err := checkQueue(seen, r.Queue, false)
	if err == nil {
		// The queue must exist: settings alone may be those of a consumer group.
		topics, err = queueTopics(seen, r.Queue, names)
	}
	if err == nil && len(r.Topics) == 0 {
		err = seen.CheckQueueTopics(r.Queue)
	}
	if err == nil && len(stop.Topics) > 0 && !r.Force && seen.ProtectsDeletedSchedule(r.Queue) {
		err = fmt.Errorf("the queue may have scheduled records in a deleted topic that can still be undeleted; "+
			"force the deletion to drop them: %w", queues.ErrInUse)
	}
	if err != nil {
		done(err)
		return
	}
	finish := func(err error) {
		if err != nil || len(stop.Topics) == 0 {
			done(err)
			return
		}
		s.broker.ChangeQueues(stop, done)
	}
	switch {
	case len(r.Topics) == 0:
		s.queues.Delete(catalog.DeleteQueue{Name: r.Queue, DropSettings: true}, r.Force, done)
	case len(names) == 0:
		finish(nil)
	default:
		s.queues.Delete(catalog.DeleteQueue{Name: r.Queue, Topics: topicIDs(topics)}, r.Force, finish)
	}
}
