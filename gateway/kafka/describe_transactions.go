package kafka

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
)

const (
	// transactionBytes bounds the memory of a transaction in a response, without its id and partitions.
	transactionBytes = 256
	// enlistedBytes bounds the memory of one partition of a transaction in a response.
	enlistedBytes = 128
	// maxDescribing is how many ids of one DescribeTransactions request are described at a time.
	maxDescribing = 32
)

var describeTransactionsAPI = api{
	key: 65, name: "DescribeTransactions", minVersion: 0, maxVersion: 0, flexible: 0,
	shape: []field{values(text)},
	needs: access.Needs{Transaction: catalog.OperationDescribe, Topic: catalog.OperationDescribe},
	allowed: checking(func(_ *call, seen exchange.CatalogView, r *kmsg.DescribeTransactionsRequest) bool {
		return allowedAll(r.TransactionalIDs, func(name *string) bool { return allowedTransaction(seen, *name) })
	}),
	ordering: reading,
	serve:    by((*Session).describeTransactions),
}

// describeTransactions returns the state of transactional ids.
func (s *Session) describeTransactions(c *call, r *kmsg.DescribeTransactionsRequest) {
	resp := r.ResponseKind().(*kmsg.DescribeTransactionsResponse)
	resp.TransactionStates = make([]kmsg.DescribeTransactionsResponseTransactionState, len(r.TransactionalIDs))
	var describeFrom func(first int)
	describeFrom = func(first int) {
		ids := r.TransactionalIDs[first:min(first+maxDescribing, len(r.TransactionalIDs))]
		if len(ids) == 0 {
			c.reply(resp)
			return
		}
		all := exchange.NewGather(len(ids), func() { s.cfg.Run(func() { describeFrom(first + len(ids)) }) })
		for i, transactionalID := range ids {
			result := &resp.TransactionStates[first+i]
			result.TransactionalID = transactionalID
			s.describeTransaction(c, result, all.Done)
		}
	}
	describeFrom(0)
}

func (s *Session) describeTransaction(c *call, result *kmsg.DescribeTransactionsResponseTransactionState, done func()) {
	if err := c.checkTransaction(result.TransactionalID); err != nil {
		result.ErrorCode = c.code(err)
		done()
		return
	}
	s.cfg.Broker.Transact(&transactions.Describe{ID: result.TransactionalID}, func(resp transactions.Answer) {
		defer done()
		a := resp.(*transactions.Described)
		t, err := &a.Transaction, a.Err
		if len(t.Partitions) > 0 && !c.hold.Try(enlistedBytes*len(t.Partitions)) {
			err = errNoMemory
		}
		result.ErrorCode = c.transactionCode(err)
		switch {
		case errors.Is(err, transactions.ErrUnknownID):
			result.ErrorCode = codeUnknownTransactionalID
		case err == nil:
			result.State, result.TimeoutMillis = t.State.String(), t.TimeoutMillis
			result.ProducerID, result.ProducerEpoch = int64(t.Producer), t.Epoch
			result.StartTimestamp, result.Topics = int64(t.Started), enlistedTopics(c.view(nil), t.Partitions)
		}
	})
}

// enlistedTopics groups sorted partitions by topic. It omits deleted topics, and those that the client
// may not describe.
func enlistedTopics(seen exchange.CatalogView, all []id.Partition) (
	topics []kmsg.DescribeTransactionsResponseTransactionStateTopic) {
	for i, p := range all {
		topic := seen.Topics.At(p.Topic)
		if topic == nil || !seen.Lists(string(topic.Name)) {
			continue
		}
		if i == 0 || all[i-1].Topic != p.Topic {
			topics = append(topics, kmsg.DescribeTransactionsResponseTransactionStateTopic{Topic: string(topic.Name)})
		}
		last := &topics[len(topics)-1]
		last.Partitions = append(last.Partitions, p.Number)
	}
	return topics
}
