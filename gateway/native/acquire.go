package native

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

const (
	// acquireReserve is what an Acquire reserves for batches in advance. It is small, because many
	// workers share a connection, and waiting ones must not keep it from reading acknowledgements.
	acquireReserve = 64 << 10
	// briefDeliveryBytes is the size up to which batches are sent without a look inside.
	briefDeliveryBytes = 2 << 10
	// startTimeout is how long a request that only starts a queue waits for its partitions.
	startTimeout = 2 * time.Second
)

var acquireAPI = api{
	number: protocol.APIAcquire, ordering: afterChanges,
	needs: workerNeeds, run: by((*Session).acquire),
	knows: knowing(func(seen exchange.CatalogView, r *protocol.AcquireRequest) bool {
		return knowsQueue(seen, r.Queue, r.Topics...) && knowsAcks(seen, r.Acks)
	}),
	size: sized(func(_ *Session, r *protocol.AcquireRequest, state *catalog.State) int {
		return acquireReserve + queuePartBytes*(len(r.Acks)+queuePartitions(state, r.Queue, r.Topics...))
	}),
	errors: func(m protocol.Message) []protocol.Code {
		resp := m.(*protocol.AcquireResponse)
		codes := ackCodes(resp.Acks)
		for i := range resp.Deliveries {
			if err := resp.Deliveries[i].Err; err != nil {
				codes = append(codes, err.Code)
			}
		}
		if resp.Err != nil {
			codes = append(codes, resp.Err.Code)
		}
		return codes
	},
}

func (s *Session) acquire(c call, r *protocol.AcquireRequest, seen exchange.CatalogView) {
	topics, err := acquiredTopics(seen, r)
	if err != nil {
		c.reject(s.queueError(r.Queue, err))
		return
	}
	rotation := s.rotation(r.Queue, topics)
	if r.MaxRecords > 0 && knowsQueue(seen, r.Queue, r.Topics...) {
		s.take(c, r, seen, topics, rotation)
		return
	}
	timeout := startTimeout
	if r.MaxRecords > 0 {
		timeout = exchange.StallTime
	}
	s.queues.StartForWorker(r.Queue, topicIDs(topics), timeout, func(err error) {
		if err != nil {
			c.reject(s.queueError(r.Queue, err))
			return
		}
		seen.State = s.broker.Catalog()
		s.run(func() { s.take(c, r, seen, topics, rotation) })
	})
}

// acquiredTopics checks a request, and returns the topics that it reads.
func acquiredTopics(seen exchange.CatalogView, r *protocol.AcquireRequest) (topics []*catalog.Topic, err error) {
	if err := checkQueue(seen, r.Queue, false); err != nil {
		return nil, err
	}
	if r.Existing || len(r.Topics) == 0 {
		topics, err = queueTopics(seen, r.Queue, r.Topics)
	} else {
		topics, err = resolveTopics(seen, r.Topics)
	}
	if err == nil && len(topics) == 0 {
		err = fmt.Errorf("the queue has no topic that exists and that this client may read: %w", queues.ErrUnknown)
	}
	return topics, cmp.Or(err, checkServing(seen, topics))
}

func (s *Session) rotation(queue string, topics []*catalog.Topic) *exchange.Rotation {
	if s.sharedRotation != nil {
		return s.sharedRotation(queue, topics)
	}
	return s.rotations.Of(queue, topics)
}

// take performs an Acquire on a queue that is open for the topics.
func (s *Session) take(c call, r *protocol.AcquireRequest, seen exchange.CatalogView, topics []*catalog.Topic,
	rotation *exchange.Rotation,
) {
	request := exchange.AcquireRequest{
		Queue: r.Queue, MaxRecords: int(r.MaxRecords), Rotation: rotation,
		MaxBytes: c.quota.FetchBytes(min(cmp.Or(int(r.MaxBytes), s.limits.FetchBytes), s.limits.FetchBytes)),
		Parking:  s.parking, Hold: c.hold, Reserved: acquireReserve,
	}
	if wait := min(int(r.WaitMillis), s.limits.WaitMillis); wait > 0 {
		request.Until = s.broker.Now().Elapsed + time.Duration(wait)*time.Millisecond
	}
	if request.MaxRecords > 0 && c.quota.AdmitFetch() != nil {
		request.MaxRecords, request.Until = 0, 0
	}
	count := 0
	for _, t := range topics {
		count += len(t.Partitions)
	}
	parts := make([]exchange.QueuePart, 0, count)
	for _, t := range topics {
		queue := seen.QueueID(r.Queue, t.ID)
		for n := range t.Partitions {
			// Without an ID, the queue has just been deleted. It must not be opened again.
			p := id.Partition{Topic: t.ID, Number: int32(n)}
			parts = append(parts, exchange.QueuePart{Partition: p, Queue: queue, AckOnly: queue == 0})
		}
	}
	var acks []placedAck
	acks, request.Parts = sortAcks(seen, r.Queue, r.Acks, parts, func(p id.Partition) (part int) {
		for _, t := range topics {
			if t.ID == p.Topic && int(p.Number) < len(t.Partitions) {
				return part + int(p.Number)
			}
			part += len(t.Partitions)
		}
		return -1
	})
	for _, at := range acks {
		if at.err != nil {
			request.Until = 0
		}
	}
	s.queues.Acquire(request, func(a *exchange.Acquisition) {
		s.recheckAcquired(a, seen)
		brief := len(acks) <= exchange.BriefParts && count <= exchange.BriefParts && a.Bytes() <= briefDeliveryBytes
		c.send(&response{call: c, brief: brief, build: func() (protocol.Message, *protocol.Error) {
			resp := &protocol.AcquireResponse{Acks: s.ackResults(r.Acks, acks, a.Parts), Deliveries: s.deliveries(a, seen)}
			for i := range resp.Deliveries {
				c.quota.ChargeFetch(resp.Deliveries[i].Batches)
			}
			s.trackAcquired(a, resp.Deliveries)
			if limit := (*exchange.LimitError)(nil); errors.As(a.Refusal, &limit) {
				resp.Err = s.throttled(limit)
			}
			return resp, nil
		}})
	})
}

// recheckAcquired returns the records that the client may no longer read, because users and ACLs may
// have changed during the wait.
func (s *Session) recheckAcquired(a *exchange.Acquisition, seen exchange.CatalogView) {
	security := s.broker.Catalog().Security
	if security == seen.Security {
		return
	}
	denied := s.identity.CheckGroup(security, seen.Needs, a.Queue)
	for i := range a.Parts {
		p := &a.Parts[i]
		if t := seen.Topics.At(p.Partition.Topic); t != nil && len(p.Acquired) > 0 {
			if p.Err = cmp.Or(denied, s.identity.CheckTopic(security, seen.Needs, string(t.Name))); p.Err != nil {
				a.Return(p)
			}
		}
	}
}

// deliveries lists the partitions that have records or an error.
func (s *Session) deliveries(a *exchange.Acquisition, seen exchange.CatalogView) (all []protocol.Delivery) {
	for n := range a.Parts {
		p := &a.Parts[a.Turn(n)]
		t := seen.Topics.At(p.Partition.Topic)
		if len(p.Acquired) == 0 && p.Err == nil || t == nil {
			continue
		}
		d := protocol.Delivery{Topic: string(t.Name), TopicID: t.ID, Partition: p.Partition.Number}
		if p.Err != nil {
			d.Err = s.readError(subjectPartition(d.Topic, d.Partition), p.Err)
			all = append(all, d)
			continue
		}
		d.QueueID, d.Lock, d.LockMillis = uint64(p.Queue), uint64(p.Lock), p.LockDuration.Milliseconds()
		d.Suspect = p.Suspect
		d.Batches = s.shared.Excerpts.Cut(p.Partition, p.Batches, p.Acquired)
		d.Acquired = make([]protocol.AcquiredRecords, len(p.Acquired))
		for i, r := range p.Acquired {
			d.Acquired[i] = protocol.AcquiredRecords{Offset: r.First, Count: int32(r.Len()), Deliveries: int32(r.Count)}
		}
		all = append(all, d)
	}
	return all
}
