package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/task"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// redrivePrefix begins the name of the queue in which the brokers keep the position of a redrive.
const redrivePrefix = "__redrive."

// Queue holds a queue's positions. Its settings are those of the Group with its name.
type Queue struct {
	Name   string       `json:"name"`
	Topics []QueueTopic `json:"topics"`
	// Unread has the topics that the queue holds without reading them: see protocol.QueueInfo.
	Unread []string `json:"unread,omitempty"`
}

// QueueTopic holds a queue's position in each partition of a topic.
type QueueTopic struct {
	Topic      string          `json:"topic"`
	Partitions []QueuePosition `json:"partitions"`
}

// QueuePosition records that the offsets below Next are finished, except for those in Unfinished, Zones and Kept.
// The zero value, for a partition in which the queue has not started, has no finished offsets.
type QueuePosition struct {
	Next id.Offset `json:"next"`
	// Unfinished lists ranges in ascending order, each as its first offset and the one after its last.
	Unfinished [][2]id.Offset `json:"unfinished,omitempty"`
	// Zones locates the scheduled records, in ascending order.
	Zones []QueueZone `json:"zones,omitempty"`
	// Kept lists the dead records that the queue keeps, in the form of Unfinished.
	Kept [][2]id.Offset `json:"kept,omitempty"`
	// Delays lists those of Unfinished that wait for a retry.
	Delays []QueueDelay `json:"delays,omitempty"`
}

// QueueDelay has the fields of protocol.QueueDelay.
type QueueDelay struct {
	First      id.Offset    `json:"first"`
	Next       id.Offset    `json:"next"`
	Deliveries int64        `json:"deliveries"`
	Until      id.Timestamp `json:"until"`
}

// QueueZone has the fields of protocol.QueueZone.
type QueueZone struct {
	First  id.Offset    `json:"first"`
	Next   id.Offset    `json:"next"`
	Count  int64        `json:"records"`
	Time   id.Timestamp `json:"from_time"`
	Offset id.Offset    `json:"from_offset"`
	Latest id.Timestamp `json:"latest_time"`
}

func (t QueueTopic) hasZones() bool {
	return slices.ContainsFunc(t.Partitions, func(p QueuePosition) bool { return len(p.Zones) > 0 })
}

func (t QueueTopic) hasKeptOrDelayed() bool {
	return slices.ContainsFunc(t.Partitions, func(p QueuePosition) bool { return len(p.Kept)+len(p.Delays) > 0 })
}

// validSpans reports whether ranges are ascending, not empty, and below next.
func validSpans(spans [][2]id.Offset, next id.Offset) bool {
	var at id.Offset
	for _, s := range spans {
		if s[0] < at || s[1] <= s[0] || s[1] > next {
			return false
		}
		at = s[1]
	}
	return true
}

func savedSpans(spans []protocol.OffsetSpan) (saved [][2]id.Offset) {
	for _, s := range spans {
		saved = append(saved, [2]id.Offset{s.First, s.Next})
	}
	return saved
}

// spansWithin returns the parts of saved ranges from start to below end.
func spansWithin(saved [][2]id.Offset, start, end id.Offset) (spans []protocol.OffsetSpan) {
	for _, s := range saved {
		if first, next := max(s[0], start), min(s[1], end); first < next {
			spans = append(spans, protocol.OffsetSpan{First: first, Next: next})
		}
	}
	return spans
}

// internal reports whether the queue holds the position of another queue's redrive.
func (q *Queue) internal() bool { return strings.HasPrefix(q.Name, redrivePrefix) }

// CountQueues returns the number of queues, without the brokers' own.
func CountQueues(all []Queue) (n int) {
	for _, q := range pointers(all) {
		if !q.internal() {
			n++
		}
	}
	return n
}

// CountGroups returns the number of groups, without those that hold only the settings of a queue.
func CountGroups(groups []Group, queues []Queue) (n int) {
	isQueue := map[string]bool{}
	for _, q := range queues {
		isQueue[q.Name] = true
	}
	for _, g := range groups {
		if len(g.Offsets) > 0 || !isQueue[g.Name] {
			n++
		}
	}
	return n
}

// validate checks a queue against the partition counts of the manifest's topics.
func (q *Queue) validate(partitions map[string]int) error {
	for _, t := range q.Topics {
		if n := partitions[t.Topic]; n == 0 || n != len(t.Partitions) {
			return fmt.Errorf("queue %q has positions for %d partitions of topic %q, but the topic has %d",
				q.Name, len(t.Partitions), t.Topic, n)
		}
		for i, p := range t.Partitions {
			if !validSpans(p.Unfinished, p.Next) {
				return fmt.Errorf("queue %q has invalid unfinished offsets in %s/%d", q.Name, t.Topic, i)
			}
			if !validSpans(p.Kept, p.Next) {
				return fmt.Errorf("queue %q has invalid kept records in %s/%d", q.Name, t.Topic, i)
			}
			var delayed [][2]id.Offset
			for _, d := range p.Delays {
				delayed = append(delayed, [2]id.Offset{d.First, d.Next})
			}
			if !validSpans(delayed, p.Next) {
				return fmt.Errorf("queue %q has invalid delayed records in %s/%d", q.Name, t.Topic, i)
			}
			var at id.Offset
			for _, z := range p.Zones {
				if z.First < at || z.Next <= z.First || z.Next > p.Next || z.Count <= 0 || z.Count > int64(z.Next-z.First) {
					return fmt.Errorf("queue %q has invalid scheduled records in %s/%d", q.Name, t.Topic, i)
				}
				at = z.Next
			}
		}
	}
	return nil
}

// keepTopics returns the queues with only the topics for which keep is true, and without those
// queues that have none of them.
func keepTopics(all []Queue, keep func(topic string) bool) (kept []Queue) {
	for _, q := range all {
		q.Topics = slices.DeleteFunc(slices.Clone(q.Topics), func(t QueueTopic) bool { return !keep(t.Topic) })
		q.Unread = slices.DeleteFunc(slices.Clone(q.Unread), func(topic string) bool { return !keep(topic) })
		if len(q.Topics)+len(q.Unread) > 0 {
			kept = append(kept, q)
		}
	}
	return kept
}

// readQueues returns the queues' positions in the given topics.
func (b *creation) readQueues(ctx context.Context, topics []Topic) ([]Queue, error) {
	cluster, err := b.client.DescribeCluster(ctx)
	if err != nil || cluster.Level < int64(catalog.Queues) {
		return nil, err
	}
	listed, err := b.client.ListQueues(ctx)
	if err != nil {
		return nil, err
	}
	byID := map[client.TopicID]*Topic{}
	for _, t := range pointers(topics) {
		byID[t.ID] = t
	}
	var redrives, queues []Queue
	for _, q := range listed {
		redrives, queues = append(redrives, Queue{Name: redrivePrefix + q.Queue}), append(queues, Queue{Name: q.Queue, Unread: q.Unread})
	}
	// A redrive makes a record unfinished before it passes the record's dead letter. So its position
	// is read first: a redrive that runs meanwhile may be repeated after a restore, but is not lost.
	for _, step := range [][]Queue{redrives, queues} {
		err := task.Each(ctx, pointers(step), workers, func(ctx context.Context, q *Queue) error { return b.readQueue(ctx, q, byID) })
		if err != nil {
			return nil, err
		}
	}
	selected := map[string]bool{}
	for _, t := range pointers(topics) {
		selected[t.Name] = true
	}
	return keepTopics(append(queues, redrives...), func(topic string) bool { return selected[topic] }), nil
}

// readQueue fills in a queue's topics, if it exists. It retries while a partition has no leader.
func (b *creation) readQueue(ctx context.Context, q *Queue, topics map[client.TopicID]*Topic) error {
	for deadline := time.Now().Add(leaderTimeout); ; {
		described, err := b.client.ExportWholeQueue(ctx, q.Name)
		if errors.Is(err, protocol.CodeUnknownQueue) {
			return nil
		} else if err != nil {
			return err
		}
		if q.Topics, err = positionsOf(described, topics); err == nil || time.Now().After(deadline) {
			return err
		}
		if err := awaitRetry(ctx); err != nil {
			return err
		}
	}
}

func positionsOf(q *protocol.DescribeQueueResponse, topics map[client.TopicID]*Topic) (all []QueueTopic, err error) {
	for _, p := range q.Partitions {
		t := topics[p.TopicID]
		if t == nil || int(p.Partition) >= len(t.Partitions) {
			continue
		}
		if p.Err != nil {
			return nil, fmt.Errorf("cannot back up queue %q in %s/%d; repair the partition, or use --exclude-topic: %w",
				q.Queue, t.Name, p.Partition, p.Err)
		}
		if len(all) == 0 || all[len(all)-1].Topic != t.Name {
			all = append(all, QueueTopic{Topic: t.Name, Partitions: make([]QueuePosition, len(t.Partitions))})
		}
		if p.Started {
			position := &all[len(all)-1].Partitions[p.Partition]
			position.Next, position.Unfinished, position.Kept = p.Next, savedSpans(p.Unfinished), savedSpans(p.KeptOffsets)
			for _, d := range p.Delays {
				position.Delays = append(position.Delays, QueueDelay(d))
			}
			for i := 0; p.Schedule != nil && i < len(p.Schedule.Zones); i++ {
				position.Zones = append(position.Zones, QueueZone(p.Schedule.Zones[i]))
			}
		}
	}
	return all, nil
}

// queues returns the queues to restore, with their positions in the topics that are restored.
func (r *restoration) queues() []Queue {
	restored := map[string]bool{}
	for _, t := range r.topics {
		restored[t.Name] = true
	}
	return keepTopics(r.manifest.Queues, func(topic string) bool { return restored[topic] })
}

// restoreQueues creates the queues and sets their positions. The topics serve no worker yet, so a
// position that the cluster already has cannot reflect any work, and is replaced.
func (r *restoration) restoreQueues(ctx context.Context, queues []Queue) error {
	topics := map[string]*Topic{}
	for _, t := range pointers(r.topics) {
		topics[t.Name] = t
	}
	var resets []protocol.ResetQueueRequest
	for _, q := range queues {
		var names []string
		for _, t := range q.Topics {
			names = append(names, t.Topic)
			for i, p := range t.Partitions {
				reset := p.within(topics[t.Topic].Partitions[i])
				reset.Queue, reset.Topic, reset.Partitions = q.Name, t.Topic, []int32{int32(i)}
				resets = append(resets, reset)
			}
		}
		if err := r.recheckSchedule(ctx, q.Name); err != nil {
			return err
		}
		if err := r.client.RestoreQueue(ctx, q.Name, names); err != nil {
			return err
		}
	}
	for _, q := range queues {
		if len(q.Unread) == 0 {
			continue
		}
		if err := r.client.RestoreAwaitedTopics(ctx, q.Name, q.Unread); err != nil {
			return err
		}
	}
	return task.Each(ctx, resets, workers, r.resetQueue)
}

// savedSettings returns the settings of a queue in the backup.
func (r *restoration) savedSettings(queue string) map[string]string {
	if i := slices.IndexFunc(r.manifest.Groups, func(g Group) bool { return g.Name == queue }); i >= 0 {
		return r.manifest.Groups[i].Settings
	}
	return nil
}

// within returns the reset that restores a position in a partition. The partition can end below the
// position, and the offsets after its end will be given to new records.
func (p QueuePosition) within(bounds Partition) protocol.ResetQueueRequest {
	reset := protocol.ResetQueueRequest{To: protocol.ResetOffset, Offset: bounds.position(p.Next)}
	end := min(reset.Offset, bounds.End)
	reset.Unfinished, reset.KeptOffsets = spansWithin(p.Unfinished, bounds.Start, end), spansWithin(p.Kept, bounds.Start, end)
	for _, z := range p.Zones {
		reset.Zones = append(reset.Zones, protocol.QueueZone(z)) // the broker clips them
	}
	for _, d := range p.Delays {
		reset.Delays = append(reset.Delays, protocol.QueueDelay(d)) // likewise
	}
	return reset
}

func (r *restoration) resetQueue(ctx context.Context, reset protocol.ResetQueueRequest) error {
	results, err := r.client.ResetQueue(ctx, reset)
	if err == nil && len(results) > 0 && results[0].Err != nil {
		err = results[0].Err
	}
	switch {
	case errors.Is(err, protocol.CodeQueueInUse):
		return queueInUse(reset.Queue)
	case err != nil:
		return fmt.Errorf("cannot restore the position of queue %q in %s/%d: %w",
			reset.Queue, reset.Topic, reset.Partitions[0], err)
	}
	return nil
}

func queueInUse(name string) error {
	return fmt.Errorf("cannot restore the positions of queue %q, because it is in use; "+
		"stop its workers and run the restore again", name)
}
