package native

import (
	"fmt"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/transactions"
)

// allowsTransaction reports whether the client has a permission on a transactional id. If not,
// this broker's catalog may be behind.
func allowsTransaction(seen exchange.CatalogView, op catalog.Operation, transactionalID string) bool {
	return seen.Identity.May(seen.Security, op, catalog.ResourceTransactionalID, transactionalID)
}

// checkTransaction is allowsTransaction with the reason. It returns nil if the request is allowed.
func (s *Session) checkTransaction(seen exchange.CatalogView, op catalog.Operation, txID string) *protocol.Error {
	if err := s.identity.Require(seen.Security, op, catalog.ResourceTransactionalID, txID); err != nil {
		return s.clientError(subjectTransaction(txID), err)
	}
	return nil
}

// subjectTransaction names a transactional id in a message.
func subjectTransaction(transactionalID string) string {
	return fmt.Sprintf("transactional id %s", exchange.Quote(transactionalID))
}

// transact checks the client's permission, and sends a request to the coordinator of a
// transactional id. If that succeeds, it replies with the message that respond builds.
func transact[A transactions.Answer](s *Session, c call, seen exchange.CatalogView, txID string,
	q transactions.Request, respond func(A) protocol.Message) {
	if e := s.checkTransaction(seen, c.row.needs.Transaction, txID); e != nil {
		c.reject(e)
		return
	}
	broker := s.broker
	if _, fences := q.(*transactions.Init); fences {
		broker = exchange.WithGuard(broker, exchange.WhileConnected(&s.closed, s.disconnected))
	}
	broker.Transact(q, func(a transactions.Answer) {
		switch err := a.Refused(); {
		case err == nil:
			c.reply(respond(a.(A)))
		case transactions.Reads(q):
			c.reject(s.readError(subjectTransaction(txID), err))
		default:
			c.reject(s.clientError(subjectTransaction(txID), err))
		}
	})
}

var initTransactionsAPI = api{
	number: protocol.APIInitTransactions, ordering: afterChanges,
	run:   by((*Session).initTransactions),
	needs: access.Needs{Transaction: catalog.OperationWrite},
	knows: knowing(func(seen exchange.CatalogView, req *protocol.InitTransactionsRequest) bool {
		return allowsTransaction(seen, seen.Needs.Transaction, req.TransactionalID)
	}),
}

// initTransactions starts a producer session.
func (s *Session) initTransactions(c call, req *protocol.InitTransactionsRequest, seen exchange.CatalogView) {
	if (req.Producer < 0) != (req.Epoch < 0) {
		c.reject(protocol.NewError(protocol.CodeInvalidRequest,
			"%v: invalid producer %d with epoch %d: if one of them is -1, the other must also be -1",
			c.api, req.Producer, req.Epoch))
		return
	}
	q := &transactions.Init{
		ID: req.TransactionalID, TimeoutMillis: req.TimeoutMillis,
		Writer: transactions.Writer{Producer: req.Producer, Epoch: req.Epoch},
	}
	transact(s, c, seen, q.ID, q, func(a *transactions.Initialized) protocol.Message {
		return &protocol.InitTransactionsResponse{Producer: a.Producer, Epoch: a.Epoch}
	})
}

var endTransactionAPI = api{
	number: protocol.APIEndTransaction, ordering: afterChanges,
	run:   by((*Session).endTransaction),
	needs: access.Needs{Transaction: catalog.OperationWrite},
	knows: knowing(func(seen exchange.CatalogView, req *protocol.EndTransactionRequest) bool {
		return allowsTransaction(seen, seen.Needs.Transaction, req.TransactionalID)
	}),
}

// endTransaction commits or aborts. It waits for the markers, so that the client can read what it
// has committed.
func (s *Session) endTransaction(c call, req *protocol.EndTransactionRequest, seen exchange.CatalogView) {
	q := &transactions.End{
		ID: req.TransactionalID, Writer: transactions.Writer{Producer: req.Producer, Epoch: req.Epoch},
		Commit: req.Commit, Bump: true, AwaitMarkers: true,
	}
	transact(s, c, seen, q.ID, q, func(a *transactions.Ended) protocol.Message {
		return &protocol.EndTransactionResponse{Producer: a.Producer, Epoch: a.Epoch}
	})
}
