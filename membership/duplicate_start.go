package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// ownStarts holds what gossip has reported about this broker's own node, and the outcome for this
// start. Cluster.mu guards it.
type ownStarts struct {
	outcome outcome
	// last is when gossip last reported the node at another address. first is when those reports
	// began, counting from the last pause of half of Timing.Patience.
	last, first time.Time
	rival       string // address of a start with the same incarnation, seen before this one could serve; "": none

	// Reports since the last attempt of AwaitUncontested.
	elsewhere []string // other addresses, each once, at most maxElsewhere
	served    []Member // starts at those addresses that have served, at most one per address
	confirmed bool     // another broker knows this start
}

// outcome says whether this start may serve. It changes once.
type outcome int

const (
	undecided outcome = iota // AwaitUncontested has not succeeded yet
	serves
	yielded // another start is the node, so this one must never serve
)

const maxElsewhere = 16

// maxConfirmAttempts limits how often AwaitUncontested queries the others while it waits for one to
// confirm this start. A broker responds before it processes what it received, so its first response
// confirms nothing.
const maxConfirmAttempts = 5

// AwaitUncontested returns once no other start of this node is known to be alive at another
// address. This start may then serve. Until then its data directory may be a copy, so it must not
// lead or acknowledge anything: the original would never learn of it. A broker that has only moved
// proceeds as soon as nothing listens at its old address, or the others have declared its earlier
// start dead.
//
// If the other start has served and is running, this one yields: see yieldToOriginal.
//
// It queries the seeds and all known members. If none responds, the broker proceeds alone, since it
// may be the first to come back.
//
// It returns ErrRivalEnded if the broker has to restart, or the context's error. It never returns
// nil for a start that must stop, which it reports to Options.Problem.
func (c *Cluster) AwaitUncontested(ctx context.Context) error {
	for attempt := 1; ; attempt++ {
		c.mu.Lock()
		c.own.elsewhere, c.own.served, c.own.confirmed = nil, nil, false
		c.mu.Unlock()
		resolving := c.seeds.pending() && time.Since(c.started) < aloneLookupWait
		responded := c.exchangeState(ctx)
		c.mu.Lock()
		elsewhere, served, confirmed := c.own.elsewhere, c.own.served, c.own.confirmed
		c.mu.Unlock()
		for _, other := range served {
			c.yieldToOriginal(other)
		}
		live := slices.IndexFunc(elsewhere, func(address string) bool { return !refusesConnections(address) })
		pause := c.options.Timing.Probe
		switch {
		case ctx.Err() != nil && live < 0:
			return ctx.Err()
		case live >= 0: // that start may be the original: either it ends, or it serves and this one yields
		case !responded && resolving: // a seed may yet lead to the original
			attempt = 0
		case responded && attempt == 1:
			continue
		case responded && !confirmed && attempt < maxConfirmAttempts:
			pause = c.options.Timing.Gossip
		default:
			if proceed, err := c.tryServe(); proceed {
				return err
			}
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w; stopped waiting for the broker at %s: %w",
				ErrContested, strings.Join(elsewhere, ", "), ctx.Err())
		case <-time.After(pause):
		}
	}
}

// tryServe lets this start serve, unless it has yielded to another. It returns ErrRivalEnded if a
// simultaneous start has yielded instead. Brokers that met that start would take this one for its
// copy, unless it restarts with a higher incarnation.
func (c *Cluster) tryServe() (proceed bool, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.own.outcome == yielded:
		return false, nil
	case c.own.rival != "":
		return true, fmt.Errorf("%w (it ran at %s)", ErrRivalEnded, c.own.rival)
	}
	c.own.outcome = serves
	return true, nil
}

// extraResponseWait is how long exchangeState waits for more responses after the first.
const extraResponseWait = 500 * time.Millisecond

// exchangeState exchanges the full state with the other brokers, to learn what they know about this
// node. It returns false if none responds within streamTimeout.
func (c *Cluster) exchangeState(ctx context.Context) (responded bool) {
	ctx, cancel := context.WithTimeout(ctx, streamTimeout)
	defer cancel()
	others := c.others()
	results := make(chan bool, len(others))
	for _, address := range others { // concurrently, so that an unresponsive one does not delay the rest
		go func() {
			_, err := c.serf.Memberlist().Join([]string{address})
			results <- err == nil
		}()
	}
	var late <-chan time.Time // two simultaneous starts may have met different brokers, so one response is not enough
	for range others {
		select {
		case one := <-results:
			if one && !responded {
				responded, late = true, time.After(extraResponseWait)
			}
		case <-late:
			return true
		case <-ctx.Done():
			return responded
		}
	}
	return responded
}

// others lists the addresses of the seeds and of all known members, each once, without this broker's own.
func (c *Cluster) others() (addresses []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	listed := map[string]bool{c.self.Gossip: true}
	add := func(address string) {
		if !listed[address] && (c.keys != nil || onLoopback(address)) {
			listed[address] = true
			addresses = append(addresses, address)
		}
	}
	seeds, _ := c.seeds.current(c.self.Gossip)
	for _, s := range seeds {
		for _, address := range s.addresses {
			add(address)
		}
	}
	for _, m := range c.known.Load().Members() {
		add(m.Gossip)
	}
	return addresses
}

// noteOwnNode records gossip about this broker's own node. The caller holds mu.
func (c *Cluster) noteOwnNode(self, other Member) {
	if c.self.Gossip == "" {
		return // serf is being created, and is checking this start itself
	}
	now, timeout, own := time.Now(), c.options.Timing.Patience, &c.own
	if other.Incarnation == c.self.Incarnation && other.Nonce == c.self.Nonce {
		own.confirmed = true
	}
	if other.Gossip != c.self.Gossip {
		if now.Sub(own.last) > timeout/2 {
			own.first = now
		}
		own.last = now
		if len(own.elsewhere) < maxElsewhere && !slices.Contains(own.elsewhere, other.Gossip) {
			own.elsewhere = append(own.elsewhere, other.Gossip)
		}
		listed := slices.ContainsFunc(own.served, func(m Member) bool { return m.Gossip == other.Gossip })
		if other.Peer != "" && !listed && len(own.served) < maxElsewhere {
			own.served = append(own.served, other)
		}
	}
	rule := duplicateRule{serves: own.outcome == serves, lasting: now.Sub(own.first) >= timeout, young: own.first.Sub(c.started) < timeout}
	p, found := rule.problem(self, other)
	if !found {
		return
	}
	p.Copy = p.Stop && other.Peer != "" && other.Incarnation >= self.Incarnation
	if p.Stop && own.outcome != serves {
		own.outcome = yielded
	} else if own.outcome != serves && other.Incarnation == c.self.Incarnation {
		own.rival = other.Gossip
	}
	if !p.Stop && errors.Is(p.Err, ErrContested) {
		c.noteUnlessEnded(p)
		return
	}
	c.note(p)
}
