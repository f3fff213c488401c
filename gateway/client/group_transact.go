package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"troupe/gateway/protocol"
)

// Transact processes records exactly once. It waits for records as [Group.Poll] does, and calls fn
// with them in a transaction. The records that fn produces and the group's new offsets are then
// committed together. Call it in a loop, in place of Poll:
//
//	for {
//		err := group.Transact(ctx, process)
//		if err != nil && !client.Retriable(err) {
//			return err
//		}
//	}
//
// The outcomes are those of [Client.Transact]. After any outcome but a commit, the member returns to
// the group's committed offsets, so the next call gets the records again unless they were committed
// after all. It is therefore safe to continue even after [ErrOutcomeUnknown]. Only the records that fn
// produces are atomic: its other effects can happen more than once. Errors of single partitions are
// in the [Fetches], as with Poll. An error that ends the wait for records is returned as it is.
//
// The group does not reassign a partition while fn has its records, unless fn exceeds
// [GroupRebalance] or the member is unreachable; the transaction then aborts. Automatic commits never
// cover these records. The group's Poll, Records, Commit and Transact fail if fn calls them.
//
// If a member crashes during a transaction, its partitions can be blocked until the transaction times
// out. With [WithTransactionalID], its replacement aborts the transaction at once.
func (g *Group) Transact(ctx context.Context, fn func(*Tx, Fetches) error) error {
	if err := g.checkNoTransaction("transact in"); err != nil {
		return err
	}
	// The poll waits for offsets that an earlier transaction of the id has left pending. Preparing the
	// session ends that transaction.
	session, err := g.client.transactions.acquire(ctx)
	if err != nil {
		return err
	}
	g.client.transactions.release(session)
	if !g.setTransactional(true) && !g.settings.manual {
		g.markProcessed() // the records of an earlier Poll
	}
	fetches := g.poll(ctx)
	if fetches.err != nil {
		return fetches.err
	}
	polled, committed := g.beginTransaction(), false
	defer func() { g.endTransaction(polled, committed) }()
	// An abort returns to the committed offsets, so they must be up to date. No automatic commit is then
	// due that could overwrite the transaction's offsets.
	if err := g.commit(ctx, func(*progress) bool { return true }); err != nil {
		return &txError{outcome: ErrAborted, cause: err}
	}
	err = g.client.transact(ctx,
		func(tx *Tx) error { return fn(tx, fetches) },
		func(tx *Tx) error { return g.addOffsets(tx, polled) })
	committed = err == nil
	if outcome, ok := err.(*txError); ok {
		outcome.resumable = outcome.outcome == ErrOutcomeUnknown
	}
	return err
}

var errInTransaction = errors.New("not allowed during Transact, which polls and commits by itself")

// checkNoTransaction rejects a call from within Transact. It would commit the transaction's offsets
// even if the transaction aborts.
func (g *Group) checkNoTransaction(action string) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.inTransaction {
		return fmt.Errorf("%s: %w", g.action(action), errInTransaction)
	}
	return nil
}

// setTransactional records whether the program consumes with Transact, and returns the old value.
func (g *Group) setTransactional(on bool) (was bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	was, g.transactional = g.transactional, on
	return was
}

// polledOffset is the offset that a transaction commits for a partition.
type polledOffset struct {
	*progress
	offset Offset
}

// beginTransaction returns the offsets after everything that was polled and is not processed.
func (g *Group) beginTransaction() (polled []polledOffset) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.inTransaction = true
	for _, p := range g.partitions { // any order
		if p.polled || p.stage == consuming && p.returned > p.done {
			p.polled = true
			polled = append(polled, polledOffset{p, p.returned})
		}
	}
	return polled
}

// endTransaction advances or rewinds the partitions, and lets a waiting rebalance continue.
func (g *Group) endTransaction(polled []polledOffset, committed bool) {
	g.mu.Lock()
	g.inTransaction = false
	for _, p := range polled {
		if committed {
			p.committed, p.done = max(p.committed, p.offset), p.offset
			continue
		}
		p.returned = p.done
		if p.stage == consuming {
			p.stage, p.rewound = starting, true
			g.reader.forget(p.topic, []int32{p.partition})
			g.notify()
		}
	}
	g.mu.Unlock()
	g.beginPoll()
}

// addOffsets adds the offsets to a transaction. The group's coordinator rejects them if the member
// has been removed, and makes a later owner of the partitions wait for the transaction's outcome.
func (g *Group) addOffsets(tx *Tx, polled []polledOffset) error {
	action := g.action("commit offsets of")
	if g.ctx.Err() != nil { // polled may be incomplete
		return fmt.Errorf("%s: %w", action, context.Cause(g.ctx))
	}
	tx.mu.Lock()
	tx.wrote = true
	tx.mu.Unlock()
	deadline := time.Now().Add(g.client.settings.requestTimeout)
	for part := range slices.Chunk(polled, protocol.MaxPartitions) {
		for attempt := 0; ; attempt++ {
			err := g.sendOffsets(tx, action, part)
			if err == nil {
				break
			}
			// The member reaches a new epoch with its next heartbeat.
			if !errors.Is(err, CodeStaleMember) || time.Now().After(deadline) ||
				wait(tx.ctx, g.client.closing, backoff(attempt, nil)) != nil {
				return err
			}
		}
	}
	return nil
}

func (g *Group) sendOffsets(tx *Tx, action string, polled []polledOffset) error {
	g.mu.Lock()
	req := &protocol.CommitOffsetsRequest{
		Group: g.name, Member: g.member, Instance: g.settings.instance, Epoch: g.epoch,
		TransactionalID: tx.id, Producer: tx.identity.producer, ProducerEpoch: tx.identity.epoch,
	}
	lost := slices.ContainsFunc(polled, func(p polledOffset) bool {
		return g.partitions[p.topicPartition] != p.progress || p.stage == lapsed
	})
	g.mu.Unlock()
	if lost {
		return wrapError(action, protocol.NewError(CodeUnknownMember, "some partitions are no longer assigned to this member"))
	}
	for _, p := range polled {
		req.Offsets = append(req.Offsets, protocol.OffsetCommit{
			Topic: p.topic, TopicID: p.topicID, Partition: p.partition, Offset: p.offset,
		})
	}
	resp := new(protocol.CommitOffsetsResponse)
	if err := g.client.cluster.callWithRetry(tx.ctx, action, req, resp, repeatable); err != nil {
		return err
	}
	if len(resp.Offsets) != len(polled) {
		return wrapError(action, protocol.NewError(CodeInternal,
			"requested %d partitions but the response has %d", len(polled), len(resp.Offsets)))
	}
	for _, o := range resp.Offsets {
		if o.Err != nil && !topicIsGone(o.Err) {
			return wrapError(fmt.Sprintf("%s in %s/%d", action, o.Topic, o.Partition), o.Err)
		}
	}
	return nil
}
