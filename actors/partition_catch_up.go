package actors

import (
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
)

// catchUpAckTicks is how long unacknowledged entries count toward their window. One replica that is stuck
// must not stop the others on its broker. It gets no more until those are acknowledged or lost.
const catchUpAckTicks = 5000 / partitions.TickMillis

// catchUpSender reads a leader's log on the pool for followers that lag, as catchUpWindows admits it.
type catchUpSender struct {
	featureBase
	host featureHost

	parts    []*backlogPart       // for each follower, at most one is not sent yet
	backlogs []partitions.Backlog // reused
	paused   bool                 // until the next tick, after a read that was throttled or in vain
}

// backlogPart is one read for a follower, from its request until its acknowledgement.
type backlogPart struct {
	follower id.Replica
	priority partitions.ReadPriority
	ticket   *catchUpTicket
	reading  bool
	last     id.Index // its last entry; 0 until it is sent
	ticks    int      // since it was sent
}

func (c *catchUpSender) tick() {
	c.paused = false
	for _, p := range c.parts {
		if p.last != 0 {
			if p.ticks++; p.ticks == catchUpAckTicks {
				c.catchUpWindows.release(p.ticket, false)
			}
		}
	}
}

func (c *catchUpSender) endTurn() (needsTicks bool) {
	replica := c.host.active().replica
	if len(c.parts) == 0 && !replica.HasBacklog() {
		return false
	}
	c.backlogs = replica.AppendBacklogs(c.backlogs[:0])
	c.parts = slices.DeleteFunc(c.parts, c.releaseIfEnded)
	for _, b := range c.backlogs {
		blocks := func(p *backlogPart) bool {
			return p.follower == b.Replica && (p.last == 0 || p.ticks >= catchUpAckTicks)
		}
		if b.Readable && !c.paused && !slices.ContainsFunc(c.parts, blocks) {
			c.request(b)
		}
	}
	return false
}

// backlog returns a follower's entry in backlogs, or the zero value.
func (c *catchUpSender) backlog(follower id.Replica) partitions.Backlog {
	for _, b := range c.backlogs {
		if b.Replica == follower {
			return b
		}
	}
	return partitions.Backlog{}
}

// releaseIfEnded releases a part that was acknowledged or lost, or that waits for nothing or in the wrong window.
func (c *catchUpSender) releaseIfEnded(p *backlogPart) (ended bool) {
	b := c.backlog(p.follower)
	acked := p.last != 0 && b.Match >= p.last
	if p.last != 0 {
		ended = acked || b.Next <= p.last
	} else {
		ended = !p.reading && (!b.Readable || b.Priority > p.priority)
	}
	if ended {
		c.catchUpWindows.release(p.ticket, acked)
	}
	return ended
}

func (c *catchUpSender) request(b partitions.Backlog) {
	p, resume := &backlogPart{follower: b.Replica, priority: b.Priority}, c.host.resumer()
	p.ticket = c.catchUpWindows.request(b.Node, b.Priority, func(maxBytes int) { resume(func() { c.read(p, maxBytes) }) })
	c.parts = append(c.parts, p)
}

// read reads and sends a part that its window has admitted.
func (c *catchUpSender) read(p *backlogPart, maxBytes int) {
	if !slices.Contains(c.parts, p) {
		return
	}
	replica, throttle := c.host.active().replica, partitionQuota{c.shared, c.partition}
	c.backlogs = replica.AppendBacklogs(c.backlogs[:0])
	b, charge := c.backlog(p.follower), func(int) {}
	if b.Priority != partitions.ReadUrgent {
		maxBytes, charge = min(maxBytes, throttle.throttleAllowance()), throttle.chargeThrottle
	}
	if !b.Readable || b.Priority == partitions.ReadBulk && !throttle.hasTurn(maxBytes > 0) || maxBytes == 0 {
		c.abandon(p)
		return
	}
	charge(maxBytes)
	read := replica.ReadBacklog(b, maxBytes)
	p.reading = true
	c.host.runJob(readWork(p.priority), "read for a follower", func(j job) error { return read.Run(j.log) }, func(err error) {
		if !c.host.running() {
			return
		}
		last, bytes := replica.SendBacklog(read, err)
		if charge(bytes - maxBytes); last == 0 {
			c.abandon(p)
			return
		}
		p.reading, p.last = false, last
		c.catchUpWindows.sent(p.ticket, bytes)
	})
}

func (c *catchUpSender) abandon(p *backlogPart) {
	c.catchUpWindows.release(p.ticket, false)
	c.parts, c.paused = slices.DeleteFunc(c.parts, func(other *backlogPart) bool { return other == p }), true
}

func (c *catchUpSender) stop() {
	for _, p := range c.parts {
		c.catchUpWindows.release(p.ticket, false)
	}
	c.parts = nil
}

// readPoint reads what the comparison with another replica's log needs.
func (c *catchUpSender) readPoint(read *partitions.PointRead) {
	c.host.runJob(readWork(read.Priority), "read to compare logs", func(j job) error {
		read.Run(j.log)
		return nil
	}, func(error) {
		if c.host.running() {
			c.host.active().replica.PointReadDone(read)
		}
	})
}

// readWork returns the kind of job for a read on behalf of another replica.
func readWork(priority partitions.ReadPriority) Work {
	if priority == partitions.ReadBulk {
		return WorkCatchUp
	}
	return WorkRead
}
