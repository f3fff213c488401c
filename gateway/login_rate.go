package gateway

import (
	"bufio"
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"time"

	"troupe/gateway/access"
)

// The token bucket for logins from an address with recent failures. A login takes about a
// millisecond of CPU, and several if PLAIN checks a password. Together they get about a tenth of a
// CPU.
const (
	loginBurst    = 20
	loginInterval = 10 * time.Millisecond
)

const (
	// failureMemory is how long an address stays rate-limited after a failed login.
	failureMemory = time.Minute
	// maxLoginRates bounds how many addresses are remembered.
	maxLoginRates = 4096
)

// LoginRates limits the rate of logins from addresses with recent failed logins. Several servers
// can share it. The zero value is ready for use.
type LoginRates struct {
	mu sync.Mutex
	of map[string]*loginRate // by access.Network
}

// loginRate is the token bucket of one address. LoginRates.mu guards it.
type loginRate struct {
	tokens int // how many logins may begin now. A successful login returns its token at once; the others are refilled over time
	// waiting holds the logins that wait for a token, and is empty while one is available. The
	// newest gets the next token. Clients with a wrong password keep retrying, so in order of
	// arrival the queue would be so long that a client with the right one would time out.
	waiting   []chan struct{}
	failed    time.Time // when a login last failed
	refilling bool      // a timer will add a token
}

// recordFailure notes that a login from an address has failed.
func (l *LoginRates) recordFailure(address string) {
	network := access.Network(address)
	l.mu.Lock()
	defer l.mu.Unlock()
	r := l.of[network]
	if r == nil {
		r = &loginRate{tokens: loginBurst}
		l.add(network, r)
	}
	r.failed = time.Now()
}

// add remembers an address. If there are too many, it evicts an arbitrary one, which its next
// failure adds again. The caller holds the lock.
func (l *LoginRates) add(network string, r *loginRate) {
	if l.of == nil {
		l.of = make(map[string]*loginRate)
	}
	for other := range l.of {
		if len(l.of) < maxLoginRates {
			break
		}
		delete(l.of, other)
	}
	l.of[network] = r
}

// lookUp returns the bucket of an address, or nil if it has no recent failure.
func (l *LoginRates) lookUp(address string) *loginRate {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.of) == 0 {
		return nil
	}
	network := access.Network(address)
	r := l.of[network]
	if r != nil && time.Since(r.failed) > failureMemory {
		delete(l.of, network)
		return nil
	}
	return r
}

// take takes a token. It returns false if there is none.
func (l *LoginRates) take(r *loginRate) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if r.tokens == 0 {
		return false
	}
	r.tokens--
	l.refill(r)
	return true
}

// refill adds one token per loginInterval until the bucket is full. The caller holds the lock.
func (l *LoginRates) refill(r *loginRate) {
	if r.refilling || r.tokens == loginBurst {
		return
	}
	r.refilling = true
	time.AfterFunc(loginInterval, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		r.refilling = false
		r.giveBack()
		l.refill(r)
	})
}

// giveBack passes a token to the newest waiting login, or adds it to the bucket. The caller holds
// the lock.
func (r *loginRate) giveBack() {
	if last := len(r.waiting) - 1; last >= 0 {
		close(r.waiting[last])
		r.waiting = slices.Delete(r.waiting, last, last+1)
		return
	}
	r.tokens = min(r.tokens+1, loginBurst)
}

// giveBack returns a token to an address's bucket.
func (l *LoginRates) giveBack(r *loginRate) {
	l.mu.Lock()
	defer l.mu.Unlock()
	r.giveBack()
}

// wait returns a channel that is closed when the caller gets a token.
func (l *LoginRates) wait(r *loginRate) chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	turn := make(chan struct{})
	r.waiting = append(r.waiting, turn)
	if r.tokens > 0 { // one has become free meanwhile
		r.tokens--
		r.giveBack()
	}
	l.refill(r)
	return turn
}

// cancelWait ends a wait. If it has already got a token, that is given back.
func (l *LoginRates) cancelWait(r *loginRate, turn chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if at := slices.Index(r.waiting, turn); at >= 0 {
		r.waiting = slices.Delete(r.waiting, at, at+1)
		return
	}
	r.giveBack()
}

// allow reports whether a login from an address may begin at once, and if so takes a token for it.
func (l *LoginRates) allow(address string) bool {
	r := l.lookUp(address)
	return r == nil || l.take(r)
}

// Begin is for logins outside of a server's connections. It waits until a login from an address may begin, or returns an error when the context ends
// first. The caller must call end when the login is over.
func (l *LoginRates) Begin(ctx context.Context, address string) (end func(failed bool), err error) {
	r := l.lookUp(address)
	if r != nil && !l.take(r) {
		turn := l.wait(r)
		select {
		case <-turn:
		case <-ctx.Done():
			l.cancelWait(r, turn)
			return nil, errLoginRate
		}
	}
	return func(failed bool) {
		switch {
		case failed:
			l.recordFailure(address)
		case r != nil:
			l.giveBack(r)
		}
	}, nil
}

var (
	errLoginRate = errors.New("gateway: too many failed logins from the client's address")
	errGaveUp    = errors.New("gateway: client disconnected before logging in")
)

// queueForLogin waits until the client's login may begin, which is at once unless its address has
// recent failures. The client's first byte is buffered in from.
func (c *connection) queueForLogin(from *bufio.Reader) error {
	rates, timeout := c.server.logins, c.server.limits.HandshakeTime
	r := rates.lookUp(c.address)
	if r == nil {
		return nil
	}
	if !rates.take(r) {
		began := time.Now()
		turn, timer := rates.wait(r), time.NewTimer(timeout)
		defer timer.Stop()
		select {
		case <-turn:
		case <-c.stopped:
			rates.cancelWait(r, turn)
			return errClosing
		case <-timer.C:
			rates.cancelWait(r, turn)
			c.warnLoginRate()
			return errLoginRate
		}
		if c.hasLeft(from) {
			rates.giveBack(r)
			return errGaveUp
		}
		c.accepted = c.accepted.Add(time.Since(began))
	}
	c.loginSlot = r
	return nil
}

// hasLeft reports whether a client has closed its connection during the wait. Many do after a
// second or two, and their handshakes would take tokens from clients that are still connected.
func (c *connection) hasLeft(from *bufio.Reader) bool {
	// With a deadline in the past, nothing would be read.
	if err := c.setReadDeadline(deadline{at: time.Now().Add(time.Millisecond)}); err != nil {
		return true
	}
	c.readBy = time.Time{}
	_, err := from.Peek(from.Buffered() + 1)
	return err != nil && !errors.Is(err, os.ErrDeadlineExceeded) && !errors.Is(err, bufio.ErrBufferFull)
}

func (c *connection) warnLoginRate() {
	c.server.warnRateLimited("login rate", func(clients int) {
		c.server.log.Warn("connections rejected: too many failed logins from the same address",
			"client", c.conn.RemoteAddr().String(), "listener", c.conn.LocalAddr().String(), "clients", clients,
			"next", "search the log for `login failed` to find the users and addresses that sent a wrong password")
	})
}

// loggedIn gives back the token of a client that has logged in.
func (c *connection) loggedIn() {
	if c.loginSlot != nil && c.session.Greeted() {
		c.server.logins.giveBack(c.loginSlot)
		c.loginSlot = nil
	}
}

// recordLoginFailure counts a connection's last error if it is a failed login.
func (c *connection) recordLoginFailure(err error) {
	if errors.As(err, new(*access.Failure)) {
		c.server.logins.recordFailure(c.address)
	}
}

// jitter varies a wait by up to 50%, so that clients whose responses were delayed together do not
// retry together.
func jitter(wait time.Duration) time.Duration { return wait/2 + rand.N(wait) }
