package kafka

import (
	"cmp"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
)

// checkTransaction returns *access.Denied if the request may not name a transactional id.
func (c *call) checkTransaction(transactionalID string) error {
	terms := &c.session.terms
	return terms.Identity.CheckTransaction(terms.Broker.Catalog().Security, c.api.needs, transactionalID)
}

func (c *call) checkTransactionAndGroup(transactionalID, group string) error {
	return cmp.Or(c.checkTransaction(transactionalID), c.checkGroup(group))
}

// allowedTransaction reports whether a catalog supports transactions and lets the request name a
// transactional id.
func allowedTransaction(seen exchange.CatalogView, transactionalID string) bool {
	return seen.Level >= catalog.Transactions &&
		seen.Identity.CheckTransaction(seen.Security, seen.Needs, transactionalID) == nil
}

// allowedTransactionRequest is call.allowed for the APIs that only transactions use. It returns true
// for other requests.
func allowedTransactionRequest(seen exchange.CatalogView, r kmsg.Request, group func(string) bool) bool {
	switch r := r.(type) {
	case *kmsg.AddPartitionsToTxnRequest:
		return allowedTransaction(seen, r.TransactionalID) &&
			allowedAll(r.Topics, func(t *kmsg.AddPartitionsToTxnRequestTopic) bool {
				return allowedAll(t.Partitions, func(p *int32) bool { return seen.Knows(t.Topic, 0, *p) })
			})
	case *kmsg.AddOffsetsToTxnRequest:
		return allowedTransaction(seen, r.TransactionalID) && group(r.Group)
	case *kmsg.TxnOffsetCommitRequest:
		return allowedTransaction(seen, r.TransactionalID) && group(r.Group) &&
			allowedAll(r.Topics, func(t *kmsg.TxnOffsetCommitRequestTopic) bool {
				name, known := committedTopic(seen, r.Version, t)
				return known && allowedAll(t.Partitions, func(p *kmsg.TxnOffsetCommitRequestTopicPartition) bool {
					return seen.Knows(name, 0, p.Partition)
				})
			})
	case *kmsg.EndTxnRequest:
		return allowedTransaction(seen, r.TransactionalID)
	case *kmsg.DescribeTransactionsRequest:
		return allowedAll(r.TransactionalIDs, func(name *string) bool { return allowedTransaction(seen, *name) })
	}
	return true
}
