package registry

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"runtime/debug"
	"time"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/schemas"
)

// call is one request. Only one goroutine uses it, except that store is safe after admit.
type call struct {
	*Registry
	ctx    context.Context // set by admit
	client *access.Identity
	state  *catalog.State

	subject, version, id string // from the path; "" if the route has none
	query                url.Values
	body                 []byte
	held                 *exchange.BodyMemory

	cleanups []func() // run by finish
}

// run calls a route's handler. A panic, such as a parser's on unusual input, fails only this request.
func (c *call) run(r *route) (result any, err error) {
	defer func() {
		if p := recover(); p != nil {
			c.log.Error("schema registry request failed because of a bug", "operation", r.operation,
				"subject", c.subject, "panic", fmt.Sprint(p), "stack", string(debug.Stack()))
			err = errorf(codeStoreError, "internal error; see the broker's log")
		}
	}()
	return r.handle(c)
}

// finish releases what the request holds.
func (c *call) finish() {
	for _, cleanup := range c.cleanups {
		cleanup()
	}
}

// admit counts the request as pending and starts its timeout. It is called before every wait, so a
// request that is served from the cache is never counted.
func (c *call) admit() error {
	if c.ctx != nil {
		return nil
	}
	select {
	case c.pending <- struct{}{}:
	default:
		return errorf(codeTooManyRequests, "the limit of %d requests in progress is reached; retry later",
			cap(c.pending))
	}
	ctx, cancel := context.WithTimeout(c.closed, requestTimeout)
	c.ctx = ctx
	c.cleanups = append(c.cleanups, func() {
		cancel()
		<-c.pending
	})
	return nil
}

// acquire waits for a slot in a semaphore.
func (c *call) acquire(slots chan struct{}) error {
	if err := c.admit(); err != nil {
		return err
	}
	if c.ctx.Err() == nil {
		select {
		case slots <- struct{}{}:
			return nil
		case <-c.ctx.Done():
		}
	}
	return errorf(codeTimeout, "the request did not finish within %v, or the broker is stopping; retry later",
		requestTimeout)
}

// work runs f, which parses or checks schemas, on one of the workers.
func (c *call) work(f func() error) error {
	if err := c.acquire(c.workers); err != nil {
		return err
	}
	defer func() { <-c.workers }()
	return f()
}

// The delays between attempts to reach the coordinator.
const (
	minBackoff = 10 * time.Millisecond
	maxBackoff = 250 * time.Millisecond
)

// store sends a request to the coordinator, and retries it during a failover.
func (c *call) store(req schemas.Request) (schemas.Response, error) {
	resp, _, err := c.storeWithRetries(req)
	return resp, err
}

// storeChange is store for a change. It writes the audit event if the change fails but may have
// taken effect. The caller logs a success, with its results.
func (c *call) storeChange(req schemas.Request, event string, attributes ...any) (schemas.Response, error) {
	resp, uncertain, err := c.storeWithRetries(req)
	if err != nil && uncertain {
		exchange.AuditChange(c.client, partitions.ErrOutcomeUnknown, event, attributes...)
	}
	return resp, err
}

// storeWithRetries also reports whether the outcome of any attempt is unknown. A retry may be
// rejected just because such an attempt has taken effect.
func (c *call) storeWithRetries(req schemas.Request) (_ schemas.Response, uncertain bool, _ error) {
	if err := c.admit(); err != nil {
		return schemas.Response{}, false, err
	}
	ctx, cancel := context.WithTimeout(c.ctx, coordinatorTimeout)
	defer cancel()
	cause := errors.New("no response")
	for backoff := minBackoff; ctx.Err() == nil; backoff = min(2*backoff, maxBackoff) {
		done := make(chan schemas.Response, 1)
		c.broker.Schemas(req, func(resp schemas.Response) { done <- resp })
		select {
		case resp := <-done:
			uncertain = uncertain || errors.Is(resp.Err, partitions.ErrOutcomeUnknown)
			if !retriable(req, resp.Err) {
				return resp, uncertain, resp.Err
			}
			cause = resp.Err
		case <-ctx.Done():
			uncertain = true
		}
		select {
		case <-time.After(backoff):
		case <-ctx.Done():
		}
	}
	return schemas.Response{}, uncertain, errorf(codeTimeout, "the schema registry's coordinator is unavailable "+
		"(%v), and a change may or may not have been applied; retry, or run `troupe cluster status`", cause)
}

// retriable reports whether a request can be sent again after an error.
func retriable(req schemas.Request, err error) bool {
	if errors.Is(err, partitions.ErrOutcomeUnknown) {
		_, deletes := req.(*schemas.Delete) // a retry could delete the next latest version
		return !deletes
	}
	return errors.Is(err, partitions.ErrNotLeader) || errors.Is(err, partitions.ErrNotReady) ||
		errors.Is(err, partitions.ErrThrottled) || errors.Is(err, partitions.ErrUnavailable)
}

// retryIfStale repeats a read-modify-write until no concurrent change interferes. The request's
// timeout bounds it.
func retryIfStale(attempt func() (any, error)) (any, error) {
	for {
		if result, err := attempt(); !errors.Is(err, schemas.ErrStale) {
			return result, err
		}
	}
}
