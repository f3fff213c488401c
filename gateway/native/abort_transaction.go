package native

import (
	"errors"
	"fmt"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
)

var abortTransactionAPI = api{
	number: protocol.APIAbortTransaction, ordering: afterChanges,
	run:   by((*Session).abortTransaction),
	needs: access.Needs{Transaction: catalog.OperationWrite},
	knows: knowing(func(seen exchange.CatalogView, req *protocol.AbortTransactionRequest) bool {
		return allowsTransaction(seen, seen.Needs.Transaction, req.TransactionalID)
	}),
}

// abortTransaction aborts the open transaction of a transactional id.
func (s *Session) abortTransaction(c call, req *protocol.AbortTransactionRequest, seen exchange.CatalogView) {
	q := &transactions.Abort{ID: req.TransactionalID, Number: partitions.TransactionNumber(req.Number)}
	transact(s, c, seen, q.ID, q, func(a *transactions.Ended) protocol.Message {
		return &protocol.AbortTransactionResponse{
			AbortedTransaction: protocol.AbortedTransaction{ID: q.ID, Number: int64(a.Number)},
		}
	})
}

var abortPartitionTransactionAPI = api{
	number: protocol.APIAbortPartitionTransaction, ordering: afterChanges,
	run:   by((*Session).abortPartitionTransaction),
	needs: access.Needs{Cluster: catalog.OperationAlter},
	knows: knowing(func(seen exchange.CatalogView, req *protocol.AbortPartitionTransactionRequest) bool {
		return seen.Knows(req.Topic, req.TopicID, req.Partition)
	}),
}

// abortPartitionTransaction aborts the oldest open transaction of a partition.
func (s *Session) abortPartitionTransaction(c call, req *protocol.AbortPartitionTransactionRequest,
	seen exchange.CatalogView) {
	a := partitionAbort{call: c, subject: subjectPartition(req.Topic, req.Partition)}
	topic, err := seen.ResolvePartition(req.Topic, req.TopicID, req.Partition)
	if err != nil {
		a.fail(err)
		return
	}
	a.partition = id.Partition{Topic: topic.ID, Number: req.Partition}
	a.findOldest(a.abortViaCoordinator, func(open partitions.OpenTransaction) error {
		if req.Number != 0 && int64(open.Number) != req.Number {
			return fmt.Errorf("the oldest open transaction has number %d, not %d: %w", open.Number, req.Number,
				partitions.ErrTransactionState)
		}
		return nil
	})
}

// partitionAbort is an AbortPartitionTransaction in progress. It writes a marker only after the
// coordinator has confirmed that it will send none, so it cannot undo a part of a commit.
type partitionAbort struct {
	call
	partition id.Partition
	subject   string
}

func (a partitionAbort) fail(err error) { a.reject(a.session.clientError(a.subject, err)) }

func (a partitionAbort) succeed(open partitions.OpenTransaction, orphan bool) {
	a.reply(&protocol.AbortPartitionTransactionResponse{
		AbortedTransaction: protocol.AbortedTransaction{ID: open.ID, Number: int64(open.Number), Orphan: orphan},
	})
}

// findOldest calls next with the partition's oldest open transaction, if check accepts it.
func (a partitionAbort) findOldest(next func(partitions.OpenTransaction), check func(partitions.OpenTransaction) error) {
	a.session.broker.Describe(a.partition, func(st partitions.Status) {
		var err error
		switch {
		case !st.Ready:
			err = fmt.Errorf("no leader is ready: %w", partitions.ErrNotReady)
		case st.OpenTransactions == 0:
			err = fmt.Errorf("no transaction is open: %w", partitions.ErrTransactionState)
		default:
			err = check(st.OldestTransaction)
		}
		if err != nil {
			a.fail(err)
			return
		}
		next(st.OldestTransaction)
	})
}

func (a partitionAbort) abortViaCoordinator(open partitions.OpenTransaction) {
	a.session.broker.Transact(&transactions.Abort{ID: open.ID, Number: open.Number}, func(resp transactions.Answer) {
		switch err := resp.Refused(); {
		case err == nil:
			a.succeed(open, false)
		case errors.Is(err, partitions.ErrTransactionState), errors.Is(err, transactions.ErrUnknownID):
			a.findOldest(a.markOrphan, func(now partitions.OpenTransaction) error {
				if now.Producer != open.Producer || now.Number != open.Number {
					return fmt.Errorf("transaction %d of %s has already ended: %w", open.Number,
						subjectTransaction(open.ID), partitions.ErrTransactionState)
				}
				return nil
			})
		default:
			a.fail(err)
		}
	})
}

// markOrphan also fences the producer, which would otherwise continue without the aborted records.
func (a partitionAbort) markOrphan(open partitions.OpenTransaction) {
	marker := partitions.Marker{Producer: open.Producer, Epoch: min(open.Epoch, transactions.MaxEpoch) + 1, Number: open.Number}
	a.session.broker.Mark(a.partition, marker, func(resp partitions.MarkerAnswer) {
		if resp.Err != nil {
			a.fail(resp.Err)
			return
		}
		a.succeed(open, true)
	})
}
