package actors

import (
	"cmp"
	"fmt"
	"slices"
	"sync/atomic"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

const (
	// Held records stop a topic's writes once they take more of a disk than is still free above its reserve,
	// and that is less than 1/heldFreeShare of the disk. So they never fill it, and a few are not blamed for
	// what other topics use.
	heldFreeShare = 5
	// maxReportedHolds bounds the holds in a broker's health report.
	maxReportedHolds = 10
)

// HeldRecords sums the expired records that a topic keeps for a queue, in the partitions that a broker leads.
type HeldRecords struct {
	Topic id.TopicID
	replica.Hold
	// MaxBytes is about the size at which these partitions refuse writes. They do exactly if Bytes reaches it.
	MaxBytes int64
}

// Refuses reports whether the partitions refuse writes.
func (h HeldRecords) Refuses() bool { return h.Bytes >= h.MaxBytes }

// heldGauge connects a partition's leader with the ticker, which decides for the whole topic.
type heldGauge struct {
	holds   atomic.Pointer[[]replica.Hold] // nil if there is none
	refusal atomic.Pointer[error]
}

func (g *heldGauge) load() []replica.Hold {
	if holds := g.holds.Load(); holds != nil {
		return *holds
	}
	return nil
}

func (g *heldGauge) publish(holds []replica.Hold) {
	if !slices.Equal(holds, g.load()) {
		g.holds.Store(new(holds))
	}
}

// refuses is replica.Options.Refusal.
func (g *heldGauge) refuses() error {
	if err := g.refusal.Load(); err != nil {
		return *err
	}
	return nil
}

// expire deletes what inherited retention allows, once the catalog has every queue that exists now.
func (p *partition) expire() {
	if !p.running() || !p.current.replica.BeginExpiry(p.seams.Clock.Now()) {
		return
	}
	resume := p.resumer()
	p.router.Refresh(func(err error) {
		resume(func() {
			if p.running() {
				p.current.replica.FinishExpiry(err == nil, p.seams.Clock.Now())
			}
		})
	})
}

// maxHeldBytes returns the size at which held records stop writes, if they continue to fill a disk.
func maxHeldBytes(held int64, disk partitions.Usage) int64 {
	if disk.DiskTotal == 0 {
		return partitions.MaxDiskBytes
	}
	room := disk.DiskFree - disk.DiskReserve
	return max(1, held+max(0, room-disk.DiskTotal/heldFreeShare, (room-held)/2))
}

// diskOf returns the last known state of a broker's disk. It is zero for a broker that is down.
func (s *shared) diskOf(n id.Node) partitions.Usage {
	if n == s.node {
		space, reserve := s.space.space()
		return partitions.Usage{DiskFree: space.Free, DiskTotal: space.Total, DiskReserve: reserve}
	}
	if u := s.peers.to(n).lastUsage.Load(); u != nil && s.reachable(n) {
		return *u
	}
	return partitions.Usage{}
}

// heldRecords sums the holds of the partitions led here, the largest first. holding has the partitions of each.
func (s *shared) heldRecords(view *routingView) (all []HeldRecords, holding map[heldKey][]*address) {
	sums := map[heldKey]replica.Hold{}
	holding = map[heldKey][]*address{}
	for _, a := range view.liveAddresses() {
		if a.leads.Load() == 0 {
			continue
		}
		for _, h := range a.heldGauge.load() {
			key := heldKey{a.partition.Topic, h.Name}
			h.Records, h.Bytes = h.Records+sums[key].Records, h.Bytes+sums[key].Bytes
			sums[key], holding[key] = h, append(holding[key], a)
		}
	}
	for key, sum := range sums { // any order: the result is sorted
		h := HeldRecords{Topic: key.topic, Hold: sum, MaxBytes: partitions.MaxDiskBytes}
		for _, a := range holding[key] {
			for _, r := range replicasOf(view.state, a.partition) {
				h.MaxBytes = min(h.MaxBytes, maxHeldBytes(h.Bytes, s.diskOf(r.Node)))
			}
		}
		all = append(all, h)
	}
	slices.SortFunc(all, func(a, b HeldRecords) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Name, b.Name))
	})
	return all, holding
}

type heldKey struct {
	topic id.TopicID
	queue string
}

func replicasOf(state *catalog.State, p id.Partition) []partitions.Placed {
	if t := state.Topics.At(p.Topic); t != nil && int(p.Number) < len(t.Partitions) {
		return t.Partitions[p.Number].Replicas
	}
	return nil
}

// HeldRecords returns the expired records that the partitions led here keep for queues, the largest first.
func (n *Node) HeldRecords() []HeldRecords {
	all, _ := n.shared.heldRecords(n.routing.published.Load())
	return all
}

// limitHeldRecords decides which partitions refuse writes, and returns the holds to report. The ticker calls it.
func (s *shared) limitHeldRecords(view *routingView) (report []partitions.LimitUsage) {
	all, holding := s.heldRecords(view)
	refusals := map[*address]*error{}
	for _, h := range slices.Backward(all) {
		if h.Refuses() {
			err := errHeldRecords(h.Bytes)
			for _, a := range holding[heldKey{h.Topic, h.Name}] {
				refusals[a] = &err
			}
		}
	}
	for _, a := range view.addresses() {
		if err := refusals[a]; err != nil || a.heldGauge.refusal.Load() != nil {
			a.heldGauge.refusal.Store(err)
		}
	}
	for _, h := range all[:min(len(all), maxReportedHolds)] {
		report = append(report, partitions.LimitUsage{
			Limit: partitions.LimitHeldBytes, Partition: id.Partition{Topic: h.Topic, Number: -1}, Group: h.Name,
			Used: h.Bytes, Max: h.MaxBytes,
		})
	}
	return report
}

// errHeldRecords does not name the queue, which the producer may not be allowed to see.
func errHeldRecords(bytes int64) error {
	return fmt.Errorf("%w for this topic: it keeps about %s of expired records for a queue that has not finished "+
		"them, and a disk is running out of space; `troupe cluster status` names the queue; finish, skip or "+
		"discard the records, delete the queue with `troupe queue delete`, set the topic's own "+
		"retention.ms, or add disk space; writes resume automatically", partitions.ErrDiskFull, partitions.SizeText(bytes))
}
