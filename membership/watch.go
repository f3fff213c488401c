package membership

import (
	"fmt"
	"maps"
	"net"
	"time"

	"github.com/hashicorp/serf/serf"

	"troupe/partitions/id"
)

// listen drains serf's events at once, because serf blocks while its channel is full.
func (c *Cluster) listen(events <-chan serf.Event) {
	for {
		select {
		case e := <-events:
			if _, ok := e.(serf.MemberEvent); ok {
				signal(c.dirty)
			}
		case <-c.closing:
			return
		}
	}
}

// watch refreshes the view after each signal on dirty, and at least every Timing.Rejoin.
func (c *Cluster) watch() {
	defer c.watched.Done()
	timer := time.NewTimer(c.options.Timing.Rejoin)
	defer timer.Stop()
	for {
		select {
		case <-c.dirty:
		case <-timer.C:
		case <-c.closing:
			return
		}
		again := c.refresh()
		c.adoptOrCreate()
		c.report()
		timer.Reset(min(again, c.options.Timing.Rejoin))
	}
}

// refresh reads serf's whole state and publishes a view of it. It returns the time until the hold
// of a flapping member ends, at most Timing.Rejoin.
func (c *Cluster) refresh() (again time.Duration) {
	now := time.Now()
	all := c.allMembers()
	known := NewView(c.known.Load().Version()+1, all)
	c.known.Store(known)
	again = c.options.Timing.Rejoin
	c.mu.Lock()
	self := c.self
	c.mu.Unlock()
	var shown []Member
	for _, m := range all {
		if m.Node == self.Node || m.Cluster != self.Cluster || m.Epoch != self.Epoch {
			continue
		}
		steady, until := c.flapping.steady(m, now)
		if m.Alive && !steady {
			m.Alive = false
			again = min(again, until.Sub(now))
		}
		shown = append(shown, m)
	}
	c.flapping.forget(func(node id.Node) bool { _, found := known.Member(node); return found })
	c.publish(append(shown, self))
	return again
}

// allMembers reads the members from serf, and their liveness from memberlist. Serf's own status can
// stay "leaving" for a broker that left and came back, because serf orders leave messages by a
// logical clock that restarts with every start.
func (c *Cluster) allMembers() []Member {
	alive := map[string]bool{}
	for _, n := range c.serf.Memberlist().Members() {
		alive[n.Name] = true
	}
	members := c.serf.Members()
	c.mu.Lock()
	defer c.mu.Unlock()
	var all []Member
	for _, s := range members {
		m, err := memberOf(s)
		if err != nil {
			continue // mergeDelegate has rejected it
		}
		m.Alive = alive[s.Name]
		m.Left = !m.Alive && s.Status == serf.StatusLeft
		all = append(all, m)
	}
	c.dropDisplaced(all)
	for i, m := range all {
		all[i] = c.successor(m)
	}
	return all
}

// memberOf converts a serf member, except for its state.
func memberOf(s serf.Member) (Member, error) {
	node, err := id.ParseNode(s.Name)
	if err != nil {
		return Member{}, fmt.Errorf("the gossip member at %s has the invalid broker id %.40q: %w",
			gossipAddress(s.Addr, s.Port), s.Name, ErrTags)
	}
	m, err := decodeTags(s.Tags)
	m.Node, m.Gossip = node, gossipAddress(s.Addr, s.Port)
	if err != nil {
		return m, fmt.Errorf("broker %v at %s: %w", node, m.Gossip, err)
	}
	return m, nil
}

// adoptOrCreate makes the id of an adopted cluster durable, or creates a cluster when that is due.
// Then it has the id gossiped.
func (c *Cluster) adoptOrCreate() {
	c.mu.Lock()
	cluster, epoch, self := c.adopted, c.adoptedEpoch, c.self
	due, founders := false, []Member(nil)
	if cluster == 0 && c.options.Expect > 0 {
		b := bootstrap{self: self.Node}
		b.listed, _ = c.seeds.current(self.Gossip)
		for _, m := range c.known.Load().Members() {
			if m.Alive {
				b.seen = append(b.seen, m)
			}
		}
		due, c.waiting = b.decide()
		founders = b.seen
		c.bootstrapping = due
	}
	c.mu.Unlock()

	var err error
	switch {
	case due:
		cluster, err = c.options.Found(founders)
	case self.Cluster == 0 && cluster != 0:
		err = c.options.Adopt(cluster, epoch)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.bootstrapping = false
	switch {
	case err != nil:
		c.waiting = err.Error()
		c.note(Problem{Member: self, Err: fmt.Errorf("cannot save the cluster id: %w", err)})
	case self.Cluster == 0 && cluster != 0:
		c.adopted, c.self.Cluster, c.self.Epoch = cluster, cluster, epoch
		close(c.joined)
		signal(c.changed)
		signal(c.dirty)
	}
}

// spread keeps this broker's gossiped tags equal to self. Memberlist can lose an update: when it
// receives a rumor about this broker, as after every restart, it refutes the rumor with a higher
// number and the old tags, and then discards the update as outdated. So spread compares the tags
// after each change, and every Timing.Exchange.
func (c *Cluster) spread() {
	again := time.NewTicker(c.options.Timing.Exchange)
	defer again.Stop()
	for {
		select {
		case <-c.changed:
		case <-again.C:
		case <-c.closing:
			return
		}
		c.mu.Lock()
		self := c.self
		c.mu.Unlock()
		tags, err := encodeTags(self)
		if err != nil {
			panic(fmt.Sprintf("membership: cannot encode this broker's validated gossip tags: %v", err))
		}
		if maps.Equal(tags, c.serf.LocalMember().Tags) {
			continue
		}
		if err := c.serf.SetTags(tags); err != nil {
			c.log.Debug("gossip tag update delayed", "reason", err)
		}
		signal(c.changed) // check in the next round that the update took effect
	}
}

// note queues a problem for report, unless it was reported within reportInterval. The caller holds
// mu.
func (c *Cluster) note(p Problem) {
	key, now := fmt.Sprint(p.Stop, p.Err), time.Now()
	if last, found := c.reported[key]; found && now.Sub(last) < reportInterval || len(c.problems) >= maxProblems {
		return
	}
	if len(c.reported) >= maxReported {
		clear(c.reported)
	}
	c.reported[key] = now
	c.problems = append(c.problems, p)
	signal(c.dirty)
}

// report logs the queued problems and passes them to Options.Problem.
func (c *Cluster) report() {
	c.mu.Lock()
	problems := c.problems
	c.problems = nil
	c.mu.Unlock()
	for _, p := range problems {
		c.log.Warn("gossip problem", "problem", p.Error(), "next", p.Next())
		if c.options.Problem != nil {
			c.options.Problem(p)
		}
	}
}

// noteWrongSecret records a packet from a program that does not have this cluster's secret.
func (c *Cluster) noteWrongSecret(address string) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		host = address
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	host = c.hostLabel(host)
	c.note(Problem{Member: Member{Gossip: host}, Err: fmt.Errorf("gossip from %s: %w", host, ErrSecret)})
}

// noteFlood records that a host opened too many connections.
func (c *Cluster) noteFlood(host string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	host = c.hostLabel(host)
	c.note(Problem{Member: Member{Gossip: host}, Err: fmt.Errorf("host %s is flooding the gossip port; "+
		"if it runs no brokers, block it from this port: %w", host, ErrCrowd)})
}

// hostLabel returns the address of the first maxStrangers hosts, and one shared label for all
// others. A sender can spoof source addresses, and must not be able to fill the log with them. The
// caller holds mu.
func (c *Cluster) hostLabel(host string) string {
	switch {
	case c.strangers[host]:
	case len(c.strangers) >= maxStrangers:
		return "many other hosts"
	default:
		c.strangers[host] = true
	}
	return host
}
