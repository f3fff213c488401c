package client

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"troupe/gateway/protocol"
)

const (
	// maxTransactions is the max number of concurrent transactions of a client.
	maxTransactions = 256
	// maxSessionIdle is how long a session can be unused before it is initialized again. It is well
	// below the time after which brokers expire a temporary id.
	maxSessionIdle = 5 * time.Minute
	// endGrace is how long a commit or abort continues after its context is done.
	endGrace = 5 * time.Second
)

// txSessions is a client's pool of transactional ids. It holds the configured id, or as many
// temporary ones as transactions have run concurrently.
type txSessions struct {
	client *Client
	slots  chan struct{} // holds a value for each session in use

	mu   sync.Mutex
	all  []*txSession
	idle []*txSession // the most recently used one is last
}

func newTxSessions(c *Client) *txSessions {
	limit := maxTransactions
	if c.settings.transactionalID != "" {
		limit = 1
	}
	return &txSessions{client: c, slots: make(chan struct{}, limit)}
}

// acquire returns a session that is ready for a transaction. The error is a *txError.
func (p *txSessions) acquire(ctx context.Context) (*txSession, error) {
	select {
	case p.slots <- struct{}{}:
	case <-ctx.Done():
		return nil, &txError{outcome: ErrAborted, cause: ctx.Err()}
	case <-p.client.closing.Done():
		return nil, &txError{outcome: ErrAborted, cause: ErrClosed}
	}
	s := p.take()
	if err := s.prepare(ctx); err != nil {
		defer p.release(s)
		return nil, s.aborted(err)
	}
	return s, nil
}

func (p *txSessions) take() *txSession {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := len(p.idle); n > 0 {
		s := p.idle[n-1]
		p.idle = p.idle[:n-1]
		return s
	}
	s := &txSession{client: p.client, id: p.client.settings.transactionalID, identity: anonymous}
	p.all = append(p.all, s)
	return s
}

func (p *txSessions) release(s *txSession) {
	p.mu.Lock()
	p.idle = append(p.idle, s)
	p.mu.Unlock()
	<-p.slots
}

// eachProducer calls f with the partition producers of all running transactions.
func (p *txSessions) eachProducer(f func(*partitionProducer)) {
	p.mu.Lock()
	all := slices.Clone(p.all)
	p.mu.Unlock()
	for _, s := range all {
		if tx := s.current.Load(); tx != nil {
			for _, producer := range tx.allProducers() {
				f(producer)
			}
		}
	}
}

// txSession is the client's side of one transactional id. Except for current, only the goroutine
// that has acquired it uses its fields.
type txSession struct {
	client  *Client
	current atomic.Pointer[Tx]

	id       string   // empty if a temporary one has yet to be generated
	identity identity // anonymous before the first InitTransactions
	// confirmed is when the coordinator issued identity. It is zero if identity is out of date.
	confirmed time.Time
	fenced    bool
	// decision is the commit or abort that the coordinator has not confirmed or rejected. Nothing
	// else is sent for this id until it has. sent reports whether the decision may have taken
	// effect; it then never changes.
	decision *protocol.EndTransactionRequest
	sent     bool
}

// prepare finishes the previous transaction and gets an identity, where necessary.
func (s *txSession) prepare(ctx context.Context) error {
	switch {
	case s.fenced:
		return ErrFenced
	case ctx.Err() != nil:
		return ctx.Err()
	case s.client.closing.Err() != nil:
		return ErrClosed
	}
	if s.decision != nil {
		if err := s.sendDecision(ctx); s.decision != nil {
			return wrapError("ending the previous transaction of transactional id "+s.id, err)
		}
	}
	if !s.confirmed.IsZero() && time.Since(s.confirmed) < maxSessionIdle {
		return nil
	}
	err := s.init(ctx)
	if s.id == "" {
		err = s.init(ctx)
	}
	return err
}

// init gets a new epoch, which aborts the open transaction. If the id was taken over, the session is
// fenced, or drops the id if it is temporary.
func (s *txSession) init(ctx context.Context) error {
	settings := &s.client.settings
	if s.id == "" {
		s.id = protocol.TemporaryIDPrefix + rand.Text()
	}
	req := &protocol.InitTransactionsRequest{
		TransactionalID: s.id, TimeoutMillis: int32(settings.transactionTimeout.Milliseconds()),
		Producer: s.identity.producer, Epoch: s.identity.epoch,
	}
	resp := new(protocol.InitTransactionsResponse)
	err := s.client.cluster.callWithRetry(ctx, "initialize transactional id "+s.id, req, resp, unlessDiskFull(repeatable))
	switch {
	case err == nil:
		s.identity, s.confirmed = identity{producer: resp.Producer, epoch: resp.Epoch}, time.Now()
	case errors.Is(err, CodeNotAuthorized) && settings.transactionalID == "":
		// The broker's advice names this one random id.
		return wrapError("begin transaction", protocol.NewError(CodeNotAuthorized, "the user has no write permission on "+
			"temporary transactional ids; ask an administrator to run `troupe acl allow USER write "+
			"'transactional-id:%s*'`, or set an id with WithTransactionalID", protocol.TemporaryIDPrefix))
	case !outdated(err):
	case settings.transactionalID == "":
		s.id, s.identity = "", anonymous
	default:
		s.fenced = true
	}
	return err
}

// repeatable is retryIdempotent for a request that is also safe to repeat after an unknown outcome.
func repeatable(err error) bool { return retryIdempotent(err) || errors.Is(err, CodeOutcomeUnknown) }

// outdated reports whether the coordinator has rejected a request because the session's identity no
// longer has the transaction.
func outdated(err error) bool {
	return errors.Is(err, CodeFencedProducer) || errors.Is(err, CodeTransactionState) ||
		errors.Is(err, CodeProducerMismatch) || errors.Is(err, CodeUnknownTransactionalID)
}

func (s *txSession) decide(commit bool) {
	s.sent, s.decision = false, &protocol.EndTransactionRequest{
		TransactionalID: s.id, Producer: s.identity.producer, Epoch: s.identity.epoch, Commit: commit,
	}
}

// sendDecision retries for up to the request timeout. It clears the decision if the coordinator has
// accepted it or never will.
func (s *txSession) sendDecision(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, s.client.settings.requestTimeout)
	defer cancel()
	for attempt, address := 0, ""; ; attempt++ {
		resp := new(protocol.EndTransactionResponse)
		err := s.client.cluster.request(ctx, forCalls, address, s.decision, resp)
		s.sent = s.sent || mayHaveHappened(err)
		switch {
		case err == nil:
			s.decision, s.identity, s.confirmed = nil, identity{producer: resp.Producer, epoch: resp.Epoch}, time.Now()
			return nil
		case outdated(err):
			s.decision, s.confirmed = nil, time.Time{}
			return err
		case !repeatable(err), errors.Is(err, ErrClosed):
			return err
		}
		if wait(ctx, s.client.closing, backoff(attempt, err)) != nil {
			return err
		}
		address = leaderAddress(err)
	}
}

// commit commits the open transaction. The error is a *txError.
func (s *txSession) commit(parent context.Context) error {
	ctx, cancel := withGrace(parent)
	defer cancel()
	action, txID, producer := "commit transaction "+s.id, s.id, s.identity.producer
	s.decide(true)
	err := s.sendDecision(ctx)
	switch {
	case err == nil:
		return nil
	case s.decision == nil:
		// The coordinator confirms a repeated commit until another producer takes over the id, or the id
		// expires. If neither has happened, the rejection also proves that no earlier attempt succeeded.
		kept := s.init(ctx) == nil && s.identity.producer == producer
		if !s.sent || kept {
			return s.aborted(wrapError(action, err))
		}
	case !s.sent:
		return s.abortWithin(ctx, wrapError(action, err))
	}
	return &txError{outcome: ErrOutcomeUnknown, cause: unknownOutcome(action, err), id: txID}
}

// abort aborts the open transaction and returns a *txError. The outcome is certain even if the
// coordinator cannot be reached, because nothing will commit the transaction.
func (s *txSession) abort(parent context.Context, cause error) error {
	ctx, cancel := withGrace(parent)
	defer cancel()
	return s.abortWithin(ctx, cause)
}

func (s *txSession) abortWithin(ctx context.Context, cause error) error {
	s.decide(false)
	if err := s.sendDecision(ctx); outdated(err) {
		_ = s.init(ctx) // finds out whether the session is fenced; prepare retries other failures
	}
	return s.aborted(cause)
}

// aborted returns the error for a transaction that is certainly not committed.
func (s *txSession) aborted(cause error) error {
	if s.fenced {
		return &txError{outcome: ErrFenced, cause: cause, id: s.id}
	}
	if errors.Is(cause, CodeFencedProducer) {
		cause = fmt.Errorf("it exceeded its timeout of %v, or an administrator aborted it: %w",
			s.client.settings.transactionTimeout, cause)
	}
	return &txError{outcome: ErrAborted, cause: cause, id: s.id}
}

// withGrace returns a context that is done endGrace after its parent.
func withGrace(parent context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(parent))
	stop := context.AfterFunc(parent, func() { time.AfterFunc(endGrace, cancel) })
	return ctx, func() {
		stop()
		cancel()
	}
}
