package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// minRejoinBackoff is the first pause between join attempts. The pause doubles up to Timing.Rejoin,
// and is reset when another broker goes missing or the keys change.
const minRejoinBackoff = 200 * time.Millisecond

// noSeedResponded is what Waiting returns until the first join attempt has ended, which takes
// seconds if the host is down.
const noSeedResponded = "no broker in --join has responded yet"

// rejoin keeps joining seeds and known members that are not alive, until the cluster is closed. Serf itself retries only failed members, one at a
// time and at random. It does not retry a seed that it has never met, or that left and came back.
func (c *Cluster) rejoin() {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	pause, missed := minRejoinBackoff, 0
	for {
		missing, problems := c.missing(ctx)
		for _, address := range missing {
			if _, err := c.serf.Join([]string{address}, true); err != nil {
				problems = append(problems, joinError(address, err))
				c.mu.Lock()
				c.dropUnreachable(address)
				c.mu.Unlock()
			}
		}
		if len(missing) > missed || len(missing) == 0 {
			pause = minRejoinBackoff
		}
		missed = len(missing)
		c.tried(problems)
		select {
		case <-c.closing:
			return
		case <-c.rekeyed:
			pause = minRejoinBackoff
		case <-time.After(pause):
			pause = min(2*pause, c.options.Timing.Rejoin)
		}
	}
}

// missing resolves the seeds and returns the addresses, each once, where a broker is expected and none is known to be alive.
func (c *Cluster) missing(ctx context.Context) (addresses []string, problems []error) {
	c.seeds.refresh(ctx)
	c.mu.Lock()
	seeds, problems := c.seeds.current(c.self.Gossip)
	present := map[string]bool{c.self.Gossip: true}
	for _, m := range c.known.Load().Members() {
		if m.Alive && !c.isReplacing(m) {
			present[m.Gossip] = true
		} else {
			seeds = append(seeds, seed{name: m.Gossip, addresses: []string{m.Gossip}})
		}
	}
	c.mu.Unlock()
	for _, s := range seeds {
		if slices.ContainsFunc(s.addresses, func(a string) bool { return present[a] }) {
			continue
		}
		for _, address := range s.addresses {
			if present[address] {
				continue
			}
			present[address] = true
			if c.keys == nil && !onLoopback(address) {
				problems = append(problems, fmt.Errorf("%s: %w", s.name, ErrNoSecret))
				continue
			}
			addresses = append(addresses, address)
		}
	}
	return addresses, problems
}

// tried records the problems of an attempt to join.
func (c *Cluster) tried(problems []error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.triedSeeds = !errors.Is(errors.Join(problems...), errNoDNSResponse)
	var texts []string
	for _, err := range problems {
		texts = append(texts, err.Error())
		if errors.Is(err, ErrSecret) || errors.Is(err, ErrNoSecret) {
			c.note(Problem{Err: err})
		}
	}
	if c.options.Expect == 0 {
		c.waiting = noSeedResponded
		if len(texts) > 0 {
			c.waiting += ": " + strings.Join(texts, "; ")
		}
	}
	signal(c.dirty)
}
