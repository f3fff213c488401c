package native

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"troupe/gateway/exchange"
	"troupe/gateway/internal/fanout"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

const (
	// defaultLagTimeout is the default of LagQuery.Timeout.
	defaultLagTimeout = 4 * time.Second
	// groupsInFlight is the max number of requests that a measurement has pending at a coordinator,
	// and partitionsInFlight at a broker. Both are well below the queue limits that clients share.
	groupsInFlight     = 64
	partitionsInFlight = 512
)

// LagQuery selects what MeasureLag measures. The zero value selects all groups and topics.
type LagQuery struct {
	protocol.GroupLagRequest
	// Coordinator, if set, selects only the groups that this broker coordinates both before and after
	// they are read. Each group has one coordinator, so the results of all brokers can be added up.
	Coordinator id.Node
	// ShowGroup and ShowTopic report whether the caller may see a group or topic. Nil allows all.
	ShowGroup, ShowTopic func(name string) bool
	// Timeout limits each of the three steps of the measurement.
	Timeout time.Duration
}

// MeasureLag measures consumer lag and calls done once, on any goroutine. Neither may block.
//
// It lists the groups, reads their commits, and then asks the leaders for the end offsets. In that
// order, lag is never understated. A step that times out leaves its results marked as missing.
func MeasureLag(b exchange.Broker, q LagQuery, done func(*LagReport)) {
	q.Timeout = cmp.Or(q.Timeout, defaultLagTimeout)
	m := &lagMeasurement{broker: b, done: done, report: &LagReport{query: q, topics: map[id.TopicID]*topicOffsets{}}}
	if len(q.Groups) == 0 {
		m.listGroups()
		return
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(q.Groups))) {
		m.want(name)
	}
	m.readGroups()
}

// lagMeasurement is a MeasureLag in progress. Its steps run one after the other.
type lagMeasurement struct {
	broker exchange.Broker
	names  [groups.Partitions][]string // the groups to read, by partition of __groups
	report *LagReport
	done   func(*LagReport)
}

// selects reports whether the query covers the groups in a partition of __groups.
func (m *lagMeasurement) selects(p id.Partition) bool {
	if m.report.query.Coordinator == 0 {
		return true
	}
	leader, _ := m.broker.Leader(p)
	return leader == m.report.query.Coordinator
}

func (m *lagMeasurement) want(name string) {
	if show := m.report.query.ShowGroup; show == nil || show(name) {
		number := groups.PartitionOf(name).Number
		m.names[number] = append(m.names[number], name)
	}
}

// fail records the first reason why groups are missing.
func (m *lagMeasurement) fail(err error) { m.report.err = cmp.Or(m.report.err, err) }

func (m *lagMeasurement) failIf(timedOut bool) {
	if timedOut {
		m.fail(fmt.Errorf("a group coordinator did not respond within %v: %w",
			m.report.query.Timeout, partitions.ErrUnavailable))
	}
}

func (m *lagMeasurement) listGroups() {
	var lanes [][]int32
	for number := range groups.Partitions {
		if m.selects(id.Partition{Topic: groups.TopicID, Number: number}) {
			lanes = append(lanes, []int32{number})
		}
	}
	f := &fanout.Batch[int32, groups.Answer]{
		Window: 1,
		Send:   func(number int32, done func(groups.Answer)) { m.broker.Coordinate(&groups.List{Number: number}, done) },
		Collect: func(_ int32, a groups.Answer) {
			m.fail(a.Refused())
			for _, g := range a.(*groups.Listed).Groups {
				if g.Kind != groups.Share {
					m.want(g.Name)
				}
			}
		},
	}
	f.Run(m.broker, lanes, m.report.query.Timeout, func(timedOut bool) {
		m.failIf(timedOut)
		m.readGroups()
	})
}

func (m *lagMeasurement) readGroups() {
	f := &fanout.Batch[string, groups.Answer]{
		Window: groupsInFlight,
		Send:   func(name string, done func(groups.Answer)) { m.broker.Coordinate(&groups.Describe{Group: name}, done) },
		Collect: func(name string, a groups.Answer) {
			switch err := a.Refused(); {
			case err == nil && a.(*groups.Described).Group.Kind == groups.Share: // a queue has no offsets
			case err == nil:
				m.report.addGroup(name, a.(*groups.Described), m.broker.Catalog())
			case !errors.Is(err, groups.ErrUnknownGroup) && !errors.Is(err, groups.ErrInvalidGroup):
				m.fail(err)
			}
		},
	}
	f.Run(m.broker, m.names[:], m.report.query.Timeout, func(timedOut bool) {
		m.failIf(timedOut)
		m.readOffsets()
	})
}

// readOffsets asks for each partition once, however many groups read it.
func (m *lagMeasurement) readOffsets() {
	r := m.report
	byLeader := map[id.Node][]id.Partition{}
	for _, topic := range slices.Sorted(maps.Keys(r.topics)) {
		for number := range r.topics[topic].partitions {
			p := id.Partition{Topic: topic, Number: int32(number)}
			leader, _ := m.broker.Leader(p)
			byLeader[leader] = append(byLeader[leader], p)
		}
	}
	var lanes [][]id.Partition
	for _, leader := range slices.Sorted(maps.Keys(byLeader)) {
		lanes = append(lanes, byLeader[leader])
	}
	// Unlike ListOffsets, Describe waits neither for a quorum nor for a partition that is opening.
	f := &fanout.Batch[id.Partition, partitions.Status]{
		Window: partitionsInFlight,
		Send:   m.broker.Describe,
		Collect: func(p id.Partition, s partitions.Status) {
			if s.Ready {
				offsets := &r.topics[p.Topic].partitions[p.Number]
				offsets.LogStart, offsets.HighWatermark = s.LogStart, s.Withheld.ReadableEnd(s.HighWatermark)
				offsets.Held = int64(s.Withheld.Unstable)
				offsets.SetSkipped(s.Gaps)
				if len(s.Gaps) > 0 {
					r.topics[p.Topic].gaps[p.Number] = s.Gaps
				}
			}
		},
	}
	f.Run(m.broker, lanes, r.query.Timeout, func(bool) {
		// After a failover, the requests above were forwarded to the new coordinator.
		r.groups = slices.DeleteFunc(r.groups, func(g groupPosition) bool {
			return !m.selects(groups.PartitionOf(g.name))
		})
		m.done(r)
	})
}
