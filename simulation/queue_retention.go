package simulation

import (
	"encoding/binary"
	"slices"
	"strconv"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

// inheritInSomeRuns gives the jobs topic of half the runs the cluster's retention, which is shorter than
// many of their locks and delays.
func (w *World) inheritInSomeRuns(topic string, a *requestedRetention) {
	if topic != jobsTopic || w.host != nil {
		return
	}
	if r := w.streams.Named("inherited retention"); engine.Chance(r, 50) {
		a.inherited, a.millis, a.bytes = true, int64(engine.Between(r, 300, 3000)), -1
	}
}

// setDefaultRetention sets the retention that the jobs topic inherits, if it does, and then calls done.
func (x *queueWorkload) setDefaultRetention(done func()) {
	w, kept := x.world, x.world.requestedRetention(jobsTopic)
	value := strconv.FormatInt(kept.millis, 10)
	if s := w.operator.catalog(); !kept.inherited || s != nil && s.ClusterSettings["log.retention.ms"] == value {
		done()
		return
	}
	if b := w.operator.contact(); b != nil {
		command := catalog.AlterSettings{Scope: catalog.ScopeCluster, Set: map[string]string{"log.retention.ms": value}}
		b.router().AlterSettings(command, func(error) {})
	}
	w.scheduler.At(x.admin.client.instance, 100*time.Millisecond, func() { x.setDefaultRetention(done) })
}

// expiryChecker checks that inherited retention deletes no unfinished job. It follows the committed entries
// in their order, so it sees a queue exactly as it was when the log start moved.
type expiryChecker struct {
	tables   map[id.Partition]*queues.Table
	proposed map[expiry]bool
}

// expiry identifies a log start entry of inherited retention.
type expiry struct {
	partition id.Partition
	entryKey
	before id.Offset
}

// applyUpdate follows a committed queue entry.
func (c *expiryChecker) applyUpdate(p id.Partition, payload []byte) {
	if c.tables[p] == nil {
		c.tables[p] = new(queues.Table)
	}
	panicOnError(c.tables[p].Apply(payload))
}

// checkExpiry checks a committed log start entry before it is applied. It leaves out the queue that is deleted
// at times, because its state stays for a moment after that.
func (x *queueWorkload) checkExpiry(h *keyedHistory, e *partitions.Entry) {
	before, table := id.Offset(binary.LittleEndian.Uint64(e.Payload)), x.expiries.tables[h.partition]
	if table == nil || !x.expiries.proposed[expiry{h.partition, entryKey{e.Index, e.Term}, before}] || x.excused(h.partition) {
		return
	}
	for _, log := range x.logs {
		i := slices.IndexFunc(table.States, func(s *queues.State) bool { return s.Queue == log.id })
		if log.partition != h.partition || log.queue.role == briefQueue || i < 0 {
			continue
		}
		first := len(h.Range(0, h.start))
		for n, r := range h.Range(h.start, before) {
			if r.Removed == oracle.Never && isUnfinished(table.States[i], r.Offset, h.origins[first+n].timestamp) {
				x.world.violate(oracle.NewViolation("job-expired", "%s: the inherited retention deleted offset %d with "+
					"entry %d, although the queue had not finished it: %+v", log.Name, r.Offset, e.Index, *table.States[i]))
				return
			}
		}
	}
}

// isUnfinished reports whether a queue still has to deal with a record.
func isUnfinished(s *queues.State, offset id.Offset, timestamp id.Timestamp) bool {
	within := func(span queues.Span) bool { return span.First <= offset && offset < span.Next }
	covers := func(r queues.Range) bool { return within(r.Span) }
	return offset >= s.Next || slices.ContainsFunc(s.Ranges, covers) || slices.ContainsFunc(s.Kept, covers) ||
		slices.ContainsFunc(s.Zones, func(z queues.Zone) bool {
			return within(z.Span) && (timestamp > z.Cursor.Time || timestamp == z.Cursor.Time && offset >= z.Cursor.Offset)
		})
}

// holdsStart reports whether a queue may keep the first record in a leader's log from expiring.
func (x *queueWorkload) holdsStart(leader *recordedLog, start id.Offset) bool {
	s, states := x.world.operator.catalog(), leader.owner.Queues().State().States
	return s != nil && slices.ContainsFunc(s.QueuesOf(leader.partition.Topic), func(name string) bool {
		queue := s.QueueID(name, leader.partition.Topic)
		i := slices.IndexFunc(states, func(state *queues.State) bool { return state.Queue == queue })
		return i < 0 || states[i].Held() <= start
	})
}
