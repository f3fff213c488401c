package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// ownStarts is what gossip tells of this broker's own node, and what follows for this start of it. Cluster.mu guards it.
type ownStarts struct {
	outcome outcome
	// When gossip last spoke of the node at another address, and when it began to do so without a pause of half the patience.
	last, first time.Time
	rival       string // the address of a start with the same incarnation, heard of before this one was let on; "": none

	// What was heard since AwaitUncontested last asked.
	elsewhere []string // other addresses, each once, at most mostElsewhere
	served    []Member // starts at those addresses that have served, at most one for each
	confirmed bool     // another broker knows this very start
}

// outcome says whether this start goes on. It changes once.
type outcome int

const (
	undecided outcome = iota // AwaitUncontested has yet to let it on
	serves
	givesWay // another start is the node: this one must never serve
)

const mostElsewhere = 16

// confirmations is how often AwaitUncontested asks the others, at most, until one of them confirms this start. A broker answers before it has
// looked at what it was told, so its first answer confirms nothing.
const confirmations = 5

// AwaitUncontested returns once no other start of this node is known to live at another address: this start may then serve. Until then its data
// directory may be a copy. So it must lead nothing and acknowledge nothing, because the original would never hear of it. A broker that has only
// moved is let on as soon as nothing listens at its old address, or the others have found its earlier start dead.
//
// If the other start has served and is running, this one gives way: see yieldToOriginal.
//
// It asks the seeds and all known members. Where none answers, the broker goes on by itself: it may be the first to come back.
//
// It returns ErrRivalEnded if this start has to begin anew, or the context's error. For a start that must not go on at all it never returns nil;
// Options.Problem is told of that.
func (c *Cluster) AwaitUncontested(ctx context.Context) error {
	for asked := 1; ; asked++ {
		c.mu.Lock()
		c.own.elsewhere, c.own.served, c.own.confirmed = nil, nil, false
		c.mu.Unlock()
		answered := c.hearsOfItself(ctx)
		c.mu.Lock()
		elsewhere, served, confirmed := c.own.elsewhere, c.own.served, c.own.confirmed
		c.mu.Unlock()
		for _, other := range served {
			c.yieldToOriginal(other)
		}
		living := slices.IndexFunc(elsewhere, func(address string) bool { return !nobodyListens(address) })
		pause := c.options.Timing.Probe
		switch {
		case ctx.Err() != nil && living < 0:
			return ctx.Err()
		case living >= 0: // that start may be the original: either it ends, or it serves and this one gives way
		case answered && asked == 1:
			continue
		case answered && !confirmed && asked < confirmations:
			pause = c.options.Timing.Gossip
		default:
			if goesOn, err := c.letOn(); goesOn {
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

// letOn decides that this start serves, unless it gives way to another. It returns ErrRivalEnded after another start that began at the same time
// has given way: brokers that have met that one would take this one for its copy, unless it comes back with a higher incarnation.
func (c *Cluster) letOn() (goesOn bool, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.own.outcome == givesWay:
		return false, nil
	case c.own.rival != "":
		return true, fmt.Errorf("%w (it ran at %s)", ErrRivalEnded, c.own.rival)
	}
	c.own.outcome = serves
	return true, nil
}

// lagTime is how long hearsOfItself waits for further answers after the first one.
const lagTime = 500 * time.Millisecond

// hearsOfItself exchanges the whole state with the others, so that this broker hears what they know of its own node. It returns false if none
// answers within streamTime.
func (c *Cluster) hearsOfItself(ctx context.Context) (heard bool) {
	ctx, cancel := context.WithTimeout(ctx, streamTime)
	defer cancel()
	others := c.others()
	answered := make(chan bool, len(others))
	for _, address := range others { // at once, so that a silent one does not hold up the rest
		go func() {
			_, err := c.serf.Memberlist().Join([]string{address})
			answered <- err == nil
		}()
	}
	var late <-chan time.Time // two starts that began together may each have met another broker: so more than one answer is needed
	for range others {
		select {
		case one := <-answered:
			if one && !heard {
				heard, late = true, time.After(lagTime)
			}
		case <-late:
			return true
		case <-ctx.Done():
			return heard
		}
	}
	return heard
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
	for _, s := range c.seeds {
		for _, address := range s.addresses {
			add(address)
		}
	}
	for _, m := range c.known.Load().Members() {
		add(m.Gossip)
	}
	return addresses
}

// noteOwnNode notes what others gossip about this very node. The caller holds mu.
func (c *Cluster) noteOwnNode(self, heard Member) {
	if c.self.Gossip == "" {
		return // serf is being created, and asks about this start itself
	}
	now, patience, own := time.Now(), c.options.Timing.Patience, &c.own
	if heard.Incarnation == c.self.Incarnation && heard.Nonce == c.self.Nonce {
		own.confirmed = true
	}
	if heard.Gossip != c.self.Gossip {
		if now.Sub(own.last) > patience/2 {
			own.first = now
		}
		own.last = now
		if len(own.elsewhere) < mostElsewhere && !slices.Contains(own.elsewhere, heard.Gossip) {
			own.elsewhere = append(own.elsewhere, heard.Gossip)
		}
		listed := slices.ContainsFunc(own.served, func(m Member) bool { return m.Gossip == heard.Gossip })
		if heard.Peer != "" && !listed && len(own.served) < mostElsewhere {
			own.served = append(own.served, heard)
		}
	}
	rule := duplicateRule{serves: own.outcome == serves, lasting: now.Sub(own.first) >= patience, young: own.first.Sub(c.began) < patience}
	p, found := rule.problem(self, heard)
	if !found {
		return
	}
	p.Copy = p.Stop && heard.Peer != "" && heard.Incarnation >= self.Incarnation
	if p.Stop && own.outcome != serves {
		own.outcome = givesWay
	} else if own.outcome != serves && heard.Incarnation == c.self.Incarnation {
		own.rival = heard.Gossip
	}
	if !p.Stop && errors.Is(p.Err, ErrContested) {
		c.recall(p)
		return
	}
	c.note(p)
}
