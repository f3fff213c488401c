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

// Bounds for logins from an address where some fail. A login takes a processor about a millisecond, and several if PLAIN has a password checked.
// Together they get a tenth of a processor.
const (
	loginsAtOnce = 20
	loginEvery   = 10 * time.Millisecond
)

const (
	// failuresCount is how long other logins of an address are bounded after a failed one.
	failuresCount = time.Minute
	// mostLoginRates bounds how many addresses are remembered.
	mostLoginRates = 4096
)

// LoginRates bounds how many logins begin from addresses where logins have failed lately. Several servers can share it. The zero value is ready for
// use.
type LoginRates struct {
	mu sync.Mutex
	of map[string]*loginRate // by access.Network
}

// loginRate is the rate of one address. The lock of LoginRates guards it.
type loginRate struct {
	places int // how many logins may begin now. A successful login returns its place at once, and the places of others come back with time
	// waiting has the logins that wait for a place; it is empty while there is one. The newest gets the next place. Clients with a wrong password
	// return again and again, and in order of arrival their queue would be so long that no client with the right one got through.
	// that a queue of them would be longer than anybody's patience, and whoever knows the password would never get through.
	waiting []chan struct{}
	failed  time.Time // when a login last failed
	filling bool      // a timer will return a place
}

// fails notes that a login from an address has failed.
func (l *LoginRates) fails(address string) {
	network := access.Network(address)
	l.mu.Lock()
	defer l.mu.Unlock()
	r := l.of[network]
	if r == nil {
		r = &loginRate{places: loginsAtOnce}
		l.add(network, r)
	}
	r.failed = time.Now()
}

// add remembers an address. If there are too many, it forgets any other one, which comes back with its next failure. The caller holds the lock.
func (l *LoginRates) add(network string, r *loginRate) {
	if l.of == nil {
		l.of = make(map[string]*loginRate)
	}
	for other := range l.of {
		if len(l.of) < mostLoginRates {
			break
		}
		delete(l.of, other)
	}
	l.of[network] = r
}

// at returns the rate of an address; nil: no login has failed there lately.
func (l *LoginRates) at(address string) *loginRate {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.of) == 0 {
		return nil
	}
	network := access.Network(address)
	r := l.of[network]
	if r != nil && time.Since(r.failed) > failuresCount {
		delete(l.of, network)
		return nil
	}
	return r
}

// take takes a place. It returns false if there is none.
func (l *LoginRates) take(r *loginRate) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if r.places == 0 {
		return false
	}
	r.places--
	l.refill(r)
	return true
}

// refill returns one place after a while, and the next ones until all are back. The caller holds the lock.
func (l *LoginRates) refill(r *loginRate) {
	if r.filling || r.places == loginsAtOnce {
		return
	}
	r.filling = true
	time.AfterFunc(loginEvery, func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		r.filling = false
		r.giveBack()
		l.refill(r)
	})
}

// giveBack returns a place, for the next login. The caller holds the lock.
func (r *loginRate) giveBack() {
	if last := len(r.waiting) - 1; last >= 0 {
		close(r.waiting[last])
		r.waiting = slices.Delete(r.waiting, last, last+1)
		return
	}
	r.places = min(r.places+1, loginsAtOnce)
}

// giveBack returns a place of an address, for the next login.
func (l *LoginRates) giveBack(r *loginRate) {
	l.mu.Lock()
	defer l.mu.Unlock()
	r.giveBack()
}

// wait returns a channel that is closed when the caller gets a place.
func (l *LoginRates) wait(r *loginRate) chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	turn := make(chan struct{})
	r.waiting = append(r.waiting, turn)
	if r.places > 0 { // one has become free meanwhile
		r.places--
		r.giveBack()
	}
	l.refill(r)
	return turn
}

// leave ends a wait. If it has already led to a place, leave returns that.
func (l *LoginRates) leave(r *loginRate, turn chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if at := slices.Index(r.waiting, turn); at >= 0 {
		r.waiting = slices.Delete(r.waiting, at, at+1)
		return
	}
	r.giveBack()
}

// allow tells whether a login from an address may begin at once, and if so takes a place for it.
func (l *LoginRates) allow(address string) bool {
	r := l.at(address)
	return r == nil || l.take(r)
}

// Begin is for logins outside of a server's connections. It waits until a login from an address may begin, or returns an error when the context ends
// first. The caller must call end when the login is over.
func (l *LoginRates) Begin(ctx context.Context, address string) (end func(failed bool), err error) {
	r := l.at(address)
	if r != nil && !l.take(r) {
		turn := l.wait(r)
		select {
		case <-turn:
		case <-ctx.Done():
			l.leave(r, turn)
			return nil, errLoginRate
		}
	}
	return func(failed bool) {
		switch {
		case failed:
			l.fails(address)
		case r != nil:
			l.giveBack(r)
		}
	}, nil
}

var (
	errLoginRate = errors.New("gateway: too many failed logins from the client's address")
	errGaveUp    = errors.New("gateway: client disconnected before logging in")
)

// queueForLogin waits until the client's login may begin. That is at once unless logins of its address fail. from has the client's first byte.
func (c *connection) queueForLogin(from *bufio.Reader) error {
	rates, most := c.server.logins, c.server.limits.HandshakeTime
	r := rates.at(c.address)
	if r == nil {
		return nil
	}
	if !rates.take(r) {
		began := time.Now()
		turn, over := rates.wait(r), time.NewTimer(most)
		defer over.Stop()
		select {
		case <-turn:
		case <-c.gone:
			rates.leave(r, turn)
			return errLeaving
		case <-over.C:
			rates.leave(r, turn)
			c.warnOfLoginRate()
			return errLoginRate
		}
		if c.hasLeft(from) {
			rates.giveBack(r)
			return errGaveUp
		}
		c.accepted = c.accepted.Add(time.Since(began))
	}
	c.place = r
	return nil
}

// hasLeft tells whether a client has closed its connection during the wait. Many do after a second or two, and their handshakes would take places
// from clients that are still there.
func (c *connection) hasLeft(from *bufio.Reader) bool {
	// With a deadline in the past, nothing would be read.
	if err := c.hurry(deadline{at: time.Now().Add(time.Millisecond)}); err != nil {
		return true
	}
	c.readBy = time.Time{}
	_, err := from.Peek(from.Buffered() + 1)
	return err != nil && !errors.Is(err, os.ErrDeadlineExceeded) && !errors.Is(err, bufio.ErrBufferFull)
}

func (c *connection) warnOfLoginRate() {
	c.server.warnOf("login rate", func(clients int) {
		c.server.log.Warn("connections rejected: too many failed logins from the same address",
			"client", c.conn.RemoteAddr().String(), "listener", c.conn.LocalAddr().String(), "clients", clients,
			"next", "search the log for `login failed` to find the users and addresses that sent a wrong password")
	})
}

// loggedIn returns the place of a client that has logged in.
func (c *connection) loggedIn() {
	if c.place != nil && c.session.Greeted() {
		c.server.logins.giveBack(c.place)
		c.place = nil
	}
}

// refused counts a connection's last error if it is a failed login.
func (c *connection) refused(err error) {
	if errors.As(err, new(*access.Failure)) {
		c.server.logins.fails(c.address)
	}
}

// spread changes a wait by up to half of it, so that clients whose answers were held back together do not return together.
func spread(wait time.Duration) time.Duration { return wait/2 + rand.N(wait) }
