package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"troupe/gateway/protocol"
)

// A request goes to the partition's leader if that matters and is known, else to the broker that answered last, else to the next one. A broker that
// does not answer is tried last for a while.
//
// A broker that hangs keeps its connections open, and would hold up every request on them. So one that owes an answer is pinged. Meanwhile other
// brokers are asked whether one of them leads what it led. If so, it is given up without waiting for the ping.

const (
	// patience is how long an answer may take, beyond the wait that a fetch asks for, before its broker is pinged. Without another broker to turn to,
	// none is pinged.
	patience = 500 * time.Millisecond
	// lifePatience is how long the broker has to answer the ping. Brokers answer pings whatever else they do.
	lifePatience = 3 * time.Second
	// lookPause is the time between two questions for new leaders.
	lookPause = 100 * time.Millisecond
	// shortestShun and longestShun bound for how long a broker is tried last after a failure to connect.
	shortestShun = time.Second
	longestShun  = 30 * time.Second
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
		if c.isShunned(a, now) || c.probing[a] {
			last = append(last, a)
			return true
		}
		return false
	})
	return append(all, last...)
}

func (c *cluster) isShunned(address string, now time.Time) bool {
	s, shunned := c.shunned[address]
	return shunned && now.Before(s.until)
}

// usable tells whether it is worth moving from another broker to this one.
func (c *cluster) usable(address string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.isShunned(address, time.Now())
}

// answered notes that a broker could be connected to, in place of the one that was meant.
func (c *cluster) answered(address, meant string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.shunned, address)
	if at := slices.Index(c.brokers, address); at >= 0 && address != meant {
		c.first = at
	}
}

// shun makes a broker the last to be tried. This lasts as long as the failed attempt took, so that at most half of the time is lost to it, and twice
// as long after each further failure.
func (c *cluster) shun(address string, took time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	period := min(max(shortestShun, took, 2*c.shunned[address].period), longestShun)
	c.shunned[address] = shun{period: period, until: time.Now().Add(period)}
}

// denied returns the error of connecting to several brokers if it is permanent: one of them refuses the user, or connecting failed permanently for
// all. Otherwise it returns an error that has only the text.
func denied(failed []error) error {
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

// shun is how long a broker is tried last.
type shun struct {
	period time.Duration
	until  time.Time
}

// leave makes another broker the first to be tried, if this one is.
func (c *cluster) leave(address string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.brokers[c.first] == address {
		c.first = (c.first + 1) % len(c.brokers)
	}
}

// turn makes the next broker the first to be tried.
func (c *cluster) turn() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.first = (c.first + 1) % len(c.brokers)
}

// learn replaces the learned addresses. Those of the settings stay.
func (c *cluster) learn(nodes []protocol.MetadataNode) {
	brokers := slices.Clone(c.settings.brokers)
	for _, n := range nodes {
		if n.Alive && n.Gateway != "" && !slices.Contains(brokers, n.Gateway) {
			brokers = append(brokers, n.Gateway)
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.first = max(0, slices.Index(brokers, c.brokers[c.first]))
	c.brokers = brokers
	for address := range c.shunned { // any order
		if !slices.Contains(brokers, address) {
			delete(c.shunned, address)
		}
	}
}

// probe pings a broker in the background. If it does not answer, or another broker leads what it led, its connections are closed and their requests
// go elsewhere. If there is no other broker, probe does nothing.
func (c *cluster) probe(address string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.brokers) < 2 || c.probing[address] {
		return
	}
	c.probing[address] = true
	go func() {
		err := c.doubt(address)
		if err != nil && c.closing.Err() == nil {
			c.shun(address, lifePatience)
			c.leave(address)
			c.end(fmt.Errorf("the broker at %s is not responding: %w", address, err),
				func(a string) bool { return a == address })
		}
		c.mu.Lock()
		delete(c.probing, address)
		c.mu.Unlock()
	}()
}

// doubt returns nil if a broker answers a ping, and otherwise the reason to give it up.
func (c *cluster) doubt(address string) error {
	answered := make(chan error, 1)
	go func() { answered <- c.ping(address) }()
	ticker := time.NewTicker(lookPause)
	defer ticker.Stop()
	deposed := c.watch(address)
	for {
		select {
		case err := <-answered:
			return err
		case <-ticker.C:
			if deposed() {
				return errDeposed
			}
		}
	}
}

// errDeposed: another broker leads what a silent one led.
var errDeposed = errors.New("partition leadership has moved to another broker")

// ping pings one broker.
func (c *cluster) ping(address string) error {
	ctx, cancel := context.WithTimeout(c.closing, lifePatience)
	defer cancel()
	conn, err := c.at(ctx, forCalls, address)
	if err != nil {
		return err
	}
	answered := make(chan error, 1)
	conn.send(&protocol.PingRequest{}, new(protocol.PingResponse), func(err error) { answered <- err })
	select {
	case err := <-answered:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// elsewhere tells whether another broker may succeed after this error.
func elsewhere(err error) bool {
	var refusal *protocol.Error
	if errors.As(err, &refusal) {
		return refusal.Retriable && refusal.Code != protocol.CodeThrottled
	}
	return errors.Is(err, errLost)
}

// hint returns the leader's address from a refusal, or "".
func hint(err error) string {
	var refusal *protocol.Error
	if errors.As(err, &refusal) && refusal.Code == protocol.CodeNotLeader {
		return refusal.Details.Gateway
	}
	return ""
}
