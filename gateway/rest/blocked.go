package rest

import (
	"encoding/json"
	"slices"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// blockedPartition is a partition in which an open transaction hides the records from Offset on.
type blockedPartition struct {
	Topic     string    `json:"topic"`
	Partition int32     `json:"partition"`
	Offset    id.Offset `json:"offset"`
}

// appendBlocked adds the field "blocked" to an object, unless the list is empty.
func appendBlocked(b []byte, blocked []blockedPartition) []byte {
	if len(blocked) == 0 {
		return b
	}
	list, _ := json.Marshal(blocked) // cannot fail
	return append(append(b, `,"blocked":`...), list...)
}

// blocked returns the partitions in which the cursor waits for an open transaction, in order.
func (r *reader) blocked(g group) (all []blockedPartition) {
	for i := range g.partitions {
		if p := &g.partitions[i]; p.StableOffset < p.LogEnd && *r.offset(p.Partition) >= p.HighWatermark {
			all = append(all, blockedPartition{r.name, p.Partition, p.StableOffset})
		}
	}
	slices.SortFunc(all, func(a, b blockedPartition) int { return int(a.Partition - b.Partition) })
	return all
}

// appendBlockedEvent adds an event if a stream waits for other transactions than it has reported.
func (r *reader) appendBlockedEvent(g group) {
	blocked := r.blocked(g)
	if g.stalled != nil || slices.Equal(blocked, r.reported) {
		return
	}
	r.reported = blocked
	list, _ := json.Marshal(append([]blockedPartition{}, blocked...)) // cannot fail
	r.out = append(r.out, "event: blocked\ndata: {\"blocked\":"+string(list)+"}\n\n"...)
}

// partitionsPerLookup limits the partitions in one ListOffsets request.
const partitionsPerLookup = 1000

// transactionLog is the internal topic that a cluster has once any client has used transactions.
const transactionLog = "__transactions"

// blockedQueue returns the partitions in which open transactions hide records from an acquire. It omits
// those that do not respond, because the next acquire reports them as an error.
func (c *call) blockedQueue(topics []string) (all []blockedPartition) {
	state := c.Broker.Catalog()
	q := state.Queue(c.name)
	if q == nil || state.Topic(transactionLog) == nil {
		return nil
	}
	var wanted []protocol.OffsetPartition
	for topic := range q.Topics.Keys() {
		t := state.Topics.At(topic)
		config, _ := state.QueueConfig(state.QueueID(c.name, topic))
		if config == nil || !config.ReadCommitted || len(topics) > 0 && !slices.Contains(topics, string(t.Name)) {
			continue
		}
		for n := range t.Partitions {
			wanted = append(wanted, protocol.OffsetPartition{
				Topic: string(t.Name), Partition: int32(n), At: protocol.OffsetLatest, Time: protocol.NoTimestamp,
			})
		}
	}
	for part := range slices.Chunk(wanted, partitionsPerLookup) {
		var resp protocol.ListOffsetsResponse
		if c.request(&protocol.ListOffsetsRequest{Partitions: part}, &resp) != nil {
			break
		}
		for _, p := range resp.Partitions {
			if p.Err == nil && p.StableOffset < p.LogEnd {
				all = append(all, blockedPartition{p.Topic, p.Partition, p.StableOffset})
			}
		}
	}
	return all
}
