package native

import (
	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/transactions"
)

var describeTransactionAPI = api{
	number: protocol.APIDescribeTransaction, ordering: afterChanges,
	run:   by((*Session).describeTransaction),
	needs: access.Needs{Transaction: catalog.OperationDescribe},
	knows: knowing(func(seen exchange.CatalogView, req *protocol.DescribeTransactionRequest) bool {
		return allowsTransaction(seen, seen.Needs.Transaction, req.TransactionalID)
	}),
}

// describeTransaction omits the partitions of topics that the client may not describe.
func (s *Session) describeTransaction(c call, req *protocol.DescribeTransactionRequest, seen exchange.CatalogView) {
	q := &transactions.Describe{ID: req.TransactionalID}
	transact(s, c, seen, q.ID, q, func(a *transactions.Described) protocol.Message {
		resp := &protocol.DescribeTransactionResponse{Transaction: s.summarizeTransaction(&a.Transaction)}
		now := s.view(c, s.broker.Catalog(), nil)
		now.Needs.Topic = catalog.OperationDescribe
		resp.Partitions = byTopic(now, a.Transaction.Partitions)
		return resp
	})
}

func (s *Session) summarizeTransaction(t *transactions.Transaction) protocol.Transaction {
	coordinator, _ := s.broker.Leader(transactions.PartitionOf(t.ID))
	return protocol.Transaction{
		ID: t.ID, State: t.State.String(), Producer: t.Producer, Epoch: t.Epoch, Number: int64(t.Number),
		TimeoutMillis: t.TimeoutMillis, Started: t.Started, Updated: t.Updated, Cause: t.Cause.String(),
		Coordinator: coordinator,
	}
}

// transactionsPage is the max number of transactional ids in a ListTransactions response.
const transactionsPage = 1000

var listTransactionsAPI = api{
	number: protocol.APIListTransactions, ordering: afterChanges,
	run:   by((*Session).listTransactions),
	needs: access.Needs{Transaction: catalog.OperationDescribe},
	size:  func(*Session, protocol.Message, *catalog.State) int { return partBytes * transactionsPage },
}

// listTransactions returns a page of the transactional ids that the client may describe. An id
// determines its coordinator, so the last id of a page is enough to continue.
func (s *Session) listTransactions(c call, req *protocol.ListTransactionsRequest, seen exchange.CatalogView) {
	q := transactions.List{After: req.After}
	if req.After != "" {
		q.Number = transactions.PartitionOf(req.After).Number
	}
	for _, name := range req.States {
		state, ok := transactions.ParseState(name)
		if !ok {
			c.reject(protocol.NewError(protocol.CodeInvalidRequest, "invalid transaction state %s: must be Empty, "+
				"Ongoing, PrepareCommit, PrepareAbort, CompleteCommit or CompleteAbort", exchange.Quote(name)))
			return
		}
		q.States = append(q.States, state)
	}
	s.fillTransactionsPage(c, seen, q, new(protocol.ListTransactionsResponse))
}

// fillTransactionsPage asks one coordinator after the other until resp is full, and then replies.
func (s *Session) fillTransactionsPage(c call, seen exchange.CatalogView, q transactions.List,
	resp *protocol.ListTransactionsResponse) {
	s.broker.Transact(&q, func(a transactions.Answer) {
		if err := a.Refused(); err != nil {
			c.reject(s.readError("cannot list transactions", err))
			return
		}
		listed := a.(*transactions.Listed)
		for i := range listed.Transactions {
			t := &listed.Transactions[i]
			if !allowsTransaction(seen, catalog.OperationDescribe, t.ID) {
				continue
			}
			resp.More = len(resp.Transactions) == transactionsPage
			if resp.More {
				break
			}
			resp.Transactions = append(resp.Transactions, s.summarizeTransaction(t))
		}
		next := transactions.List{Number: q.Number + 1, States: q.States}
		if n := len(listed.Transactions); listed.More && n > 0 {
			next.Number, next.After = q.Number, listed.Transactions[n-1].ID
		}
		if resp.More || next.Number == transactions.Partitions {
			c.reply(resp)
			return
		}
		s.fillTransactionsPage(c, seen, next, resp)
	})
}

// describeTransactionsVersion is the first version of DescribeTopic with transactions.
const describeTransactionsVersion = 8

// partitionTransactions returns nil for a partition whose readers no transaction affects.
func partitionTransactions(seen exchange.CatalogView, st partitions.Status) *protocol.PartitionTransactions {
	if st.Withheld == (partitions.Withheld{}) && st.OpenTransactions == 0 {
		return nil
	}
	oldest := st.OldestTransaction
	if !allowsTransaction(seen, catalog.OperationDescribe, oldest.ID) {
		oldest.ID = ""
	}
	return &protocol.PartitionTransactions{
		StableOffset: st.Withheld.StableOffset(st.HighWatermark), ReadableEnd: st.Withheld.ReadableEnd(st.HighWatermark),
		Open: int32(st.OpenTransactions),
		Oldest: protocol.OpenTransaction{
			ID: oldest.ID, Producer: oldest.Producer, Epoch: oldest.Epoch, Number: int64(oldest.Number),
			First: oldest.First, Started: oldest.Started,
		},
	}
}
