package client

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"troupe/gateway/protocol"
)

// ListTransactions returns the transactional ids that are in one of the given states, or all of them
// if no states are given. See [Transaction] for the states. The result is sorted by id, has no
// partitions, and omits ids that the user is not authorized to describe.
//
// It fails with UPGRADE_NEEDED if the cluster's feature level is below 7.
func (c *Client) ListTransactions(ctx context.Context, states ...string) ([]Transaction, error) {
	var all []Transaction
	for req := (&protocol.ListTransactionsRequest{States: states}); ; req.After = all[len(all)-1].ID {
		resp := new(protocol.ListTransactionsResponse)
		if err := c.cluster.query(ctx, "list transactions", req, resp); err != nil {
			return nil, err
		}
		all = append(all, resp.Transactions...)
		if !resp.More || len(resp.Transactions) == 0 {
			slices.SortFunc(all, func(a, b Transaction) int { return strings.Compare(a.ID, b.ID) })
			return all, nil
		}
	}
}

// DescribeTransaction returns the state of a transactional id and of its current or last
// transaction.
//
// Error codes: UNKNOWN_TRANSACTIONAL_ID, and UPGRADE_NEEDED if the cluster's feature level is below 7.
func (c *Client) DescribeTransaction(ctx context.Context, transactionalID string) (*Transaction, error) {
	req := &protocol.DescribeTransactionRequest{TransactionalID: transactionalID}
	resp := new(protocol.DescribeTransactionResponse)
	if err := c.cluster.query(ctx, "describe transaction", req, resp); err != nil {
		return nil, err
	}
	return &resp.Transaction, nil
}

// AbortTransaction aborts the open transaction of a transactional id. If number is not 0, it aborts
// only the transaction with that [Transaction] number. It cannot undo a commit.
//
// Error codes: UNKNOWN_TRANSACTIONAL_ID, INVALID_TRANSACTION_STATE if no such transaction is open,
// UPGRADE_NEEDED, and OUTCOME_UNKNOWN if the response was lost.
func (c *Client) AbortTransaction(ctx context.Context, transactionalID string,
	number int64) (*AbortedTransaction, error) {
	req := &protocol.AbortTransactionRequest{TransactionalID: transactionalID, Number: number}
	resp := new(protocol.AbortTransactionResponse)
	if err := c.cluster.callWithRetry(ctx, "abort transaction "+transactionalID, req, resp, retryIfNotDone); err != nil {
		return nil, err
	}
	return &resp.AbortedTransaction, nil
}

// AbortPartitionTransaction aborts the oldest open transaction of a partition, which is the one
// that holds back its readers. If number is not 0, that transaction must have this number.
//
// The transaction is aborted through its coordinator, in all its partitions. If the coordinator has
// no record of it, which can happen after a loss of data, it is an orphan and is aborted in this
// partition only.
//
// Error codes: UNKNOWN_TOPIC_OR_PARTITION, INVALID_TRANSACTION_STATE if no such transaction is open,
// UPGRADE_NEEDED, and OUTCOME_UNKNOWN if the response was lost.
func (c *Client) AbortPartitionTransaction(ctx context.Context, topic string, partition int32,
	number int64) (*AbortedTransaction, error) {
	req := &protocol.AbortPartitionTransactionRequest{Topic: topic, Partition: partition, Number: number}
	resp := new(protocol.AbortPartitionTransactionResponse)
	action := fmt.Sprintf("abort the oldest transaction in %s/%d", topic, partition)
	if err := c.cluster.callWithRetry(ctx, action, req, resp, retryIfNotDone); err != nil {
		return nil, err
	}
	return &resp.AbortedTransaction, nil
}
