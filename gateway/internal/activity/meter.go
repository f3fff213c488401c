package activity

import (
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// window is the period in which a meter counts. A rate covers the current window and the one before.
const window = 10 * time.Second

// meter measures one client's writes to a topic, or its reads.
type meter struct {
	topic             id.TopicID
	last              time.Duration // when it was used
	start             time.Duration // of the current window
	current, previous amount
	records           int64 // in total
}

type amount struct{ records, bytes int64 }

// add counts traffic. Requests complete in any order, so now may be before the last call's.
func (m *meter) add(now time.Duration, a amount) {
	m.advance(now)
	m.last = max(m.last, now)
	m.current.records += a.records
	m.current.bytes += a.bytes
	m.records += a.records
}

func (m *meter) advance(now time.Duration) {
	passed := (now - m.start) / window
	if passed <= 0 {
		return
	}
	if passed > 1 {
		m.current = amount{}
	}
	m.start, m.previous, m.current = m.start+passed*window, m.current, amount{}
}

func (m *meter) report(topic string, now time.Duration) protocol.TopicTraffic {
	m.advance(now)
	// A new meter is not extrapolated: a producer that moves between brokers would count on each.
	seconds := (window + max(now-m.start, 0)).Seconds()
	return protocol.TopicTraffic{
		Topic: topic, IdleMillis: millisSince(m.last, now), Records: m.records,
		RecordRate: float64(m.previous.records+m.current.records) / seconds,
		ByteRate:   float64(m.previous.bytes+m.current.bytes) / seconds,
	}
}

func millisSince(then, now time.Duration) int64 { return max(now-then, 0).Milliseconds() }
