package native

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// queuePartBytes bounds the memory of one acknowledgement or partition of a worker's request.
const queuePartBytes = 512

var workerNeeds = access.Needs{Group: catalog.OperationRead, Topic: catalog.OperationRead}

var acknowledgeAPI = api{
	number: protocol.APIAcknowledge, ordering: afterChanges,
	needs: workerNeeds, run: by((*Session).acknowledge),
	knows: knowing(func(seen exchange.CatalogView, r *protocol.AcknowledgeRequest) bool {
		return knowsQueue(seen, r.Queue) && knowsAcks(seen, r.Acks)
	}),
	size: sized(func(_ *Session, r *protocol.AcknowledgeRequest, _ *catalog.State) int {
		return queuePartBytes * len(r.Acks)
	}),
	errors: func(m protocol.Message) []protocol.Code { return ackCodes(m.(*protocol.AcknowledgeResponse).Acks) },
}

func knowsAcks(seen exchange.CatalogView, acks []protocol.Ack) bool {
	return !slices.ContainsFunc(acks, func(a protocol.Ack) bool {
		return !seen.Knows(a.Topic, 0, a.Partition) || queues.ID(a.QueueID) > seen.LastQueue
	})
}

func ackCodes(results []protocol.AckResult) (codes []protocol.Code) {
	for _, r := range results {
		if r.Err != nil {
			codes = append(codes, r.Err.Code)
		}
	}
	return codes
}

func (s *Session) acknowledge(c call, r *protocol.AcknowledgeRequest, seen exchange.CatalogView) {
	if err := checkQueue(seen, r.Queue, false); err != nil {
		c.reject(s.queueError(r.Queue, err))
		return
	}
	acks, parts := sortAcks(seen, r.Queue, r.Acks, nil, func(id.Partition) int { return -1 })
	s.queues.Acknowledge(r.Queue, queues.Holder{}, parts, func(parts []exchange.QueuePart) {
		c.send(&response{call: c, brief: len(r.Acks) <= exchange.BriefParts, build: func() (protocol.Message, *protocol.Error) {
			return &protocol.AcknowledgeResponse{Acks: s.ackResults(r.Acks, acks, parts)}, nil
		}})
	})
}

var ackTypes = [...]queues.AckType{
	protocol.AckAccept: queues.AckAccept, protocol.AckRelease: queues.AckRelease, protocol.AckReject: queues.AckReject,
	protocol.AckRenew: queues.AckRenew, protocol.AckReturn: queues.AckReturn,
}

// placedAck says where an acknowledgement of a request went.
type placedAck struct {
	request     int // index in the request
	part, index int // in the parts, and in that part's Acks
	err         error
}

// sortAcks adds a request's valid acknowledgements to the parts of their partitions. partOf returns
// the index of a partition's part, or -1 if one must be appended.
func sortAcks(seen exchange.CatalogView, queue string, acks []protocol.Ack, parts []exchange.QueuePart,
	partOf func(id.Partition) int,
) ([]placedAck, []exchange.QueuePart) {
	placed := make([]placedAck, len(acks))
	for i := range placed {
		placed[i].request = i
	}
	slices.SortStableFunc(placed, func(x, y placedAck) int {
		a, b := &acks[x.request], &acks[y.request]
		return cmp.Or(strings.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Offset, b.Offset))
	})
	part := -1
	for i := range placed {
		at, a := &placed[i], &acks[placed[i].request]
		var p id.Partition
		if p, at.err = checkAck(seen, queue, a); at.err != nil {
			continue
		}
		if part < 0 || parts[part].Partition != p {
			part = partOf(p)
			if part < 0 {
				part, parts = len(parts), append(parts, exchange.QueuePart{Partition: p, AckOnly: true})
			}
			parts[part].Queue = queues.ID(a.QueueID)
		}
		at.part, at.index = part, len(parts[part].Acks)
		parts[part].Acks = append(parts[part].Acks, queues.Ack{
			Span: queues.Span{First: a.Offset, Next: a.Offset + id.Offset(a.Count)},
			Type: ackTypes[a.Type], Lock: queues.Lock(a.Lock),
			Delay:  time.Duration(a.DelayMillis) * time.Millisecond,
			Reason: strings.ToValidUTF8(a.Reason[:min(len(a.Reason), queues.MaxReasonBytes)], ""),
		})
	}
	return placed, parts
}

func checkAck(seen exchange.CatalogView, queue string, a *protocol.Ack) (id.Partition, error) {
	t, err := seen.ResolveRecords(a.Topic, 0, a.Partition)
	switch {
	case err != nil:
		return id.Partition{}, err
	case seen.QueueID(queue, t.ID) != queues.ID(a.QueueID):
		// Lock numbers are unique only within an ID, so the acknowledgement could match another delivery.
		err = unlessStale(seen, fmt.Errorf("the queue or the topic was deleted or replaced after this delivery: %w", queues.ErrUnknown))
	case a.DelayMillis > queues.MaxDelay.Milliseconds():
		err = fmt.Errorf("a delay of %d ms exceeds the limit of %v: %w", a.DelayMillis, queues.MaxDelay, queues.ErrInvalid)
	}
	return id.Partition{Topic: t.ID, Number: a.Partition}, err
}

// ackResults returns the results of a request's acknowledgements, in its order.
func (s *Session) ackResults(acks []protocol.Ack, placed []placedAck, parts []exchange.QueuePart) []protocol.AckResult {
	results := make([]protocol.AckResult, len(acks))
	for _, at := range placed {
		a, result := &acks[at.request], &results[at.request]
		if at.err == nil {
			at.err = parts[at.part].AckResult(at.index)
			if a.Type == protocol.AckRelease {
				result.DeliveryLimit = s.deliveryLimit(queues.ID(a.QueueID))
			}
		}
		if at.err != nil {
			result.Err = s.clientError(subjectPartition(a.Topic, a.Partition), at.err)
		} else if a.Type == protocol.AckRenew {
			result.LockMillis = parts[at.part].LockDuration.Milliseconds()
		}
	}
	return results
}

// deliveryLimit returns a queue's delivery limit, or 0 if the queue has just been deleted.
func (s *Session) deliveryLimit(queue queues.ID) int32 {
	if config, _ := s.broker.Catalog().QueueConfig(queue); config != nil {
		return int32(config.DeliveryLimit)
	}
	return 0
}
