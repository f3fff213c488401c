package client

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// groupWait bounds how long a broker holds a heartbeat that has no news.
const groupWait = 5 * time.Second

// heartbeat makes the next one; the answer may wait so long for news.
func (g *Group) heartbeat(wait time.Duration) *protocol.GroupHeartbeatRequest {
	g.mu.Lock()
	defer g.mu.Unlock()
	s := &g.settings
	request := &protocol.GroupHeartbeatRequest{
		Group: g.name, Member: g.member, Instance: s.instance, Epoch: g.epoch, Topics: s.topics, Pattern: s.pattern, Assignor: s.assignor,
		SessionMillis: int32(s.session.Milliseconds()), RebalanceMillis: int32(s.rebalance.Milliseconds()), WaitMillis: int32(wait.Milliseconds()),
	}
	topicIDs := map[string]id.TopicID{}
	var all []*progress
	for _, p := range g.shares { // any order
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

// attend sends heartbeats, until the group is closed or the member is out of it for good. It waits for nothing else: a program that takes its time
// stays a member.
func (g *Group) attend() {
	for failures := 0; ; failures++ {
		err := g.beat()
		if err == nil {
			failures = -1
			continue
		}
		if g.ctx.Err() != nil || !g.recover(err) || wait(g.ctx, g.client.closing, backoff(failures, err)) != nil {
			return
		}
	}
}

// beat sends a heartbeat and takes its answer. It returns earlier when there is news for the broker, and when the session ends.
func (g *Group) beat() error {
	ctx, cancel := context.WithCancel(g.ctx)
	defer cancel()
	g.mu.Lock()
	g.interrupt = cancel
	sent := time.Now()
	ends := sent.Add(g.settings.session)
	if g.epoch != 0 {
		ends = g.heard.Add(g.settings.session)
	}
	wait := min(g.every, groupWait)
	g.mu.Unlock()
	patient, done := context.WithDeadline(ctx, ends)
	defer done()
	answer := new(protocol.GroupHeartbeatResponse)
	err := g.client.cluster.request(patient, forGroup, "", g.heartbeat(wait), answer)
	switch {
	case err == nil:
		g.told(answer, sent)
	case ctx.Err() != nil && g.ctx.Err() == nil:
		return nil // the next one says more, and is told the same
	}
	return err
}

// hurry has the next heartbeat sent at once. g.mu is held.
func (g *Group) hurry() {
	if g.interrupt != nil {
		g.interrupt()
	}
}

// told takes what the broker has the member read from now on. What is not named is given up.
func (g *Group) told(answer *protocol.GroupHeartbeatResponse, sent time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.epoch, g.heard = answer.Epoch, sent
	g.every = time.Duration(answer.HeartbeatMillis) * time.Millisecond
	g.wanted = map[share]id.TopicID{}
	for _, named := range answer.Partitions {
		for _, number := range named.Partitions {
			g.wanted[share{named.Topic, number}] = named.TopicID
		}
	}
	for s, p := range g.shares { // any order
		topicID, keeps := g.wanted[s]
		switch {
		case keeps && topicID == p.topicID || p.stage == leaving || p.stage == lapsed:
		case !p.told:
			delete(g.shares, s)
		default:
			p.stage = leaving
			g.reader.forget(s.topic, []int32{s.partition})
		}
	}
	g.notify()
}

// notify has follow look at what there is to begin or to give up.
func (g *Group) notify() {
	select {
	case g.news <- struct{}{}:
	default:
	}
}

// recover does what an error of a heartbeat asks for. It returns false where the member is out of the group for good.
func (g *Group) recover(err error) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	var refusal *protocol.Error
	switch refused := errors.As(err, &refusal); {
	case errors.Is(err, protocol.CodeUnknownMember):
		g.lose()
		g.member = rand.Text()
	case errors.Is(err, protocol.CodeStaleMember) && g.transactional:
		// Joining again would not show whether another member had the partitions in the meantime.
		g.lose()
	case errors.Is(err, protocol.CodeStaleMember):
		g.epoch = 0 // the broker tells the newest
	case permanent(err), refused && !refusal.Retriable && refusal.Code != protocol.CodeOutcomeUnknown:
		g.lose()
		g.stop(explain(g.action("send heartbeat to"), err))
		return false
	case g.epoch != 0 && time.Since(g.heard) >= g.settings.session:
		// The broker may have been away for as long: then the member has its partitions still, and is told so under the same id.
		g.lose()
	}
	return true
}

// lose stops reading at once: others may read the partitions already. The member joins anew. g.mu is held.
func (g *Group) lose() {
	for s, p := range g.shares { // any order
		g.reader.forget(s.topic, []int32{s.partition})
		if p.told {
			p.told = false
			g.lost = append(g.lost, p)
		}
		p.stage = lapsed
		if !p.out {
			delete(g.shares, s)
		}
	}
	g.wanted, g.epoch = nil, 0
	g.notify()
}
