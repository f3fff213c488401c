package actors

import (
	"fmt"
	"sync/atomic"

	"troupe/actors/internal/capacity"
	"troupe/actors/internal/delta"
	"troupe/partitions"
)

// peerLists has the lists that this broker and another keep copies of: see frame_changes.go. It is
// safe for concurrent use.
type peerLists struct {
	ownLeaders  delta.Sender[led]
	ownReplicas delta.Sender[capacity.Replica]
	ownBounds   delta.Sender[ledBounds]

	leaders  delta.Receiver[led]
	replicas delta.Receiver[capacity.Replica]
	bounds   delta.Receiver[ledBounds]
	learned  atomic.Pointer[learnedLeaders] // nil until leaders has been used
}

// learnedLeaders says which list was last given to the cache of leaders, and in which state that
// was.
type learnedLeaders struct{ digest, edits uint64 }

// linkStarted saves the other broker a request for the whole lists, which it lacks if it has
// restarted.
func (l *peerLists) linkStarted() {
	l.ownLeaders.Reset()
	l.ownReplicas.Reset()
}

// receiveList handles the frames that carry a broker's leaderships or its capacity report.
func (p *peer) receiveList(kind byte, body *frameReader) error {
	switch kind {
	case frameLeaders:
		all, err := body.leaders()
		p.shared.leaders.learnAll(all, p.node)
		return err
	case frameLeaderChanges:
		return p.receiveLeaderChanges(body)
	case frameCapacityChanges:
		return p.receiveCapacityChanges(body)
	}
	return p.receiveResend(body)
}

// receiveLeaderChanges has the effect of receiving the whole list. Even one that has not changed
// restores the leaders that this broker has forgotten since, for example after a request timed out.
func (p *peer) receiveLeaderChanges(body *frameReader) error {
	changes, err := body.leaderChanges()
	if err != nil {
		return err
	}
	list, ok := p.lists.leaders.Receive(ledFormat, changes)
	if !ok {
		return p.requestWhole(frameLeaderChanges, changes.Whole())
	}
	now := learnedLeaders{list.Digest, p.shared.leaders.edits.Load()}
	if last := p.lists.learned.Swap(&now); last == nil || *last != now {
		p.shared.leaders.learnAll(list.Items, p.node)
	}
	return nil
}

func (p *peer) receiveCapacityChanges(body *frameReader) error {
	report, changes, err := body.capacityChanges()
	if err != nil {
		return err
	}
	list, ok := p.lists.replicas.Receive(capacityFormat, changes)
	if !ok {
		return p.requestWhole(frameCapacityChanges, changes.Whole())
	}
	report.Replicas = list.Items
	p.shared.capacities.put(p.node, report, p.shared.seams.Clock.Now().Elapsed)
	return nil
}

// requestWhole responds to changes that did not fit. If the request is lost, the next ones repeat
// it.
func (p *peer) requestWhole(kind byte, wasWhole bool) error {
	if wasWhole { // it would be sent again and again
		return fmt.Errorf("the list in a frame of kind %d does not match its digest: %w", kind, partitions.ErrMalformed)
	}
	p.post(encodedFrame(resendFrame(kind)))
	return nil
}

func (p *peer) receiveResend(body *frameReader) error {
	kind, err := body.resend()
	switch {
	case err != nil:
	case kind == frameLeaderChanges:
		p.lists.ownLeaders.Request()
	default:
		p.lists.ownReplicas.Request()
	}
	return err
}
