package catchup

import (
	"slices"

	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// catchUpAckTicks is how long unacknowledged entries count toward their window. One replica that is stuck
// must not stop the others on its broker. It gets no more until those are acknowledged or lost.
const catchUpAckTicks = 5000 / partitions.TickMillis

// Sender reads a leader's log on the pool for followers that lag, as windows admits it.
type Sender struct {
	quota partitionQuota
	host  env.Partition

	parts    []*backlogPart    // for each follower, at most one is not sent yet
	backlogs []replica.Backlog // reused
	paused   bool              // until the next tick, after a read that was throttled or in vain
}

// backlogPart is one read for a follower, from its request until its acknowledgement.
type backlogPart struct {
	follower id.Replica
	priority replica.ReadPriority
	ticket   *ticket
	reading  bool
	last     id.Index // its last entry; 0 until it is sent
	ticks    int      // since it was sent
}

// NewSender returns the sender of a partition.
func NewSender(f *Flow, p id.Partition, host env.Partition) Sender {
	return Sender{quota: partitionQuota{f, p}, host: host}
}

// Tick ends a pause, and releases the parts that stay unacknowledged.
func (c *Sender) Tick() {
	c.paused = false
	for _, p := range c.parts {
		if p.last != 0 {
			if p.ticks++; p.ticks == catchUpAckTicks {
				c.quota.flow.windows.release(p.ticket, false)
			}
		}
	}
}

// NeedsTicks reports whether Tick has anything to do.
func (c *Sender) NeedsTicks() bool {
	return c.paused || slices.ContainsFunc(c.parts, func(p *backlogPart) bool { return p.last != 0 && p.ticks < catchUpAckTicks })
}

// EndTurn releases the parts that have ended, and requests the next ones.
func (c *Sender) EndTurn() {
	replica := c.host.Replica()
	if len(c.parts) == 0 && !replica.HasBacklog() {
		return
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
}

// backlog returns a follower's entry in backlogs, or the zero value.
func (c *Sender) backlog(follower id.Replica) replica.Backlog {
	for _, b := range c.backlogs {
		if b.Replica == follower {
			return b
		}
	}
	return replica.Backlog{}
}

// releaseIfEnded releases a part that was acknowledged or lost, or that waits for nothing or in the wrong window.
func (c *Sender) releaseIfEnded(p *backlogPart) (ended bool) {
	b := c.backlog(p.follower)
	acked := p.last != 0 && b.Match >= p.last
	if p.last != 0 {
		ended = acked || b.Next <= p.last
	} else {
		ended = !p.reading && (!b.Readable || b.Priority > p.priority)
	}
	if ended {
		c.quota.flow.windows.release(p.ticket, acked)
	}
	return ended
}

func (c *Sender) request(b replica.Backlog) {
	p, resume := &backlogPart{follower: b.Replica, priority: b.Priority}, c.host.Resumer()
	p.ticket = c.quota.flow.windows.request(b.Node, b.Priority, func(maxBytes int) { resume(func() { c.read(p, maxBytes) }) })
	c.parts = append(c.parts, p)
}

// read reads and sends a part that its window has admitted.
func (c *Sender) read(p *backlogPart, maxBytes int) {
	if !slices.Contains(c.parts, p) {
		return
	}
	r, throttle := c.host.Replica(), c.quota
	c.backlogs = r.AppendBacklogs(c.backlogs[:0])
	b, charge := c.backlog(p.follower), func(int) {}
	if b.Priority != replica.ReadUrgent {
		maxBytes, charge = min(maxBytes, throttle.throttleAllowance()), throttle.chargeThrottle
	}
	if !b.Readable || b.Priority == replica.ReadBulk && !throttle.hasTurn(maxBytes > 0) || maxBytes == 0 {
		c.abandon(p)
		return
	}
	charge(maxBytes)
	read := r.ReadBacklog(b, maxBytes)
	p.reading = true
	c.host.RunJob(readWork(p.priority), "read for a follower", func(j env.Job) error { return read.Run(j.Log) }, func(err error) {
		if !c.host.Running() {
			return
		}
		last, bytes := r.SendBacklog(read, err)
		if charge(bytes - maxBytes); last == 0 {
			c.abandon(p)
			return
		}
		p.reading, p.last = false, last
		c.quota.flow.windows.sent(p.ticket, bytes)
	})
}

func (c *Sender) abandon(p *backlogPart) {
	c.quota.flow.windows.release(p.ticket, false)
	c.parts, c.paused = slices.DeleteFunc(c.parts, func(other *backlogPart) bool { return other == p }), true
}

// Stop releases all parts.
func (c *Sender) Stop() {
	for _, p := range c.parts {
		c.quota.flow.windows.release(p.ticket, false)
	}
	c.parts = nil
}

// ReadPoint reads what the comparison with another replica's log needs.
func (c *Sender) ReadPoint(read *replica.PointRead) {
	c.host.RunJob(readWork(read.Priority), "read to compare logs", func(j env.Job) error {
		read.Run(j.Log)
		return nil
	}, func(error) {
		if c.host.Running() {
			c.host.Replica().PointReadDone(read)
		}
	})
}

// readWork returns the kind of job for a read on behalf of another replica.
func readWork(priority replica.ReadPriority) env.Work {
	if priority == replica.ReadBulk {
		return env.WorkCatchUp
	}
	return env.WorkRead
}
