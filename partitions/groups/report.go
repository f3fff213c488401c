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
	// thread is set for a member of a streams group. Such a report is incremental.
	thread *threadReport
}

// newReport returns the report of a heartbeat. m is the member, or nil if it is not in the group.
func (c *Coordinator) newReport(g *activeGroup, req *pendingRequest, q *Beat, thread *threadReport, m *Member) *report {
	r := &report{Beat: *q, req: req, incremental: q.Session == 0, thread: thread}
	if r.incremental {
		r.Session = c.sessionTimeout(g)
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
	if q.thread != nil {
		q.thread.fill(m)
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
func (m *Member) givesUp(q *report) []id.Partition {
	return m.partitions().givenUp(q, q.Owned, m.Epoch)
}

// releases reports whether the member gives up any partition or task by this report.
func (m *Member) releases(q *report) bool {
	if m.Thread == nil {
		return len(m.givesUp(q)) > 0
	}
	active, standby := m.tasksGivenUp(q)
	return len(active)+len(standby) > 0
}

// disown removes partitions from Owned and Since. It replaces both slices, which may be shared.
func (m *Member) disown(partitions []id.Partition) {
	kept := without(m.Owned, partitions)
	m.Owned, m.Since = kept, since(m, kept, 0)
}
