package kafka

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
)

// The first versions that belong to Kafka's transaction protocol v2 (KIP-890), in which a write adds
// its partition to the transaction and every transaction has its own epoch.
const (
	produceAddsVersion = 12
	commitAddsVersion  = 5 // of TxnOffsetCommit
	endBumpsVersion    = 5 // of EndTxn
)

// coordinatorRetryPause is the time between two attempts to reach a coordinator.
const coordinatorRetryPause = 20 * time.Millisecond

// retryLeaderless calls send, and calls it again for up to leaderWait while the request fails without
// effect because its coordinator has no leader. Leaders move routinely, and kafkajs gives up a
// transaction at the first such error.
func retryLeaderless[A interface{ Refused() error }](s *Session, send func(func(A)), done func(A)) {
	broker := s.cfg.Broker
	deadline := broker.Now().Elapsed + leaderWait
	var onResponse func(A)
	onResponse = func(a A) {
		err := a.Refused()
		if !exchange.NoLeader(err) || errors.Is(err, exchange.ErrRedirect) || broker.Now().Elapsed >= deadline {
			done(a)
			return
		}
		broker.After(coordinatorRetryPause, func() {
			if s.closed.Load() {
				done(a)
				return
			}
			send(onResponse)
		})
	}
	send(onResponse)
}

// transact sends a request to its coordinator. A is the request's response type.
func transact[A transactions.Answer](s *Session, q transactions.Request, done func(A)) {
	broker := s.cfg.Broker
	if _, ends := q.(*transactions.End); ends {
		broker = s.sheddingBroker()
	}
	retryLeaderless(s, func(onResponse func(A)) {
		broker.Transact(q, func(a transactions.Answer) { onResponse(a.(A)) })
	}, done)
}

func writerOf(producer int64, epoch int16) transactions.Writer {
	return transactions.Writer{Producer: id.Producer(producer), Epoch: epoch}
}

// initTransactional starts a session of a transactional producer. The request is sent only once,
// because a second one would fence the session that the first has started.
func (s *Session) initTransactional(c *call, r *kmsg.InitProducerIDRequest, resp *kmsg.InitProducerIDResponse) {
	q := &transactions.Init{
		ID: *r.TransactionalID, TimeoutMillis: r.TransactionTimeoutMillis,
		Writer: writerOf(r.ProducerID, r.ProducerEpoch),
	}
	s.fencingBroker().Transact(q, func(a transactions.Answer) {
		resp.ErrorCode = c.transactionCode(a.Refused())
		if resp.ErrorCode == codeNone {
			writer := a.(*transactions.Initialized).Writer
			resp.ProducerID, resp.ProducerEpoch = int64(writer.Producer), writer.Epoch
			s.stamps.set(q.ID, 0)
		}
		c.reply(resp)
	})
}

var addPartitionsToTxnAPI = api{
	// Versions 4 and 5 are only for requests between Kafka's brokers.
	key: 24, name: "AddPartitionsToTxn", minVersion: 0, maxVersion: 3, flexible: 3,
	shape: []field{text, fixed(10), list(text, values(fixed(4)))},
	needs: access.Needs{Transaction: catalog.OperationWrite, Topic: catalog.OperationWrite},
	allowed: checking(func(_ *call, seen exchange.CatalogView, r *kmsg.AddPartitionsToTxnRequest) bool {
		return allowedTransaction(seen, r.TransactionalID) &&
			allowedAll(r.Topics, func(t *kmsg.AddPartitionsToTxnRequestTopic) bool {
				return allowedAll(t.Partitions, func(p *int32) bool { return seen.Knows(t.Topic, 0, *p) })
			})
	}),
	ordering: exclusive,
	serve:    by((*Session).addPartitionsToTxn),
}

// addPartitionsToTxn adds all partitions of the request to the producer's transaction, or none.
func (s *Session) addPartitionsToTxn(c *call, r *kmsg.AddPartitionsToTxnRequest) {
	resp := r.ResponseKind().(*kmsg.AddPartitionsToTxnResponse)
	resp.Topics = make([]kmsg.AddPartitionsToTxnResponseTopic, len(r.Topics))
	q := &transactions.Enlist{ID: r.TransactionalID, Writer: writerOf(r.ProducerID, r.ProducerEpoch), Add: true}
	seen, denied := c.view(c.staleErr), c.transactionCode(c.checkTransaction(q.ID))
	var codes []*int16 // of q.Partitions
	failed := denied != codeNone
	for i, t := range r.Topics {
		results := make([]kmsg.AddPartitionsToTxnResponseTopicPartition, len(t.Partitions))
		resp.Topics[i] = kmsg.AddPartitionsToTxnResponseTopic{Topic: t.Topic, Partitions: results}
		for j, number := range t.Partitions {
			results[j].Partition, results[j].ErrorCode = number, denied
			if denied != codeNone {
				continue
			}
			p, err := resolveWritablePartition(seen, t.Topic, number)
			if err != nil {
				results[j].ErrorCode, failed = c.enlistCode(err), true
				continue
			}
			q.Partitions, codes = append(q.Partitions, p), append(codes, &results[j].ErrorCode)
		}
	}
	finish := func(code int16) {
		for _, result := range codes {
			*result = code
		}
		c.reply(resp)
	}
	if failed || len(q.Partitions) == 0 {
		finish(codeNotAttempted)
		return
	}
	s.enlist(c, q, finish)
}

// resolveWritablePartition returns a partition of a topic that is neither internal nor being
// restored. A marker takes an offset even if its transaction wrote nothing to the partition.
func resolveWritablePartition(seen exchange.CatalogView, name string, number int32) (id.Partition, error) {
	topic, err := seen.ResolveWritable(name, 0)
	if err != nil {
		return id.Partition{}, err
	}
	return id.Partition{Topic: topic.ID, Number: number}, seen.Serves(topic, number)
}

// enlistCode returns the code for a partition that cannot be added to a transaction.
func (c *call) enlistCode(err error) int16 {
	code := c.transactionCode(err)
	switch {
	case errors.Is(err, catalog.ErrInvalidName):
		return deniedCodes[catalog.ResourceTopic] // as for Kafka's internal topics
	case errors.Is(err, partitions.ErrUnknownTopic):
		return codeUnknownTopic
	}
	return code
}

var addOffsetsToTxnAPI = api{
	key: 25, name: "AddOffsetsToTxn", minVersion: 0, maxVersion: 4, flexible: 3,
	shape: []field{text, fixed(10), text},
	needs: access.Needs{Transaction: catalog.OperationWrite, Group: catalog.OperationRead},
	allowed: checking(func(_ *call, seen exchange.CatalogView, r *kmsg.AddOffsetsToTxnRequest) bool {
		return allowedTransaction(seen, r.TransactionalID) && allowedGroup(seen, r.Group)
	}),
	ordering: exclusive,
	serve:    by((*Session).addOffsetsToTxn),
}

// addOffsetsToTxn adds the partition that stores a group's offsets to the producer's transaction.
func (s *Session) addOffsetsToTxn(c *call, r *kmsg.AddOffsetsToTxnRequest) {
	resp := r.ResponseKind().(*kmsg.AddOffsetsToTxnResponse)
	finish := func(code int16) {
		resp.ErrorCode = code
		c.reply(resp)
	}
	if err := c.checkTransactionAndGroup(r.TransactionalID, r.Group); err != nil {
		finish(c.transactionCode(err))
		return
	}
	s.enlist(c, &transactions.Enlist{
		ID: r.TransactionalID, Writer: writerOf(r.ProducerID, r.ProducerEpoch), Add: true,
		Partitions: []id.Partition{groups.PartitionOf(r.Group)},
	}, finish)
}

func (s *Session) enlist(c *call, q *transactions.Enlist, finish func(code int16)) {
	transact(s, q, func(a *transactions.Enlisted) {
		if a.Err == nil {
			s.stamps.set(q.ID, a.Number)
		}
		finish(c.transactionCode(a.Err))
	})
}

var endTxnAPI = api{
	key: 26, name: "EndTxn", minVersion: 0, maxVersion: 5, flexible: 3,
	shape: []field{text, fixed(11)},
	needs: access.Needs{Transaction: catalog.OperationWrite},
	allowed: checking(func(_ *call, seen exchange.CatalogView, r *kmsg.EndTxnRequest) bool {
		return allowedTransaction(seen, r.TransactionalID)
	}),
	ordering: exclusive,
	onRead:   stampEndTxn,
	serve:    by((*Session).endTxn),
	describe: describing(func(d *exchange.Description, r *kmsg.EndTxnRequest) {
		d.About = fmt.Sprintf("transactional id %q", r.TransactionalID)
	}),
}

// endTxn commits or aborts the producer's transaction.
func (s *Session) endTxn(c *call, r *kmsg.EndTxnRequest) {
	resp := r.ResponseKind().(*kmsg.EndTxnResponse)
	resp.ProducerID, resp.ProducerEpoch = -1, -1
	resp.ErrorCode = c.transactionCode(c.checkTransaction(r.TransactionalID))
	if resp.ErrorCode != codeNone {
		c.reply(resp)
		return
	}
	q := &transactions.End{
		ID: r.TransactionalID, Writer: writerOf(r.ProducerID, r.ProducerEpoch), Commit: r.Commit,
		Bump: r.Version >= endBumpsVersion, Stamp: c.stamp,
	}
	transact(s, q, func(a *transactions.Ended) {
		if !q.Bump && a.Number > 0 {
			s.stamps.set(q.ID, a.Number)
		}
		resp.ErrorCode = c.transactionCode(a.Err)
		if a.Err == nil {
			resp.ProducerID, resp.ProducerEpoch = int64(a.Producer), a.Epoch
		}
		c.reply(resp)
	})
}
