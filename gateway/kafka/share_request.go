package kafka

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// maxShareMemberBytes is Kafka's limit on a member ID, which is the length of a UUID.
const maxShareMemberBytes = 36

// sharePartBytes bounds the memory that a fetch takes for a partition of its session, without batches:
// its parts, its request to the leader, and its place in the response with an error message.
const sharePartBytes = 1024

var (
	errRenewDisabled = fmt.Errorf("the group has share.renew.acknowledge.enable=false, so locks cannot be renewed: %w",
		queues.ErrLockLost)
	errAcksTwice = fmt.Errorf("the request lists acknowledgements for the same partition twice: %w",
		errInvalidRequest)
	errTopicDeleted = fmt.Errorf("the topic was deleted: %w", partitions.ErrUnknownTopic)
)

// shareRequest is a ShareFetch or a ShareAcknowledge in progress.
type shareRequest struct {
	call    *call
	isFetch bool
	group   string
	epoch   int32
	seen    exchange.CatalogView // as it was when the request began
	// batchSize is the BatchSize of a fetch, or 0 if its acquire mode ignores that.
	batchSize int

	turn    shareTurn
	release []shareKey  // with the final epoch: where the session may hold locks
	parts   []sharePart // ascending and distinct, once the request has entered its session

	err            error // of the whole request
	throttleMillis int32
	lockDuration   time.Duration
}

// sharePart is one partition of a shareRequest.
type sharePart struct {
	shareKey
	topic        string       // empty if the topic is unknown
	partition    id.Partition // zero if the topic is unknown
	fetches      bool
	acknowledges bool
	acks         []queues.Ack // nil if ackErr is set before they are sent

	err, ackErr error
	acquired    []queues.Acquired
	batches     [][]byte
}

func (p *sharePart) bytes() (n int) {
	for _, b := range p.batches {
		n += len(b)
	}
	return n
}

// mayHoldLocks reports whether the finished request may have taken or renewed locks in the partition.
func (p *sharePart) mayHoldLocks() bool {
	return len(p.acquired) > 0 || errors.Is(p.err, partitions.ErrOutcomeUnknown) || renewsLocks(p.acks)
}

func renewsLocks(acks []queues.Ack) bool {
	return slices.ContainsFunc(acks, func(a queues.Ack) bool { return a.Type == queues.AckRenew })
}

// addAcks adds a batch of acknowledgements. An invalid batch fails all of its partition's.
func (r *shareRequest) addAcks(key shareKey, b *ackBatch, renews bool) {
	if n := len(r.parts); n == 0 || r.parts[n-1].shareKey != key {
		r.parts = append(r.parts, sharePart{shareKey: key, acknowledges: true})
	}
	if p := &r.parts[len(r.parts)-1]; p.ackErr == nil {
		p.acks, p.ackErr = appendAcks(p.acks, b, renews)
	}
}

// check returns an error unless the names are valid and the client may read from the group. As in
// Kafka, an empty group ID gets a session in which every partition fails.
func (r *shareRequest) check(group, member *string) error {
	if err := exchange.ValidateQueueName(r.group); err != nil && (group == nil || *group != "") {
		return fmt.Errorf("%v: %w", err, errInvalidRequest)
	}
	if err := r.call.checkGroup(r.group); err != nil {
		return err
	}
	if n := len(orEmpty(member)); n == 0 || n > maxShareMemberBytes {
		return fmt.Errorf("the member ID has %d bytes: must be 1 to %d: %w", n, maxShareMemberBytes, errInvalidRequest)
	}
	return nil
}

// enter advances the member's session, and adds the partitions that it fetches to the parts.
func (r *shareRequest) enter(member string, change shareChange) (err error) {
	s := r.call.session
	key := shareSessionKey{s.sessionOwner(), r.group, member}
	var session *shareSession
	if r.epoch == 0 {
		session, err = s.shareSessions.open(key, s)
	} else {
		session, err = s.shareSessions.find(key)
	}
	if err != nil {
		return err
	}
	change.epoch, change.now = r.epoch, s.cfg.Broker.Now().Elapsed
	var keys []shareKey
	if r.turn, keys, err = session.advance(change); err != nil {
		return err
	}
	if r.epoch == finalEpoch {
		r.release, keys = keys, nil
	}
	// The request's length says nothing about the size of its session. The memory stays held while it waits.
	if len(keys) > 0 && !r.call.tryReserve(len(keys)*sharePartBytes) {
		keys, r.turn.fetch, r.throttleMillis = nil, 0, int32(s.cfg.Shared.ThrottleMillis())
	}
	r.merge(keys)
	return nil
}

// merge combines the acknowledged parts with the partitions to fetch, which are in ascending order.
func (r *shareRequest) merge(keys []shareKey) {
	acked := r.parts
	slices.SortFunc(acked, func(a, b sharePart) int { return a.compare(b.shareKey) })
	r.parts = make([]sharePart, 0, max(len(keys), len(acked)))
	for _, p := range acked {
		if n := len(r.parts) - 1; n >= 0 && r.parts[n].shareKey == p.shareKey {
			r.parts[n].acks, r.parts[n].ackErr = nil, errAcksTwice
			continue
		}
		for ; len(keys) > 0 && keys[0].compare(p.shareKey) <= 0; keys = keys[1:] {
			p.fetches = keys[0] == p.shareKey
			if !p.fetches {
				r.parts = append(r.parts, sharePart{shareKey: keys[0], fetches: true})
			}
		}
		r.parts = append(r.parts, p)
	}
	for _, k := range keys {
		r.parts = append(r.parts, sharePart{shareKey: k, fetches: true})
	}
}

// resolve finds the parts' topics, and checks the client's ACLs for them. It returns the group's
// settings.
func (r *shareRequest) resolve() (config *queues.Config) {
	var topic *catalog.Topic
	var topicErr error
	for i := range r.parts {
		p := &r.parts[i]
		if i == 0 || p.topicID != r.parts[i-1].topicID {
			if topic, topicErr = r.findTopic(p.topicID); topicErr == nil && config == nil {
				config, _ = r.seen.QueueConfig(r.seen.QueueID(r.group, topic.ID))
			}
		}
		p.err = topicErr
		if topicErr == nil {
			p.topic, p.partition = string(topic.Name), id.Partition{Topic: topic.ID, Number: p.number}
			p.err = r.seen.Serves(topic, p.number)
		}
	}
	if config == nil {
		config = new(r.seen.QueueSettings(r.group))
	}
	return config
}

func (r *shareRequest) findTopic(uuid [16]byte) (*catalog.Topic, error) {
	if t := find(r.seen.State, nil, uuid); t != nil {
		return t, hideName(r.seen, string(t.Name), r.seen.CheckTopic(string(t.Name)))
	}
	if topic, ours := topicOf(r.seen.Cluster, uuid); ours && topic < r.seen.NextTopic {
		return nil, errTopicDeleted
	}
	return nil, errUnknownTopicID
}

// run sends the request to the partitions, and responds when it has finished. a holds its limits.
func (r *shareRequest) run(a exchange.AcquireRequest) {
	s, session := r.call.session, r.turn.session
	config := r.resolve()
	r.lockDuration = config.LockDuration
	a.Queue, a.Holder, a.Parking, a.Hold = r.group, session.holder, s.parking, r.call.hold
	if a.MaxRecords > 0 {
		a.Rotation = r.turn.rotation
	}
	a.Parts = make([]exchange.QueuePart, len(r.parts))
	for i := range r.parts {
		p := &r.parts[i]
		if !config.Renew && renewsLocks(p.acks) {
			p.acks, p.ackErr = nil, errRenewDisabled
		}
		a.Parts[i] = (exchange.QueuePart{Acks: p.acks, AckOnly: !p.fetches, Err: p.err})
		if p.err == nil {
			a.Parts[i].Partition = p.partition // the rotation must not remember partitions that do not exist
		}
	}
	if running := s.queues.Acquire(a, r.finish); a.MaxRecords > 0 {
		r.turn.waiting(running.GiveUp)
	}
}

// finish takes the results and responds.
func (r *shareRequest) finish(a *exchange.Acquisition) {
	c, s := r.call, r.call.session
	r.recheck(a)
	for i := range r.parts {
		p, result := &r.parts[i], &a.Parts[i]
		p.err, p.acquired, p.batches = result.Err, splitAtBatches(result.Acquired, result.Batches, r.batchSize), result.Batches
		for j := 0; p.ackErr == nil && j < len(p.acks); j++ {
			p.ackErr = result.AckResult(j)
		}
		if len(p.acquired) > 0 { // the leader may have other settings than this broker, for a moment
			r.lockDuration = min(r.lockDuration, cmp.Or(result.LockDuration, r.lockDuration))
		}
	}
	if r.epoch == finalEpoch {
		s.releaseLocks(r.turn.session, r.release)
	} else if !r.turn.finish(r.parts, s.cfg.Broker.Now().Elapsed+r.lockDuration) {
		a.ReturnAll()
		for i := range r.parts {
			r.parts[i].acquired, r.parts[i].batches = nil, nil
		}
	}
	if a.Refusal != nil {
		r.throttleMillis = int32(s.cfg.Shared.ThrottleMillis())
	}
	r.track()
	// Only the first response of a session lists partitions without records, errors or
	// acknowledgements.
	bytes := 0
	r.parts = slices.DeleteFunc(r.parts, func(p sharePart) bool {
		bytes += p.bytes()
		c.quota.ChargeFetch(p.batches)
		if !p.fetches {
			return !p.acknowledges
		}
		return r.epoch != 0 && !p.acknowledges && p.err == nil && len(p.acquired) == 0
	})
	c.brief = len(r.parts) <= exchange.BriefParts && bytes <= briefFetchBytes
	c.send(r.frame)
}

// recheck returns the records that the client may no longer read, because its ACLs may have changed
// while the request waited.
func (r *shareRequest) recheck(a *exchange.Acquisition) {
	if a.Records() == 0 || r.call.session.cfg.Broker.Catalog().Security == r.seen.Security {
		return
	}
	now, groupErr := r.call.view(nil), r.call.checkGroup(r.group)
	for i := range a.Parts {
		if p := &a.Parts[i]; len(p.Acquired) > 0 {
			// The client's next request reports a missing ACL for the group, which has no code here.
			if p.Err = now.CheckTopic(r.parts[i].topic); p.Err != nil || groupErr != nil {
				a.Return(p)
			}
		}
	}
}

// reject responds with the error of the whole request.
func (r *shareRequest) reject() {
	r.parts, r.call.brief = nil, true
	r.call.send(r.frame)
}
