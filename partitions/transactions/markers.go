package transactions

import (
	"fmt"
	"slices"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// A failed marker is retried after a delay that doubles from minRetry to maxRetry.
const (
	minRetry = partitions.TickMillis * time.Millisecond
	maxRetry = 500 * time.Millisecond
)

// markers sends the markers of decided transactions until they are applied.
//
// Invariant: a delivery that is not applied is in sent or in failed.
type markers struct {
	byID   map[string]*marking
	sent   map[partitions.Request]*delivery
	failed []*delivery
	// awaited has the unfinished markings for which a call has waited.
	awaited map[string]*marking
	outbox  []Delivery
	last    partitions.Request
}

// marking is the progress of one decision. It stays until the state machine has applied its done
// command.
type marking struct {
	id         string
	marker     partitions.Marker
	deliveries []delivery
	due        int // deliveries that are not applied
	waiting    []*call
}

// delivery is the marker for one partition.
type delivery struct {
	marking   *marking
	partition id.Partition
	applied   bool
	delay     time.Duration
	retryAt   time.Duration
}

func (c *Coordinator) syncMarkers(r *record) {
	d := &r.last
	if m := c.markers.byID[r.id]; m != nil && m.marker.Number == d.number && len(d.unmarked) > 0 {
		return
	}
	// The state machine replaces a decision only after a done command, so no call waits for the old
	// marking.
	delete(c.markers.byID, r.id)
	if len(d.unmarked) == 0 {
		return
	}
	c.counts.add(d)
	m := &marking{id: r.id, due: len(d.unmarked), deliveries: make([]delivery, len(d.unmarked)), marker: partitions.Marker{
		Producer: d.writer.Producer, Epoch: d.markerEpoch, Number: d.number, Commit: d.commit, CoordinatorTerm: c.term,
	}}
	c.markers.byID[r.id] = m
	for i, p := range d.unmarked {
		m.deliveries[i] = delivery{marking: m, partition: p}
		c.markers.send(&m.deliveries[i])
	}
}

func (s *markers) send(d *delivery) {
	s.last++
	s.sent[s.last] = d
	marker := d.marking.marker
	marker.Request = s.last
	s.outbox = append(s.outbox, Delivery{Partition: d.partition, Marker: marker})
}

func (s *markers) hold(m *marking, x *call) {
	m.waiting, s.awaited[m.id] = append(m.waiting, x), m
}

// Marked passes the outcome of a marker, possibly after Resign.
func (c *Coordinator) Marked(a partitions.MarkerAnswer, now partitions.Moment) {
	d := c.markers.sent[a.Request]
	if d == nil {
		return
	}
	c.now = now
	delete(c.markers.sent, a.Request)
	if a.Err != nil && !deleted(c.catalog, d.partition.Topic) {
		d.delay = min(max(2*d.delay, minRetry), maxRetry)
		d.retryAt = now.Elapsed + d.delay
		c.markers.failed = append(c.markers.failed, d)
		return
	}
	m := d.marking
	d.applied = true
	m.due--
	if m.due > 0 {
		return
	}
	c.log.gatherDone(&done{target{m.id, m.marker.Number}}, now.Elapsed)
	for _, x := range m.waiting {
		c.resume(x)
	}
	m.waiting = nil
	delete(c.markers.awaited, m.id)
}

// deleted reports whether the catalog proves that a topic is gone. Topic IDs are never reused. An
// error from another broker proves nothing, because that broker's catalog may be behind.
func deleted(s *catalog.State, topic id.TopicID) bool {
	return s != nil && topic >= catalog.FirstUserTopic && topic < s.NextTopic && s.StoredTopic(topic) == nil
}

// tickMarkers retries failed markers, and ends the calls that have waited for MaxWait.
func (c *Coordinator) tickMarkers() {
	s := &c.markers
	failed := s.failed
	s.failed = nil
	for _, d := range failed {
		if d.retryAt <= c.now.Elapsed {
			s.send(d)
		} else {
			s.failed = append(s.failed, d)
		}
	}
	for _, name := range sorted(s.awaited) {
		m := s.awaited[name]
		m.waiting = slices.DeleteFunc(m.waiting, func(x *call) bool {
			if x.deadline <= c.now.Elapsed {
				c.abandon(x, fmt.Errorf("transactional id %q: the marker of transaction %d is not written to %v yet: %w",
					m.id, m.marker.Number, m.unmarked()[0], partitions.ErrTransactionBusy))
			}
			return c.calls[x.number] != x
		})
	}
}

// unmarked returns the partitions whose markers are not applied. m may be nil.
func (m *marking) unmarked() (all []id.Partition) {
	if m == nil {
		return nil
	}
	for i := range m.deliveries {
		if d := &m.deliveries[i]; !d.applied {
			all = append(all, d.partition)
		}
	}
	return all
}
