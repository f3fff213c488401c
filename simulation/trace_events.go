package simulation

import (
	"fmt"
	"slices"
	"strconv"

	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/timeline"
)

// recordPartition records an event about a partition. Callers check Trace.on first if building the
// event has a cost.
func (w *World) recordPartition(p id.Partition, e timeline.Event) {
	if w.trace.On() {
		e.Partition = w.names.partition(p)
		w.trace.Record(e)
	}
}

// recordElection records that a replica has become the leader.
func (w *World) recordElection(p id.Partition, r id.Replica, term id.Term) {
	w.trace.MixEvent("leader", "elected")
	if w.trace.On() {
		w.recordPartition(p, timeline.Event{
			Kind: timeline.KindElection, Source: w.names.node(w.replicas.nodeOf(r)), What: "elected",
			Detail: fmt.Sprintf("leader in term %d", term),
		})
	}
}

// recordAppend records a batch of a user's topic when the first replica applies it.
func (w *World) recordAppend(g *group, r id.Replica, h *batch.Header) {
	if !w.trace.On() || g.partition.Topic < catalog.FirstUserTopic {
		return
	}
	if g.leader != 0 {
		r = g.leader
	}
	e := timeline.Event{
		Kind: timeline.KindAppend, Source: w.names.node(w.replicas.nodeOf(r)),
		Offset: int64(h.BaseOffset), Count: int64(h.NextOffset() - h.BaseOffset),
	}
	if h.Control() {
		e.Detail = "transaction marker"
	}
	w.recordPartition(g.partition, e)
}

// readerName returns the name of the built-in consumer with a number, or of the group member that
// reads through it.
func (w *World) readerName(number int) (name, group string) {
	if i := slices.IndexFunc(w.members, func(m *Member) bool { return m.reader.number == number }); i >= 0 {
		return w.members[i].client.name, w.members[i].group
	}
	return clientName("consumer-", number), ""
}

// clientName returns the name of a numbered client: a letter while there are any, then the number.
func clientName(prefix string, number int) string {
	if number < 0 || number >= 26 {
		return prefix + strconv.Itoa(number)
	}
	return prefix + engine.Letter(number)
}

// recordRevoked records that a member gives up the shares that match, or all if matches is nil.
func (m *Member) recordRevoked(matches func(*share) bool) {
	if !m.world.trace.On() {
		return
	}
	for _, s := range m.shares {
		if matches == nil || matches(s) {
			m.world.recordPartition(s.partition(), timeline.Event{
				Kind: timeline.KindRevoke, Source: m.client.name, What: "revoked", Group: m.group,
			})
		}
	}
}
