package client

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// groupWait bounds how long a broker holds a heartbeat while the assignment is unchanged.
const groupWait = 5 * time.Second

// heartbeatRequest builds the next heartbeat. The broker may hold it for wait.
func (g *Group) heartbeatRequest(wait time.Duration) *protocol.GroupHeartbeatRequest {
	g.mu.Lock()
	defer g.mu.Unlock()
	s := &g.settings
	request := &protocol.GroupHeartbeatRequest{
		Group: g.name, Member: g.member, Instance: s.instance, Epoch: g.epoch, Topics: s.topics, Pattern: s.pattern, Assignor: s.assignor,
		SessionMillis: int32(s.session.Milliseconds()), RebalanceMillis: int32(s.rebalance.Milliseconds()), WaitMillis: int32(wait.Milliseconds()),
	}
	topicIDs := map[string]id.TopicID{}
	var all []*progress
	for _, p := range g.partitions { // any order
		if p.stage != lapsed {
			all = append(all, p)
			topicIDs[p.topic] = p.topicID
		}
	}
	for name, numbers := range byName(all) { // any order
		request.Reads = append(request.Reads, protocol.GroupPartitions{Topic: name, TopicID: topicIDs[name], Partitions: numbers})
	}
	return request
}

// heartbeatLoop sends heartbeats until the group is closed or a fatal error occurs. It never waits
// for the program, so a slow program remains a member.
func (g *Group) heartbeatLoop() {
	for failures := 0; ; failures++ {
		err := g.sendHeartbeat()
		if err == nil {
			failures = -1
			continue
		}
		if g.ctx.Err() != nil || !g.recover(err) || wait(g.ctx, g.client.closing, backoff(failures, err)) != nil {
			return
		}
	}
}

// sendHeartbeat sends one heartbeat and applies the response. It returns early if
// interruptHeartbeat is called or the session expires.
func (g *Group) sendHeartbeat() error {
	ctx, cancel := context.WithCancel(g.ctx)
	defer cancel()
	g.mu.Lock()
	g.interrupt = cancel
	sent := time.Now()
	ends := sent.Add(g.settings.session)
	if g.epoch != 0 {
		ends = g.lastHeartbeat.Add(g.settings.session)
	}
	wait := min(g.heartbeatInterval, groupWait)
	g.mu.Unlock()
	deadlineCtx, done := context.WithDeadline(ctx, ends)
	defer done()
	resp := new(protocol.GroupHeartbeatResponse)
	err := g.client.cluster.request(deadlineCtx, forGroup, "", g.heartbeatRequest(wait), resp)
	switch {
	case err == nil:
		g.applyAssignment(resp, sent)
	case ctx.Err() != nil && g.ctx.Err() == nil:
		return nil // interrupted: the next heartbeat reports the change and gets the same assignment
	}
	return err
}

// interruptHeartbeat makes the next heartbeat go out at once. The caller holds g.mu.
func (g *Group) interruptHeartbeat() {
	if g.interrupt != nil {
		g.interrupt()
	}
}

// applyAssignment applies a heartbeat response. Partitions that it does not list are revoked.
func (g *Group) applyAssignment(resp *protocol.GroupHeartbeatResponse, sent time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.epoch, g.lastHeartbeat = resp.Epoch, sent
	g.heartbeatInterval = time.Duration(resp.HeartbeatMillis) * time.Millisecond
	g.assignment = map[topicPartition]id.TopicID{}
	for _, named := range resp.Partitions {
		for _, number := range named.Partitions {
			g.assignment[topicPartition{named.Topic, number}] = named.TopicID
		}
	}
	for s, p := range g.partitions { // any order
		topicID, keeps := g.assignment[s]
		switch {
		case keeps && topicID == p.topicID || p.stage == revoking || p.stage == lapsed:
		case !p.announced:
			delete(g.partitions, s)
		default:
			p.stage = revoking
			g.reader.forget(s.topic, []int32{s.partition})
		}
	}
	g.notify()
}

// notify wakes assignmentLoop.
func (g *Group) notify() {
	wakeUp(g.changed)
}

// recover handles the error of a heartbeat. It returns false if the error is fatal.
func (g *Group) recover(err error) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	var brokerErr *protocol.Error
	switch rejected := errors.As(err, &brokerErr); {
	case errors.Is(err, protocol.CodeUnknownMember):
		g.lose()
		g.member = rand.Text()
	case errors.Is(err, protocol.CodeStaleMember) && g.transactional:
		// Joining again would not show whether another member had the partitions in the meantime.
		g.lose()
	case errors.Is(err, protocol.CodeStaleMember):
		g.epoch = 0 // the next response has the current epoch
	case permanent(err), rejected && !brokerErr.Retriable && brokerErr.Code != protocol.CodeOutcomeUnknown:
		g.lose()
		g.stop(wrapError(g.action("send heartbeat to"), err))
		return false
	case g.epoch != 0 && time.Since(g.lastHeartbeat) >= g.settings.session:
		// The broker may have been down for as long. In that case the member still owns its
		// partitions, and gets them back by rejoining with the same ID.
		g.lose()
	}
	return true
}

// lose stops consuming at once, because other members may already own the partitions. The next
// heartbeat rejoins the group. The caller holds g.mu.
func (g *Group) lose() {
	for s, p := range g.partitions { // any order
		g.reader.forget(s.topic, []int32{s.partition})
		if p.announced {
			p.announced = false
			g.lost = append(g.lost, p)
		}
		p.stage = lapsed
		if !p.polled {
			delete(g.partitions, s)
		}
	}
	g.assignment, g.epoch = nil, 0
	g.notify()
}
