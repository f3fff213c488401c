package kafka

import (
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// renewFrom is the first version of ShareFetch and ShareAcknowledge that can renew locks.
const renewFrom = 2

// The acquire modes of a ShareFetch.
const (
	batchOptimized = 0 // MaxRecords is rounded up to the end of a batch
	recordLimit    = 1
)

var shareFetchAPI = api{
	key: 78, name: "ShareFetch", minVersion: 1, maxVersion: 2, flexible: 0,
	shape: []field{
		text, text, fixed(24), fixed(2).From(2),
		list(fixed(16), list(fixed(4), list(fixed(16), values(fixed(1))))), list(fixed(16), values(fixed(4))),
	},
	needs: access.Needs{Group: catalog.OperationRead, Topic: catalog.OperationRead},
	allowed: checking(func(_ *call, seen exchange.CatalogView, r *kmsg.ShareFetchRequest) bool {
		return allowedGroup(seen, orEmpty(r.GroupID)) && allowedAll(r.Topics, func(t *kmsg.ShareFetchRequestTopic) bool {
			return allowedShare(seen, t.TopicID)
		})
	}),
	ordering: polling,
	serve:    by((*Session).shareFetch),
	describe: describing(func(d *exchange.Description, r *kmsg.ShareFetchRequest) {
		d.MayWait, d.About = duration(r.MaxWaitMillis), fmt.Sprintf("group %q", orEmpty(r.GroupID))
	}),
}

// shareFetch applies acknowledgements, and then locks records in the partitions of the member's session.
func (s *Session) shareFetch(c *call, req *kmsg.ShareFetchRequest) {
	r := &shareRequest{call: c, isFetch: true, group: orEmpty(req.GroupID), epoch: req.ShareSessionEpoch, seen: c.view(nil)}
	change := shareChange{fetches: req.MaxRecords > 0 && req.MaxBytes > 0}
	for i := range req.Topics {
		t := &req.Topics[i]
		for j := range t.Partitions {
			p := &t.Partitions[j]
			key := shareKey{t.TopicID, p.Partition}
			change.add = append(change.add, key)
			for k := range p.AcknowledgementBatches {
				r.addAcks(key, &p.AcknowledgementBatches[k], req.IsRenewAck)
			}
		}
	}
	for _, t := range req.ForgottenTopicsData {
		for _, number := range t.Partitions {
			change.forget = append(change.forget, shareKey{t.TopicID, number})
		}
	}
	if r.err = r.check(req.GroupID, req.MemberID); r.err == nil {
		r.err = checkShareFetch(req, len(r.parts) > 0)
	}
	if r.err == nil {
		r.err = r.enter(*req.MemberID, change)
	}
	if r.err != nil {
		r.reject()
		return
	}
	a := exchange.AcquireRequest{WholeBatches: req.ShareAcquireMode == batchOptimized}
	if a.WholeBatches {
		r.batchSize = max(int(req.BatchSize), 1)
	}
	if r.turn.fetch != 0 {
		limits := &s.cfg.Limits
		a.MaxRecords, a.MaxBytes = int(req.MaxRecords), c.quota.FetchBytes(min(int(req.MaxBytes), limits.FetchBytes))
		if wait := min(int(req.MaxWaitMillis), limits.WaitMillis); wait > 0 && req.MinBytes > 0 {
			a.MinBytes = int(req.MinBytes)
			a.Until = s.cfg.Broker.Now().Elapsed + time.Duration(wait)*time.Millisecond
		}
		a.Reserved = limits.FetchReserve(a.MaxBytes)
		if c.quota.AdmitFetch() != nil || !c.tryReserve(a.Reserved) {
			a, r.throttleMillis = exchange.AcquireRequest{}, int32(s.cfg.Shared.ThrottleMillis())
		}
	}
	r.run(a)
}

// splitAtBatches splits the ranges of first deliveries as Kafka does for a BatchSize: a range ends at the
// first batch boundary at which it has that many records. Locks are not kept by range, so clients may
// still acknowledge any part.
func splitAtBatches(all []queues.Acquired, batches [][]byte, size int) []queues.Acquired {
	if size == 0 || !slices.ContainsFunc(all, func(a queues.Acquired) bool { return a.Len() > size }) {
		return all
	}
	var split []queues.Acquired
	for _, a := range all {
		for ; len(batches) > 0; batches = batches[1:] {
			end := exchange.NextOffset(batches[0])
			if end >= a.Next {
				break
			}
			if head := (queues.Span{First: a.First, Next: end}); a.Count == 1 && head.Len() >= size {
				split, a.First = append(split, queues.Acquired{Span: head, Count: 1}), end
			}
		}
		split = append(split, a)
	}
	return split
}

// checkShareFetch returns an error if the fields of a request contradict each other.
func checkShareFetch(r *kmsg.ShareFetchRequest, acknowledges bool) error {
	switch {
	case r.ShareAcquireMode != batchOptimized && r.ShareAcquireMode != recordLimit:
		return fmt.Errorf("unknown acquire mode %d: %w", r.ShareAcquireMode, errInvalidRequest)
	case r.IsRenewAck && (r.MaxWaitMillis != 0 || r.MinBytes != 0 || r.MaxBytes != 0 || r.MaxRecords != 0):
		return fmt.Errorf("MaxWaitMs, MinBytes, MaxBytes and MaxRecords must be 0 if IsRenewAck is set: %w",
			errInvalidRequest)
	case r.ShareSessionEpoch == 0 && acknowledges:
		return fmt.Errorf("a request that opens a share session cannot acknowledge records: %w", errInvalidRequest)
	}
	return nil
}

var shareAcknowledgeAPI = api{
	key: 79, name: "ShareAcknowledge", minVersion: 1, maxVersion: 2, flexible: 0,
	shape: []field{
		text, text, fixed(4), fixed(1).From(2), list(fixed(16), list(fixed(4), list(fixed(16), values(fixed(1))))),
	},
	needs: access.Needs{Group: catalog.OperationRead, Topic: catalog.OperationRead},
	allowed: checking(func(_ *call, seen exchange.CatalogView, r *kmsg.ShareAcknowledgeRequest) bool {
		return allowedGroup(seen, orEmpty(r.GroupID)) && allowedAll(r.Topics, func(t *kmsg.ShareAcknowledgeRequestTopic) bool {
			return allowedShare(seen, t.TopicID)
		})
	}),
	ordering: committing,
	serve:    by((*Session).shareAcknowledge),
	describe: describing(func(d *exchange.Description, r *kmsg.ShareAcknowledgeRequest) {
		d.About = fmt.Sprintf("group %q", orEmpty(r.GroupID))
	}),
}

// shareAcknowledge applies acknowledgements. It cannot open a session.
func (s *Session) shareAcknowledge(c *call, req *kmsg.ShareAcknowledgeRequest) {
	r := &shareRequest{call: c, group: orEmpty(req.GroupID), epoch: req.ShareSessionEpoch, seen: c.view(nil)}
	for i := range req.Topics {
		t := &req.Topics[i]
		for j := range t.Partitions {
			p := &t.Partitions[j]
			for k := range p.AcknowledgementBatches {
				r.addAcks(shareKey{t.TopicID, p.Partition}, (*ackBatch)(&p.AcknowledgementBatches[k]), req.IsRenewAck)
			}
		}
	}
	switch r.err = r.check(req.GroupID, req.MemberID); {
	case r.err != nil:
	case r.epoch == 0:
		r.err = fmt.Errorf("%w 0: only ShareFetch opens a session", errShareEpoch)
	default:
		r.err = r.enter(*req.MemberID, shareChange{})
	}
	if r.err != nil {
		r.reject()
		return
	}
	r.run(exchange.AcquireRequest{})
}

// closeShareSessions closes the sessions of a connection that has ended.
func (s *Session) closeShareSessions() {
	for _, session := range s.shareSessions.removeOf(s) {
		s.releaseLocks(session, session.close())
	}
}

// releaseLocks makes the records that a closed session holds available again. If that fails, the locks
// expire, or the member's next session releases them.
func (s *Session) releaseLocks(session *shareSession, keys []shareKey) {
	state := s.cfg.Broker.Catalog()
	for _, k := range keys {
		if t := find(state, nil, k.topicID); t != nil {
			release := queues.Request{Op: queues.OpReleaseAll, Holder: session.holder}
			s.queues.Do(session.key.group, id.Partition{Topic: t.ID, Number: k.number}, release, func(queues.Answer) {})
		}
	}
}

// allowedShare is call.allowed for the topics of a ShareFetch or a ShareAcknowledge.
func allowedShare(seen exchange.CatalogView, topicID [16]byte) bool {
	t := find(seen.State, nil, topicID)
	return t != nil && seen.CheckTopic(string(t.Name)) == nil
}
