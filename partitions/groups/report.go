package groups

import (
	"slices"

	"troupe/partitions/id"
)

// report is the heartbeat of a member of a heartbeat group, with the omitted fields filled in. It
// is a copy, because the request may still be redirected to another coordinator.
type report struct {
	Beat
	// req is the request to respond to.
	req *pendingRequest
	// incremental is set for Kafka's consumers, which leave the session timeout to the coordinator.
	// They have one heartbeat in flight, omit unchanged fields, and send all fields after an error.
	// They list their partitions only once, after they have applied a changed assignment.
	incremental bool
	// join is set if the report stands for the join of a classic member: see migration.go. Such a
	// report is incremental, and names epoch 0.
	join *ClassicJoin
	// stale is set if the member has since named a higher epoch, so the request was delayed.
	stale bool
}

// newReport returns the report of a heartbeat. m is the member, or nil if it is not in the group.
func (c *Coordinator) newReport(req *pendingRequest, q *Beat, m *Member) *report {
	r := &report{Beat: *q, req: req, incremental: q.Session == 0}
	if r.incremental {
		r.Session = c.sessionTimeout(q.Group)
	}
	if !slices.IsSorted(r.Topics) {
		r.Topics = slices.Sorted(slices.Values(r.Topics))
	}
	r.fill(m)
	return r
}

// fill takes the omitted fields from m, which may be nil. It is called again for a report that had
// to wait, because the member may have changed. Owned stays omitted: see givesUp.
func (q *report) fill(m *Member) {
	if m != nil {
		if q.Same&SameTopics != 0 {
			q.Topics = m.Topics
		}
		if q.Same&SamePattern != 0 {
			q.Pattern = m.Pattern
		}
		if q.Same&SameAssignor != 0 {
			q.Assignor = m.Assignor
		}
		if q.Same&SameRebalance != 0 {
			q.Rebalance = m.Rebalance
		}
		if q.incremental && q.Instance == "" {
			q.Instance = m.Instance
		}
		if q.Rack == "" && q.join == nil {
			q.Rack = m.Rack
		}
	}
	if q.Rebalance == 0 {
		q.Rebalance = q.Session
	}
}

// protocols returns the protocols that a classic member offers, or nil.
func (q *report) protocols() []Protocol {
	if q.join == nil {
		return nil
	}
	return q.join.Protocols
}

// givesUp returns the partitions that the member has to give up and, by this report, does not read.
//
// A member that lists its partitions in every heartbeat is trusted only at its newest epoch, so
// delayed and duplicated requests free nothing.
//
// An incremental member never repeats its list, and never mentions a partition that was granted and
// revoked between two of its heartbeats. So its list counts at any epoch. Without a list, it gives
// up the partitions that were granted after the epoch that it names: it has not learned of them.
func (m *Member) givesUp(q *report) []id.Partition {
	switch {
	case q.stale, !q.incremental && q.Epoch != m.Epoch:
		return nil
	case q.Same&SameOwned == 0:
		return without(m.revoking(), q.Owned)
	}
	var unseen []id.Partition
	for _, p := range m.revoking() {
		if i, _ := m.owns(p); m.Since[i] > q.Epoch {
			unseen = append(unseen, p)
		}
	}
	return unseen
}

// disown removes partitions from Owned and Since. It replaces both slices, which may be shared.
func (m *Member) disown(partitions []id.Partition) {
	kept := without(m.Owned, partitions)
	m.Owned, m.Since = kept, since(m, kept, 0)
}
