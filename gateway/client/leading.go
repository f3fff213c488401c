package client

import (
	"errors"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// leaderHint is what the client knows about a partition's leader. It is only a hint: any broker
// forwards requests to the leader, and the client fails over from an unresponsive one (brokers.go).
// Information from a term below the highest seen is stale.
//
// Invariant: seen never decreases, and term ≤ seen.
type leaderHint struct {
	address string  // where requests go; empty for any broker
	seen    id.Term // the highest term in any response
	term    id.Term // the term in which address leads; 0 if address is a guess, below seen if it may be stale
	before  string  // the address before the last change
	moved   time.Time
	nearby  nearbyReplicas
}

const (
	// leaderRefreshInterval is the time between metadata refreshes while a leader is uncertain.
	leaderRefreshInterval = 10 * time.Second
	// maxMetadataAge is the time after which the metadata of a topic in use is refreshed. Brokers
	// do not push new partitions or brokers to clients.
	maxMetadataAge = time.Minute
)

// leader returns the address of a partition's leader; empty if unknown.
func (t *topic) leader(partition int32) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if int(partition) < len(t.leaders) {
		return t.leaders[partition].address
	}
	return ""
}

// metadataAge returns the time since the topic's metadata was last received or requested.
func (t *topic) metadataAge() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return time.Since(t.lastLookup)
}

// ledSince returns the partitions whose requests have gone to address at any time since then.
func (t *topic) ledSince(address string, then time.Time) (numbers []int32) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for n := range t.leaders {
		if l := &t.leaders[n]; l.address == address || l.before == address && !l.moved.Before(then) {
			numbers = append(numbers, int32(n))
		}
	}
	return numbers
}

// updateLeaders applies the leaders in a metadata response. at maps brokers to their addresses.
func (t *topic) updateLeaders(partitions []protocol.MetadataPartition, at map[id.Node]string) {
	if t.former != nil {
		t.former.updateLeaders(partitions, at)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lastLookup = time.Now()
	for _, p := range partitions {
		t.setLeader(p.Partition, at[p.Leader], p.Term)
	}
}

// setLeader records the address of a partition's leader in a term. A term of 0 means that the
// address is a guess. The caller holds t.mu.
func (t *topic) setLeader(partition int32, address string, term id.Term) {
	if int(partition) >= len(t.leaders) || address == "" {
		return
	}
	l := &t.leaders[partition]
	switch {
	case term > 0 && term >= l.seen:
		if l.address != address {
			l.before, l.moved = l.address, time.Now()
		}
		l.address, l.seen, l.term = address, term, term
	case term == 0 && l.term == 0:
		l.address = address
	}
}

// noteLeader records what a response reveals about a partition's leader, and refreshes the metadata
// if necessary.
func (t *topics) noteLeader(meta *topic, partition int32, term id.Term, err error) {
	if meta.noteLeader(partition, term, err) {
		t.refresh(meta.name)
	}
}

// noteLeader records what a response reveals about a partition's leader: its term, or the address
// in a NOT_LEADER error. It reports whether the metadata should be refreshed.
func (t *topic) noteLeader(partition int32, term id.Term, err error) (refresh bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if int(partition) >= len(t.leaders) {
		return false
	}
	l := &t.leaders[partition]
	var brokerErr *protocol.Error
	switch {
	case errors.As(err, &brokerErr) && brokerErr.Code == protocol.CodeNotLeader:
		if brokerErr.Details.Term > 0 {
			t.setLeader(partition, brokerErr.Details.Gateway, brokerErr.Details.Term)
		}
		return true
	case err != nil:
		return false
	case term > l.seen:
		l.seen = term
		return true
	}
	age := time.Since(t.lastLookup)
	return age > maxMetadataAge || (l.term < l.seen || l.nearby.missing) && age > leaderRefreshInterval
}

// stale reports whether a response with the given term comes from a deposed leader.
func (t *topic) stale(partition int32, term id.Term) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return int(partition) < len(t.leaders) && term < t.leaders[partition].seen
}
