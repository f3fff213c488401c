package kafka

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
)

var errCommitMarker = fmt.Errorf("only the transaction coordinator can commit a transaction: %w", errInvalidRequest)

// abortRequest asks to abort the transaction that a producer has open in a partition.
type abortRequest struct {
	partition id.Partition
	writer    transactions.Writer
	code      *int16 // in the response
}

var writeTxnMarkersAPI = api{
	key: 27, name: "WriteTxnMarkers", minVersion: 1, maxVersion: 2, flexible: 1,
	shape:    []field{list(fixed(11), list(text, values(fixed(4))), fixed(4), fixed(1).From(2))},
	needs:    access.Needs{Cluster: catalog.OperationAlter},
	ordering: exclusive,
	serve:    by((*Session).writeTxnMarkers),
}

// writeTxnMarkers aborts transactions for `kafka-transactions abort`. Kafka writes the marker into one
// partition, which tears a transaction that commits elsewhere. Here the coordinator aborts all of it.
func (s *Session) writeTxnMarkers(c *call, r *kmsg.WriteTxnMarkersRequest) {
	c.withCatalog(func(exchange.CatalogView) bool { return false }, func(seen exchange.CatalogView) {
		denied := c.check()
		if denied != nil && seen.Identity.MayCluster(seen.Security, catalog.OperationClusterAction) {
			denied = nil // Kafka accepts either permission
		}
		resp := r.ResponseKind().(*kmsg.WriteTxnMarkersResponse)
		resp.Markers = make([]kmsg.WriteTxnMarkersResponseMarker, len(r.Markers))
		var queue []abortRequest
		for i, m := range r.Markers {
			marker, markerErr := &resp.Markers[i], denied
			marker.ProducerID = m.ProducerID
			if markerErr == nil && m.Committed {
				markerErr = errCommitMarker
			}
			for _, t := range m.Topics {
				results := make([]kmsg.WriteTxnMarkersResponseMarkerTopicPartition, len(t.Partitions))
				marker.Topics = append(marker.Topics,
					kmsg.WriteTxnMarkersResponseMarkerTopic{Topic: t.Topic, Partitions: results})
				for j, number := range t.Partitions {
					p, err := resolveWritablePartition(seen, t.Topic, number)
					if markerErr != nil {
						err = markerErr
					}
					results[j].Partition, results[j].ErrorCode = number, c.abortCode(err)
					if err == nil {
						writer := writerOf(m.ProducerID, m.ProducerEpoch)
						queue = append(queue, abortRequest{p, writer, &results[j].ErrorCode})
					}
				}
			}
		}
		s.abortEach(c, queue, func() { c.reply(resp) })
	})
}

// abortEach handles the requests one after another, for the same reason as describeProducers.
func (s *Session) abortEach(c *call, queue []abortRequest, done func()) {
	if len(queue) == 0 {
		done()
		return
	}
	s.abort(queue[0], func(err error) {
		*queue[0].code = c.abortCode(err)
		s.cfg.Run(func() { s.abortEach(c, queue[1:], done) })
	})
}

// abort succeeds without effect if the producer has no open transaction in the partition.
func (s *Session) abort(q abortRequest, done func(error)) {
	s.findProducer(q, func(p partitions.ActiveProducer, err error) {
		switch {
		case err != nil:
			done(err)
		case q.writer.Epoch < p.Epoch:
			done(partitions.ErrFencedProducer)
		case p.Open.Number == 0:
			done(nil)
		default:
			transact(s, &transactions.Abort{ID: p.Open.ID, Number: p.Open.Number}, func(a *transactions.Ended) {
				if !errors.Is(a.Err, partitions.ErrOutcomeUnknown) &&
					(errors.Is(a.Err, partitions.ErrTransactionState) || errors.Is(a.Err, transactions.ErrUnknownID)) {
					s.abortOrphan(q, p.Open, done)
					return
				}
				done(a.Err)
			})
		}
	})
}

// abortOrphan aborts a transaction that its coordinator does not have open. If the partition does not
// have it open either, it has just ended, and may have committed.
func (s *Session) abortOrphan(q abortRequest, open partitions.OpenTransaction, done func(error)) {
	s.findProducer(q, func(p partitions.ActiveProducer, err error) {
		switch {
		case err != nil:
			done(err)
		case p.Open.Number != open.Number:
			done(partitions.ErrTransactionState)
		default:
			// The higher epoch fences the producer, which would otherwise commit without the aborted records.
			epoch := min(open.Epoch, transactions.MaxEpoch) + 1
			marker := partitions.Marker{Producer: open.Producer, Epoch: epoch, Number: open.Number}
			s.cfg.Broker.Mark(q.partition, marker, func(a partitions.MarkerAnswer) { done(a.Err) })
		}
	})
}

// findProducer returns the state of a producer in a partition, or the zero value if it has none.
func (s *Session) findProducer(q abortRequest, done func(partitions.ActiveProducer, error)) {
	s.cfg.Broker.Producers(q.partition, func(all []partitions.ActiveProducer, err error) {
		for _, p := range all {
			if p.Producer == q.writer.Producer {
				done(p, err)
				return
			}
		}
		done(partitions.ActiveProducer{}, err)
	})
}

// abortCode is code for WriteTxnMarkers. Java's admin client retries it at NOT_LEADER_OR_FOLLOWER.
func (c *call) abortCode(err error) int16 {
	code := c.transactionCode(err)
	switch {
	case errors.Is(err, errInvalidRequest):
		return codeInvalidRequest
	case errors.Is(err, catalog.ErrInvalidName):
		return codeInvalidTopic
	case errors.Is(err, partitions.ErrUnknownTopic):
		return codeUnknownTopic
	case code == codeCoordinatorNotAvailable, code == codeConcurrentTransactions:
		return codeNotLeader
	}
	return code
}
