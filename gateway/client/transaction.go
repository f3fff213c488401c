package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// Transact calls fn and commits the records that fn passes to the [Tx], all or none. It returns
// when the transaction has ended. The result is one of these outcomes; test for them with
// [errors.Is]:
//
//   - nil: the transaction is committed.
//   - [ErrAborted]: none of it is or will be committed. The error also matches its cause. A
//     transaction aborts if fn returns an error, if any record fails, if ctx is done before the
//     commit is sent, or if it exceeds the transaction timeout.
//   - [ErrFenced]: it is aborted because another client has taken over the id of
//     [WithTransactionalID]. All later transactions of this client fail in the same way.
//   - [ErrOutcomeUnknown]: the commit was sent, but the cluster did not confirm it within the request
//     timeout. Either all records are committed or none. The client never aborts such a transaction;
//     it sends the commit again before it reuses the transactional id.
//
// Transact calls fn at most once; [Retriable] reports whether another call may succeed. If fn
// panics, the transaction is aborted and the panic continues. After ctx is done, Transact waits up to
// 5 seconds for the commit or abort, because an open transaction holds back consumers.
//
// Transactions need no configuration, and up to 256 can run concurrently; further calls wait. They
// need feature level 7, and fail with UPGRADE_NEEDED below it. For consuming and producing in one
// transaction, see [Group.Transact].
func (c *Client) Transact(ctx context.Context, fn func(*Tx) error) error {
	return c.transact(ctx, fn, nil)
}

// transact runs a transaction. If addOffsets is not nil, it is called after fn has succeeded.
func (c *Client) transact(ctx context.Context, fn, addOffsets func(*Tx) error) (err error) {
	session, err := c.transactions.acquire(ctx)
	if err != nil {
		return err
	}
	defer c.transactions.release(session)
	tx := newTx(ctx, c, session)
	session.current.Store(tx)
	cause := errors.New("the function panicked")
	defer func() {
		if failed := tx.close(); cause == nil {
			cause = failed
		}
		session.current.Store(nil)
		switch {
		case !tx.wrote && cause != nil:
			err = session.aborted(cause)
		case cause != nil:
			err = session.abort(ctx, cause)
		case tx.wrote:
			err = session.commit(ctx)
		}
	}()
	cause = tx.run(fn, addOffsets)
	return nil // replaced above
}

// ErrTxDone is returned by the methods of a [Tx] whose function has returned.
var ErrTxDone = errors.New("client: the transaction has already ended")

// errTxEnded fails the records that are undelivered when their transaction is aborted.
var errTxEnded = protocol.NewError(protocol.CodeTransactionState, "the transaction was aborted")

// A Tx is a transaction in progress. It is valid only until the function that received it returns,
// and is safe for concurrent use until then.
//
// A transaction is atomic but not isolated. Consumers see its records only after the commit, but they
// can be interleaved with other records, and partitions show them at slightly different times.
type Tx struct {
	client   *Client
	id       string
	identity identity
	ctx      context.Context // done when the transaction has failed or ended
	cancel   context.CancelFunc
	callback func(*Record, error) // the same for all records

	mu sync.Mutex
	// producers are separate from the client's, because each transaction has its own producer epoch
	// and starts at sequence 0.
	producers map[id.Partition]*partitionProducer
	err       error // the first failure; the transaction can then only abort
	sealed    bool  // the function has returned
	wrote     bool  // a request may have opened the transaction at its coordinator
}

func newTx(ctx context.Context, c *Client, session *txSession) *Tx {
	tx := &Tx{client: c, id: session.id, identity: session.identity, producers: map[id.Partition]*partitionProducer{}}
	tx.ctx, tx.cancel = context.WithCancel(ctx)
	tx.callback = func(_ *Record, err error) {
		if err != nil {
			tx.fail(err)
		}
	}
	return tx
}

// ID returns the transactional id, as shown by [Client.ListTransactions].
func (tx *Tx) ID() string { return tx.id }

// Produce adds records to the transaction without waiting for their delivery. It blocks while the
// client's buffer is full. The records always use [AcksQuorum]. They must not be modified until
// [Tx.Flush] has succeeded or the transaction has ended; their Partition and Offset are set by then.
//
// If a record fails, now or later, the transaction aborts, even if the error is ignored. Further
// calls then return that error.
func (tx *Tx) Produce(ctx context.Context, records ...*Record) error {
	for _, r := range records {
		if _, err := tx.client.produce(ctx, tx, r, tx.callback, true); err != nil {
			if errors.Is(err, ErrTxDone) {
				return err
			}
			return tx.fail(err)
		}
	}
	return nil
}

// Flush waits until all records produced so far are stored, and returns the first error of the
// transaction. It does not commit them. Call it only to learn the records' offsets or errors early.
func (tx *Tx) Flush(ctx context.Context) error {
	tx.mu.Lock()
	sealed := tx.sealed
	tx.mu.Unlock()
	if sealed {
		return ErrTxDone
	}
	return tx.flush(ctx)
}

func (tx *Tx) flush(ctx context.Context) error {
	for _, done := range tx.sendNow() {
		select {
		case <-done:
		case <-tx.ctx.Done():
			return tx.fail(tx.ctx.Err())
		case <-ctx.Done():
			if err := tx.failure(); err != nil {
				return err
			}
			return fmt.Errorf("flush: %w", ctx.Err())
		}
	}
	return tx.failure()
}

// sendNow sends all batches at once. It returns channels that are closed when they are finished.
func (tx *Tx) sendNow() (finished []<-chan struct{}) {
	for _, p := range tx.allProducers() {
		if done := p.flush(); done != nil {
			finished = append(finished, done)
		}
	}
	return finished
}

func (tx *Tx) allProducers() []*partitionProducer {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	return slices.Collect(maps.Values(tx.producers))
}

// producer returns the transaction's producer for a partition.
func (tx *Tx) producer(t *topic, number int32) (*partitionProducer, error) {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	switch {
	case tx.sealed:
		return nil, ErrTxDone
	case tx.err != nil:
		return nil, tx.err
	case tx.ctx.Err() != nil:
		return nil, tx.ctx.Err()
	}
	key := id.Partition{Topic: t.id, Number: number}
	p := tx.producers[key]
	if p == nil {
		p = newPartitionProducer(tx.client, t, number)
		p.tx, tx.producers[key], tx.wrote = tx, p, true
	}
	return p, nil
}

func (tx *Tx) failure() error {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	return tx.err
}

// fail stops all sending, and returns the transaction's first error.
func (tx *Tx) fail(err error) error {
	tx.mu.Lock()
	first := tx.err == nil
	if first {
		tx.err = err
	}
	err = tx.err
	tx.mu.Unlock()
	if first {
		tx.stop()
	}
	return err
}

func (tx *Tx) stop() {
	for _, p := range tx.allProducers() {
		p.end(errTxEnded)
	}
	tx.cancel()
}

func (tx *Tx) seal() {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	tx.sealed = true
}

// run does everything that precedes the commit. It returns the reason to abort, or nil.
func (tx *Tx) run(fn, addOffsets func(*Tx) error) error {
	if err := fn(tx); err != nil {
		return err
	}
	tx.seal()
	if addOffsets != nil && tx.ctx.Err() == nil {
		tx.sendNow() // the records and the offsets are written concurrently
		if err := addOffsets(tx); err != nil {
			return tx.fail(err)
		}
	}
	if err := tx.flush(tx.ctx); err != nil {
		return err
	}
	if err := tx.ctx.Err(); err != nil {
		return tx.fail(err)
	}
	return nil
}

// close ends the producers and waits until they no longer use the records. It returns the first
// failure, which can be that of a record that another goroutine produced after the flush.
func (tx *Tx) close() error {
	tx.seal()
	tx.stop()
	for _, done := range tx.sendNow() {
		<-done
	}
	return tx.failure()
}
