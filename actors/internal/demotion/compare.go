package demotion

import (
	"math"
	"slices"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// A broker's latency is a round trip to it plus a write to its disk: the time that it takes to
// acknowledge an append. It is slow above slowFactor times a typical peer's latency plus slowFloor, and
// healthy up to the lower pair of limits. Between them it stays as it is.
const (
	slowFactor    = 3
	slowFloor     = 30 * time.Millisecond
	healthyFactor = 2
	healthyFloor  = 20 * time.Millisecond
)

type latency struct{ roundTrip, write time.Duration }

func (l latency) total() time.Duration { return l.roundTrip + l.write }

// comparison is a broker's latency beside that of a typical peer.
type comparison struct{ own, typical latency }

func (c comparison) slow() bool { return c.own.total() > slowFactor*c.typical.total()+slowFloor }

func (c comparison) healthy() bool {
	return c.own.total() <= healthyFactor*c.typical.total()+healthyFloor
}

func (c comparison) evidence() catalog.Slowness {
	return catalog.Slowness{
		RoundTrip: Micros(c.own.roundTrip), PeerRoundTrip: Micros(c.typical.roundTrip),
		Write: Micros(c.own.write), PeerWrite: Micros(c.typical.write),
	}
}

// Micros returns a latency in microseconds, up to the largest value that fits.
func Micros(d time.Duration) uint32 { return uint32(min(d.Microseconds(), math.MaxUint32)) }

// measure returns the latency of each broker that at least two others have measured. The round trip
// is the lower median of theirs, so one slow observer or one slow link makes no broker look slow.
func measure(reports []*Report) map[id.Node]latency {
	all := map[id.Node]latency{}
	for _, r := range reports {
		var trips []time.Duration
		for _, observer := range reports {
			if trip := observer.Peer(r.Node).RoundTrip; trip > 0 {
				trips = append(trips, trip)
			}
		}
		if len(trips) >= 2 {
			slices.Sort(trips)
			all[r.Node] = latency{trips[(len(trips)-1)/2], r.Write}
		}
	}
	return all
}

// compare compares a broker with the upper median of at least two others. So no broker is slow while
// half of the others are. Disks count only if this broker and two others are writing.
func compare(all map[id.Node]latency, n id.Node) (c comparison, known bool) {
	own, known := all[n]
	if !known || len(all) < 3 {
		return comparison{}, false
	}
	var trips, writes []time.Duration
	for other, l := range all { // any order: they are sorted
		if other != n {
			trips = append(trips, l.roundTrip)
		}
		if other != n && l.write > 0 {
			writes = append(writes, l.write)
		}
	}
	c.own.roundTrip, c.typical.roundTrip = own.roundTrip, upperMedian(trips)
	if own.write > 0 && len(writes) >= 2 {
		c.own.write, c.typical.write = own.write, upperMedian(writes)
	}
	return c, true
}

func upperMedian(values []time.Duration) time.Duration {
	slices.Sort(values)
	return values[len(values)/2]
}
