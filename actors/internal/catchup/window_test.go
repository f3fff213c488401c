package catchup

import (
	"testing"
	"time"

	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// testReceiver has an endless backlog, and acknowledges a fixed number of bytes per tick.
type testReceiver struct {
	node                     id.Node
	tickBytes, credit, acked int
	tickets                  []*ticket
	arrivals                 []int // the tick from which each sent ticket can be acknowledged
}

func (r *testReceiver) tick(c *windows, now, delay int) {
	r.credit = min(r.credit, maxCatchUpRead) + r.tickBytes
	for len(r.arrivals) > 0 && r.arrivals[0] <= now && r.tickets[0].bytes <= r.credit {
		r.credit, r.acked = r.credit-r.tickets[0].bytes, r.acked+r.tickets[0].bytes
		c.release(r.tickets[0], true)
		r.tickets, r.arrivals = r.tickets[1:], r.arrivals[1:]
	}
	for {
		if len(r.tickets) == len(r.arrivals) {
			r.tickets = append(r.tickets, c.request(r.node, replica.ReadBulk, func(int) {}))
		}
		t := r.tickets[len(r.arrivals)]
		if t.state == ticketWaiting {
			return
		}
		c.sent(t, t.bytes)
		r.arrivals = append(r.arrivals, now+delay)
	}
}

func TestCatchUpWindowsFollowTheirReceivers(t *testing.T) {
	const ticks, limit = 400, 32 << 20
	for _, test := range []struct{ receivers, tickBytes, delay, wantInFlight, wantPercent int }{
		{1, 0, 0, minCatchUpWindow, 0},
		{1, 500_000, 0, 3 << 20, 90},
		{1, 10_000_000, 0, maxCatchUpWindow, 90},
		{1, 3_000_000, 4, maxCatchUpWindow, 80},
		{1, 1_000_000, 8, maxCatchUpWindow, 70},
		{10, 10_000_000, 0, limit + 10*maxCatchUpRead, 10},
	} {
		c := windows{quota: newQuota(0), limit: limit}
		receivers, peak := make([]testReceiver, test.receivers), 0
		for now := range ticks {
			c.quota.tick()
			c.tick(func(id.Node) time.Duration { return 0 })
			for i := range receivers {
				receivers[i].node, receivers[i].tickBytes = id.Node(i+1), test.tickBytes
				receivers[i].tick(&c, now, test.delay)
				peak = max(peak, c.inFlight)
			}
		}
		for _, r := range receivers {
			if peak > test.wantInFlight || r.acked < ticks*test.tickBytes/100*test.wantPercent {
				t.Errorf("%+v: %d bytes per tick, with up to %d in flight", test, r.acked/ticks, peak)
			}
		}
		if c.request(1, replica.ReadUrgent, func(int) {}).state != ticketReading {
			t.Errorf("%+v: an urgent read waits", test)
		}
	}
}

func TestCatchUpWindowsShareTheQuotaWithDownloads(t *testing.T) {
	c := windows{quota: newQuota(20_000), limit: 1 << 20}
	r, left := testReceiver{node: 1, tickBytes: 1 << 20}, int64(0)
	for now := range 10 {
		c.quota.written(1)
		c.quota.polled.Store(true)
		c.quota.tick()
		c.tick(func(id.Node) time.Duration { return 0 })
		r.tick(&c, now, 0)
		left += c.quota.spendAll()
	}
	if left != 5000 {
		t.Errorf("downloads got %d of 10000 bytes", left)
	}
}
