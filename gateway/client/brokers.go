package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// Broker selection. A request for a partition goes to its leader, if that is known. Other requests
// go to the broker that last responded, and then to the next one in the list. A broker that fails
// is penalized: it is tried last for a while.
//
// A hung broker keeps its connections open and would stall every request on them, so a broker whose
// response is overdue is pinged. Meanwhile the client refreshes its metadata. If one of the
// broker's partitions has a new leader, the client fails over without waiting for the ping.

const (
	// pingDelay is how long a response may take, beyond a fetch's own wait, before the broker is
	// pinged. There is no ping if the client knows no other broker.
	pingDelay = 500 * time.Millisecond
	// pingTimeout is how long the broker has to respond to the ping. Brokers respond to pings even
	// when they are busy.
	pingTimeout = 3 * time.Second
	// leaderCheckInterval is how often to check for new leaders while a ping is pending.
	leaderCheckInterval = 100 * time.Millisecond
	// minPenalty and maxPenalty bound how long a broker is tried last after it has failed to accept
	// a connection or to respond to a ping.
	minPenalty = time.Second
	maxPenalty = 30 * time.Second
)

// candidates returns the brokers to try, in order.
func (c *cluster) candidates(address string) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := make([]string, 0, len(c.brokers)+1)
	if address != "" {
		all = append(all, address)
	}
	for i := range c.brokers {
		if next := c.brokers[(c.first+i)%len(c.brokers)]; next != address {
			all = append(all, next)
		}
	}
	now := time.Now()
	var last []string
	all = slices.DeleteFunc(all, func(a string) bool {
		if c.isPenalized(a, now) || c.probing[a] {
			last = append(last, a)
			return true
		}
		return false
	})
	return append(all, last...)
}

func (c *cluster) isPenalized(address string, now time.Time) bool {
	p, ok := c.penalties[address]
	return ok && now.Before(p.until)
}

// usable reports whether a broker is worth switching to, because it is not penalized.
func (c *cluster) usable(address string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.isPenalized(address, time.Now())
}

// markReachable records a successful connection to address. If that is not the intended broker, it
// becomes the first to be tried.
func (c *cluster) markReachable(address, intended string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.penalties, address)
	if at := slices.Index(c.brokers, address); at >= 0 && address != intended {
		c.first = at
	}
}

// penalize moves a broker to the end of the candidates. The penalty lasts at least as long as the
// failed attempt took, so that such attempts use at most half of the time. It doubles with each
// further failure, up to maxPenalty.
func (c *cluster) penalize(address string, took time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	period := min(max(minPenalty, took, 2*c.penalties[address].period), maxPenalty)
	c.penalties[address] = penalty{period: period, until: time.Now().Add(period)}
}

// permanentConnectError returns a permanent error if any broker rejected the login, or if every
// attempt in failed ended with a permanent error. Otherwise it returns nil, and replaces the
// permanent errors in failed with their text so that they no longer match as permanent.
func permanentConnectError(failed []error) error {
	if i := slices.IndexFunc(failed, func(err error) bool { return errors.Is(err, ErrLogin) }); i >= 0 {
		return failed[i]
	}
	if len(failed) > 0 && !slices.ContainsFunc(failed, func(err error) bool { return !permanent(err) }) {
		return failed[0]
	}
	for i, err := range failed {
		if permanent(err) {
			failed[i] = errors.New(err.Error())
		}
	}
	return nil
}

// penalty is the period for which a broker is tried last.
type penalty struct {
	period time.Duration
	until  time.Time
}

// rotateFrom makes the next broker the first to be tried, if address is the first now.
func (c *cluster) rotateFrom(address string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.brokers[c.first] == address {
		c.first = (c.first + 1) % len(c.brokers)
	}
}

// rotate makes the next broker the first to be tried.
func (c *cluster) rotate() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.first = (c.first + 1) % len(c.brokers)
}

// isCutOff reports whether a response is from a broker that reaches no majority of the brokers, and lacks
// a live leader. Such a broker does not hear of elections.
func isCutOff(resp *protocol.MetadataResponse) bool {
	alive := map[id.Node]bool{}
	for _, n := range resp.Nodes {
		if n.Alive {
			alive[n.Node] = true
		}
	}
	if len(resp.Nodes) < 2 || 2*len(alive) > len(resp.Nodes) {
		return false
	}
	leaderless := func(p protocol.MetadataPartition) bool { return p.Term == 0 || !alive[p.Leader] }
	return resp.Stale || slices.ContainsFunc(resp.Topics, func(t protocol.MetadataTopic) bool {
		return slices.ContainsFunc(t.Partitions, leaderless)
	})
}

// learn replaces the discovered addresses. The bootstrap addresses are kept. If the broker that lists the
// nodes is cut off, those that it takes for dead are kept too, and the next lookup goes to another broker.
func (c *cluster) learn(nodes []protocol.MetadataNode, cutOff bool) {
	brokers := slices.Clone(c.settings.brokers)
	for _, n := range nodes {
		if (n.Alive || cutOff) && n.Gateway != "" && !slices.Contains(brokers, n.Gateway) {
			brokers = append(brokers, n.Gateway)
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.first = max(0, slices.Index(brokers, c.brokers[c.first]))
	c.brokers = brokers
	if cutOff {
		c.first = (c.first + 1) % len(brokers)
	}
	for address := range c.penalties { // any order
		if !slices.Contains(brokers, address) {
			delete(c.penalties, address)
		}
	}
}

// probe pings a broker in the background. If it does not respond, or one of its partitions has a
// new leader, probe closes its connections so that their requests fail over. It does nothing if the
// client knows no other broker.
func (c *cluster) probe(address string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.brokers) < 2 || c.probing[address] {
		return
	}
	c.probing[address] = true
	go func() {
		err := c.checkAlive(address)
		if err != nil && c.closing.Err() == nil {
			c.penalize(address, pingTimeout)
			c.rotateFrom(address)
			c.end(fmt.Errorf("the broker at %s is not responding: %w", address, err),
				func(a string) bool { return a == address })
		}
		c.mu.Lock()
		delete(c.probing, address)
		c.mu.Unlock()
	}()
}

// checkAlive returns nil if a broker responds to a ping, and otherwise the reason to fail over.
func (c *cluster) checkAlive(address string) error {
	done := make(chan error, 1)
	go func() { done <- c.ping(address) }()
	ticker := time.NewTicker(leaderCheckInterval)
	defer ticker.Stop()
	deposed := c.watch(address)
	for {
		select {
		case err := <-done:
			return err
		case <-ticker.C:
			if deposed() {
				return errDeposed
			}
		}
	}
}

// errDeposed means that a partition of an unresponsive broker has a new leader.
var errDeposed = errors.New("partition leadership has moved to another broker")

// ping pings one broker.
func (c *cluster) ping(address string) error {
	ctx, cancel := context.WithTimeout(c.closing, pingTimeout)
	defer cancel()
	conn, err := c.connectTo(ctx, forCalls, address)
	if err != nil {
		return err
	}
	done := make(chan error, 1)
	conn.send(&protocol.PingRequest{}, new(protocol.PingResponse), func(err error) { done <- err })
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// tryOtherBroker reports whether another broker may succeed after err.
func tryOtherBroker(err error) bool {
	var brokerErr *protocol.Error
	if errors.As(err, &brokerErr) {
		return brokerErr.Retriable && brokerErr.Code != protocol.CodeThrottled
	}
	return errors.Is(err, errLost)
}

// leaderAddress returns the leader's address from a NOT_LEADER error, or "".
func leaderAddress(err error) string {
	var brokerErr *protocol.Error
	if errors.As(err, &brokerErr) && brokerErr.Code == protocol.CodeNotLeader {
		return brokerErr.Details.Gateway
	}
	return ""
}
