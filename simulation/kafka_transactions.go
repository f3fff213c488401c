package simulation

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
	"troupe/simulation/internal/engine"
)

// This file has the part of kafkaTranslator that only transactional clients use.

// kafkaTransactionCodes adds to kafkaCodes the errors that only transactional clients may get.
var kafkaTransactionCodes = map[int16]protocol.Code{
	14: protocol.CodeNotReady, 16: protocol.CodeNotLeader, 22: protocol.CodeStaleMember, 25: protocol.CodeUnknownMember,
	48: protocol.CodeTransactionState, 49: protocol.CodeProducerMismatch, 51: protocol.CodeTransactionBusy,
	88: protocol.CodeTransactionBusy, 90: protocol.CodeFencedProducer, 120: protocol.CodeTransactionState,
	15: protocol.CodeOutcomeUnknown, // COORDINATOR_NOT_AVAILABLE implies nothing about the outcome
}

// versionFor draws a version from the range of the client's transaction protocol. v2 has only one.
func (t *kafkaTranslator) versionFor(minV1, maxV1 int) int16 {
	if t.transactions == kafkaV2 {
		return int16(maxV1 + 1)
	}
	return t.version(minV1, maxV1)
}

// coordinate sends a request to the coordinator of a transactional id, or to another broker, which
// must forward it. code returns the response's error code.
func coordinate[R kmsg.Response](t *kafkaTranslator, transactionalID string, req kmsg.Request, timeout time.Duration,
	code func(R) int16, done func(R, error)) {
	send := func() {
		t.send(t.coordinator, &kafkaCall{request: req, done: func(r kmsg.Response, err error) {
			resp, _ := r.(R)
			if err == nil {
				if rejection := t.nativeError(id.Partition{}, code(resp)); rejection != nil {
					err = rejection
				}
			}
			// After CONCURRENT_TRANSACTIONS, clients retry on the same connection.
			if err != nil && !isAny(err, protocol.CodeTransactionBusy) {
				t.coordinator = catalog.Listener{}
			}
			done(resp, err)
		}}, timeout)
	}
	if t.coordinator != (catalog.Listener{}) {
		send()
		return
	}
	t.coordinator = t.routes.randomBroker()
	if transactionalID == "" || engine.Chance(t.client.random, 40) {
		send()
		return
	}
	find := &kmsg.FindCoordinatorRequest{Version: t.version(1, 3), CoordinatorKey: transactionalID, CoordinatorType: 1}
	target := t.coordinator
	t.client.Ask(target, find, timeout, func(r kmsg.Response, err error) {
		t.coordinator = target
		if resp, _ := r.(*kmsg.FindCoordinatorResponse); err == nil && resp.ErrorCode == 0 {
			t.coordinator = catalog.Listener{Host: resp.Host, Port: uint16(resp.Port), Advertised: true}
		}
		send()
	})
}

func (t *kafkaTranslator) initTransactions(k *call, r *protocol.InitTransactionsRequest, timeout time.Duration) {
	req := &kmsg.InitProducerIDRequest{
		Version: t.versionFor(3, 4), TransactionalID: &r.TransactionalID, TransactionTimeoutMillis: r.TimeoutMillis,
		ProducerID: int64(r.Producer), ProducerEpoch: r.Epoch,
	}
	coordinate(t, r.TransactionalID, req, timeout, func(resp *kmsg.InitProducerIDResponse) int16 { return resp.ErrorCode },
		func(resp *kmsg.InitProducerIDResponse, err error) {
			if err != nil {
				k.end(nil, err)
				return
			}
			k.end(&protocol.InitTransactionsResponse{Producer: id.Producer(resp.ProducerID), Epoch: resp.ProducerEpoch}, nil)
		})
}

// enlist adds the partition of a batch to a transaction, or for nil the copying group's offsets.
func (t *kafkaTranslator) enlist(transactionalID string, w transactions.Writer, b *sentBatch, timeout time.Duration,
	done func(error)) {
	if b == nil {
		req := &kmsg.AddOffsetsToTxnRequest{
			Version: t.version(0, 3), TransactionalID: transactionalID, ProducerID: int64(w.Producer), ProducerEpoch: w.Epoch,
			Group: copyingGroup,
		}
		coordinate(t, transactionalID, req, timeout, func(resp *kmsg.AddOffsetsToTxnResponse) int16 { return resp.ErrorCode },
			func(_ *kmsg.AddOffsetsToTxnResponse, err error) { done(err) })
		return
	}
	req := &kmsg.AddPartitionsToTxnRequest{
		Version: t.version(0, 3), TransactionalID: transactionalID, ProducerID: int64(w.Producer), ProducerEpoch: w.Epoch,
		Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: b.topic.Name, Partitions: []int32{b.partition.Number}}},
	}
	coordinate(t, transactionalID, req, timeout,
		func(resp *kmsg.AddPartitionsToTxnResponse) int16 { return resp.Topics[0].Partitions[0].ErrorCode },
		func(_ *kmsg.AddPartitionsToTxnResponse, err error) { done(err) })
}

// endTransaction uses at least version 2: older clients get no protection from delayed requests.
func (t *kafkaTranslator) endTransaction(k *call, r *protocol.EndTransactionRequest, timeout time.Duration) {
	req := &kmsg.EndTxnRequest{
		Version: t.versionFor(2, 4), TransactionalID: r.TransactionalID, ProducerID: int64(r.Producer), ProducerEpoch: r.Epoch,
		Commit: r.Commit,
	}
	coordinate(t, r.TransactionalID, req, timeout, func(resp *kmsg.EndTxnResponse) int16 { return resp.ErrorCode },
		func(resp *kmsg.EndTxnResponse, err error) {
			if err != nil {
				k.end(nil, err)
				return
			}
			k.end(&protocol.EndTransactionResponse{Producer: id.Producer(resp.ProducerID), Epoch: resp.ProducerEpoch}, nil)
		})
}

func (t *kafkaTranslator) commitInTransaction(k *call, r *protocol.CommitOffsetsRequest, timeout time.Duration) {
	o := &r.Offsets[0]
	req := &kmsg.TxnOffsetCommitRequest{
		Version: t.versionFor(3, 4), TransactionalID: r.TransactionalID, ProducerID: int64(r.Producer),
		ProducerEpoch: r.ProducerEpoch, Group: r.Group, MemberID: r.Member, Generation: r.Epoch,
		Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: o.Topic, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{
			{Partition: o.Partition, Offset: int64(o.Offset), LeaderEpoch: -1},
		}}},
	}
	coordinate(t, "", req, timeout,
		func(resp *kmsg.TxnOffsetCommitResponse) int16 { return resp.Topics[0].Partitions[0].ErrorCode },
		func(_ *kmsg.TxnOffsetCommitResponse, err error) {
			k.end(&protocol.CommitOffsetsResponse{Offsets: make([]protocol.GroupOffset, 1)}, err)
		})
}

func (t *kafkaTranslator) stableOffset(k *call, r *protocol.GroupOffsetsRequest, timeout time.Duration) {
	req := &kmsg.OffsetFetchRequest{Version: 7, Group: r.Group, RequireStable: true, Topics: []kmsg.OffsetFetchRequestTopic{
		{Topic: r.Partitions[0].Topic, Partitions: r.Partitions[0].Partitions},
	}}
	coordinate(t, "", req, timeout, func(resp *kmsg.OffsetFetchResponse) int16 {
		if resp.ErrorCode != 0 {
			return resp.ErrorCode
		}
		return resp.Topics[0].Partitions[0].ErrorCode
	}, func(resp *kmsg.OffsetFetchResponse, err error) {
		if err != nil {
			k.end(nil, err)
			return
		}
		offset := id.Offset(resp.Topics[0].Partitions[0].Offset)
		k.end(&protocol.GroupOffsetsResponse{Offsets: []protocol.GroupOffset{{Offset: offset}}}, nil)
	})
}
