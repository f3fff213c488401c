package actors

import (
	"encoding/binary"
	"slices"
	"sync"

	"troupe/partitions"
)

// limitUsageTicks is the time between two summaries of this broker's limit usage.
const limitUsageTicks = 20

// limitGauge publishes the limit usage of a partition's leader to other goroutines.
type limitGauge struct {
	// mu guards usage. The partition's actor is the only writer, so it reads without the lock.
	mu    sync.Mutex
	usage []partitions.LimitUsage
	// scratch belongs to the actor.
	scratch []partitions.LimitUsage
}

// publishLimitUsage is called at the end of each turn. It allocates only when the list grows.
func (p *partition) publishLimitUsage() {
	if p.leads.Load() == 0 {
		return
	}
	p.address.heldGauge.publish(p.current.replica.Holds())
	g := &p.limitGauge
	g.scratch = p.current.replica.AppendLimitUsage(g.scratch[:0])
	if c := p.coordination.coordinator; c != nil {
		g.scratch = c.AppendLimitUsage(g.scratch)
	}
	if !slices.Equal(g.scratch, g.usage) {
		g.mu.Lock()
		g.usage, g.scratch = g.scratch, g.usage
		g.mu.Unlock()
	}
}

// limitUsage returns, for each limit, the partition led here that uses most of it.
func (b *routingTable) limitUsage() (fullest []partitions.LimitUsage) {
	for _, a := range b.published.Load().liveAddresses() {
		if a.leads.Load() == 0 {
			continue
		}
		a.limitGauge.mu.Lock()
		for _, u := range a.limitGauge.usage {
			u.Partition = a.partition
			fullest = partitions.KeepFullest(fullest, u)
		}
		a.limitGauge.mu.Unlock()
	}
	return fullest
}

// LimitUsage returns, for each limit of a partition or a coordinator, the usage of the fullest
// partition that this broker leads.
func (n *Node) LimitUsage() []partitions.LimitUsage { return n.routing.limitUsage() }

// WatchLimits adds limits outside the partitions to those that the broker reports when they are nearly
// reached. Any goroutine may call usage, and it must not block.
func (n *Node) WatchLimits(usage func() []partitions.LimitUsage) { n.shared.brokerLimits.Store(&usage) }

// summarizeLimits updates what nearLimits returns. The ticker calls it.
func (s *shared) summarizeLimits(routing *routingTable) {
	all := s.appendScrubUsage(routing.limitUsage())
	if usage := s.brokerLimits.Load(); usage != nil {
		all = append(all, (*usage)()...)
	}
	near := slices.DeleteFunc(all, func(u partitions.LimitUsage) bool { return !u.Near() })
	near = append(near, s.limitHeldRecords(routing.published.Load())...)
	if len(near) == 0 {
		s.limitsNear.Store(nil)
		return
	}
	s.limitsNear.Store(&near)
}

// nearLimits returns the limits that this broker or a partition led here has nearly reached. Do not
// modify them.
func (s *shared) nearLimits() []partitions.LimitUsage {
	if near := s.limitsNear.Load(); near != nil {
		return *near
	}
	return nil
}

// A broker that is near some limits sends them just before its health report. They are valid
// until its next report.
//
//	13 limits   count u32, count × { limit u8 | partition | used i64 | max i64 | group: length u32, bytes }
//
// No number is negative.
const limitUsageBytes = 1 + partitionBytes + 2*8 + 4

func limitsFrame(all []partitions.LimitUsage) []byte {
	b := binary.LittleEndian.AppendUint32(startFrame(frameLimits, 4+len(all)*limitUsageBytes), uint32(len(all)))
	for _, u := range all {
		b = appendPartition(append(b, byte(u.Limit)), u.Partition)
		b = appendBytes(appendNumbers(b, u.Used, u.Max), u.Group)
	}
	return b
}

func (r *frameReader) limits() (all []partitions.LimitUsage, _ error) {
	for n := r.count(limitUsageBytes); n > 0 && !r.short; n-- {
		u := partitions.LimitUsage{
			Limit: partitions.Limit(r.u8()), Partition: r.partition(), Used: int64(r.u64()), Max: int64(r.u64()),
			Group: string(r.bytes()),
		}
		if min(u.Used, u.Max) < 0 {
			return nil, r.malformed("limits")
		}
		all = append(all, u)
	}
	return all, r.end("limits")
}

func (p *peer) receiveLimits(body *frameReader) error {
	all, err := body.limits()
	if err == nil {
		p.nextLimits.Store(&all)
	}
	return err
}

// takeLimits returns the limits that arrived since the broker's last health report.
func (p *peer) takeLimits() []partitions.LimitUsage {
	if all := p.nextLimits.Swap(nil); all != nil {
		return *all
	}
	return nil
}

// nearLimits returns the limits in the broker's last health report.
func (p *peer) nearLimits() []partitions.LimitUsage {
	if h := p.lastHealth.Load(); h != nil {
		return h.limits
	}
	return nil
}
