package simulation

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"strings"
	"time"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
	"troupe/partitions/replica"
	"troupe/simulation/oracle"
)

// compactionChecker keeps the committed history of every partition with keys, transactions,
// queues or tiering, and checks compaction points, manifests and reads against it. It shares no code
// with package compaction.
type compactionChecker struct {
	world     *World
	histories map[id.Partition]*keyedHistory
	// catalog is the newest catalog seen on any broker.
	catalog *catalog.State
	// enabledAt is the highest offset in the catalog's log of a command that sets a compact policy.
	enabledAt    map[id.TopicID]id.Offset
	decompressor batch.Decompressor
}

func newCompactionChecker(w *World) *compactionChecker {
	w.history.Logs = map[id.Partition]*oracle.KeyedLog{}
	return &compactionChecker{world: w, histories: map[id.Partition]*keyedHistory{}, enabledAt: map[id.TopicID]id.Offset{}}
}

// keyedHistory is what one partition has committed in its entries up to index.
type keyedHistory struct {
	oracle.KeyedLog
	partition id.Partition
	topic     string
	requested requestedCompaction
	// pending holds the appended entries above index.
	pending map[entryKey]*proposal
	index   id.Index
	redated *proposal // the newest EntryRedate, or nil
	// transactions is nil unless the topic has any. Then Records has only the committed records, and
	// next is the first offset that is not stable.
	transactions *transactionLog
	// deadLetters is set for the dead-letter topic, whose records go to the queues' histories instead.
	deadLetters bool
	tier        tierHistory

	origins []origin       // one for each of Records
	newest  map[string]int // the index in Records of each key's newest record
	start   id.Offset      // the log start offset
	next    id.Offset
	points  []committedPoint
	// forgotten is the offset below which a long run has dropped the records.
	forgotten id.Offset
	// compacted is the highest compacted end of any replica.
	compacted id.Offset
	// earlyPurges are the times at which a wrong clock shortened delete.retention.ms.
	earlyPurges []time.Duration
	// unfinished is the reason why the partition is not fully compacted yet, in the last phase of a
	// run.
	unfinished string
	// verified holds the batch headers of each encoded manifest that has passed its checks.
	verified map[string][]batch.Header
	// installed is the compacted end that each replica has made durable.
	installed map[id.Replica]id.Offset
}

// proposal is an entry and the circumstances in which the first log appended it.
type proposal struct {
	partitions.Entry
	before id.Term // of the previous entry; 0 if unknown
	at     time.Duration
	// enabled is whether the topic had a compact policy in the catalog of that version.
	enabled bool
	version id.Offset
	// enabledAt is compactionChecker.enabledAt for the topic at that time.
	enabledAt id.Offset
}

// origin is what the checks need of a record besides oracle.Record.
type origin struct {
	entry     *proposal
	header    *batch.Header
	timestamp id.Timestamp
	// successor is the offset of the next record with the same key, or math.MaxInt64.
	successor id.Offset
	size      int
	sum       uint32 // see recordSum; only in runs with tiering
}

// committedPoint is the compaction point in effect after an entry.
type committedPoint struct {
	partitions.CompactionPoint
	entry     *proposal
	committed time.Duration
}

// enabled reports whether any partition of the run has a history.
func (c *compactionChecker) enabled() bool {
	o := &c.world.options
	return o.Compaction || o.Transactions.Producers > 0 || o.Queues.Workers > 0 || o.Tiering.enabled() || o.Keys.Clients > 0
}

// history returns the history of a partition, or nil if it has no keys, transactions, queues or tiering.
func (c *compactionChecker) history(p id.Partition) *keyedHistory {
	w := c.world
	if h := c.histories[p]; h != nil || !c.enabled() || p.Topic < catalog.FirstUserTopic {
		return h
	}
	t := c.topic(p.Topic)
	if t == nil {
		return nil
	}
	name := string(t.Name)
	if w.requestedCompaction(name).keys == 0 && !w.isTransactionTopic(name) && !w.isQueueTopic(name) && !w.mayBeTiered(name) {
		return nil
	}
	h := &keyedHistory{
		partition: p, topic: name, requested: w.requestedCompaction(name), index: 1, pending: map[entryKey]*proposal{},
		newest: map[string]int{}, verified: map[string][]batch.Header{}, installed: map[id.Replica]id.Offset{},
		deadLetters: w.isQueueTopic(name) && name == deadLetterTopic,
	}
	c.histories[p] = h
	if w.isTransactionTopic(name) {
		h.transactions = &transactionLog{stable: map[id.Index]id.Offset{}}
	} else if !w.isQueueTopic(name) && !w.isMirrorTopic(name) && !w.isKeyTopic(name) {
		w.history.Logs[p] = &h.KeyedLog
	}
	return h
}

// topic returns a topic from the newest catalog, or nil.
func (c *compactionChecker) topic(t id.TopicID) *catalog.Topic {
	s := c.world.operator.newestCatalog(func(b *Broker) bool { return b.node != nil })
	if s != nil && (c.catalog == nil || s.Version > c.catalog.Version) {
		c.catalog = s
	}
	if c.catalog == nil {
		return nil
	}
	return c.catalog.StoredTopic(t)
}

func hasCompactPolicy(settings map[string]string) bool {
	return strings.Contains(settings["cleanup.policy"], policyCompact)
}

// appending notes entries before a log appends them: an append that fails may still take effect.
func (c *compactionChecker) appending(l *recordedLog, writes []partitions.Write) {
	if !c.enabled() {
		return
	}
	var previous *partitions.Entry
	for i := range writes {
		for j := range writes[i].Entries {
			e := &writes[i].Entries[j]
			before := l.term(e.Index - 1)
			if previous != nil && previous.Index == e.Index-1 {
				before = previous.Term
			} else if j > 0 || i > 0 || writes[i].Snapshot != nil {
				before = 0 // the log does not reflect the earlier writes yet
			}
			previous = e
			if l.partition == catalog.Partition() {
				c.recordCommands(e)
			} else {
				c.proposed(l.partition, e, before)
			}
		}
	}
}

// recordCommands records the commands in a catalog entry that turn compaction on.
func (c *compactionChecker) recordCommands(e *partitions.Entry) {
	if e.Type != partitions.EntryBatch {
		return
	}
	records, _ := batch.Decode(nil, e.Payload, 1<<20)
	for _, r := range records {
		command, _ := catalog.Decode(r.Value)
		if alter, ok := command.(catalog.AlterTopic); ok && hasCompactPolicy(alter.Set) {
			c.enabledAt[alter.Topic] = max(c.enabledAt[alter.Topic], r.Offset)
		}
	}
}

// proposed notes an entry unless it is known. before is the term of the previous entry, or 0.
func (c *compactionChecker) proposed(p id.Partition, e *partitions.Entry, before id.Term) {
	h, key := c.history(p), entryKey{e.Index, e.Term}
	if h == nil && e.Type == partitions.EntryCompaction {
		c.world.violate(oracle.NewViolation("compacted-unasked",
			"%v has no records with keys, but a compaction point was proposed for it", p))
	}
	if h == nil || e.Index <= h.index {
		return
	}
	// A sole voter may lose an entry and write another with the same index and term.
	if known := h.pending[key]; known != nil && known.AppendTime == e.AppendTime && bytes.Equal(known.Payload, e.Payload) {
		known.before = max(known.before, before)
		return
	}
	t := c.topic(p.Topic)
	entry := &proposal{
		Entry: *e, before: before, at: c.world.scheduler.Now(), enabled: t == nil || hasCompactPolicy(t.Settings),
		version: c.catalog.Version, enabledAt: c.enabledAt[p.Topic],
	}
	entry.Payload, h.pending[key] = slices.Clone(e.Payload), entry
}

// forget stops checking a partition whose only replica may have lost its tail.
func (c *compactionChecker) forget(p id.Partition) {
	if h := c.histories[p]; h != nil {
		h.Unknown = true
	}
}

// committed extends a history to an entry that a replica has applied.
func (c *compactionChecker) committed(g *group, last entryKey) {
	h := c.histories[g.partition]
	if h == nil || h.Unknown {
		return
	}
	// The checker misses some entries when they are applied, so follow the terms back from the last.
	var entries []*proposal
	for key := last; key.index > h.index; {
		e := h.pending[key]
		if e == nil {
			return
		}
		entries = append(entries, e)
		key = entryKey{key.index - 1, cmp.Or(g.term(key.index-1), e.before)}
	}
	for _, e := range slices.Backward(entries) {
		delete(h.pending, entryKey{e.Index, e.Term})
		h.index = e.Index
		c.apply(h, e)
	}
}

// leaderApplied extends a history to what a leader has applied. A leader may apply entries, and
// start a pass, before its own log has all of them.
func (c *compactionChecker) leaderApplied(l *recordedLog, s replica.RaftStatus) {
	if h := c.histories[l.partition]; h == nil || s.Role != partitions.RoleLeader || s.Applied <= h.index {
		return
	}
	g, last := l.checker.group(l.partition), min(s.Applied, l.first+id.Index(len(l.terms))-1)
	c.committed(g, entryKey{last, l.term(last)})
	if s.Ready {
		c.committed(g, entryKey{s.Applied, s.Term})
	}
}

func (c *compactionChecker) apply(h *keyedHistory, e *proposal) {
	switch e.Type {
	case partitions.EntryBatch:
		if h.deadLetters {
			c.world.queues.applyLetters(e.Payload)
		} else if h.transactions == nil {
			c.applyBatch(h, e, e.Payload)
		}
	case partitions.EntryRedate:
		h.redated = e
	case partitions.EntryLogStart:
		c.world.queues.checkExpiry(h, &e.Entry)
		h.start = max(h.start, id.Offset(binary.LittleEndian.Uint64(e.Payload)))
	case partitions.EntryGap:
		gap, err := partitions.ParseGap(e.Payload)
		panicOnError(err)
		gap.First = min(max(gap.First, h.tier.rescued), gap.Next)
		h.Gaps, h.next = append(h.Gaps, oracle.OffsetRange{First: gap.First, Next: gap.Next}), gap.Next
	case partitions.EntryCompaction:
		c.applyPoint(h, e)
	case partitions.EntryTier:
		c.world.tiering.apply(h, e)
	case partitions.EntryQueue:
		update, err := queues.ParseUpdate(e.Payload)
		panicOnError(err)
		c.world.trace.Event("queues", "committed", "entry %d of %v: %v", e.Index, h.partition, &update)
		c.world.queues.expiries.applyUpdate(h.partition, e.Payload)
	}
	if h.transactions != nil {
		c.world.transactions.apply(h, e)
	}
	e.Payload = nil
}

func (c *compactionChecker) applyBatch(h *keyedHistory, e *proposal, payload []byte) {
	header, _ := batch.ParseHeader(payload) // Decode reports the error
	records, err := c.decompressor.Decode(nil, payload, 1<<20)
	if err != nil {
		c.world.violate(oracle.NewViolation("invented", "entry %d of %v is corrupt: %v", e.Index, h.partition, err))
	}
	for i := range records {
		r := &records[i]
		v, ok := c.world.identify(r)
		if !ok && !c.world.isMirrorTopic(h.topic) { // migration_history.go checks those
			c.world.violate(oracle.NewViolation("invented",
				"offset %d of %v holds a record that was never produced: %+v", r.Offset, h.partition, r))
		}
		if r.Key != nil {
			if previous, found := h.newest[string(r.Key)]; found {
				h.origins[previous].successor = r.Offset
			}
			h.newest[string(r.Key)] = len(h.Records)
		}
		h.Records = append(h.Records, oracle.Record{
			Offset: r.Offset, Value: v, Key: string(r.Key), Keyless: r.Key == nil, Tombstone: r.Value == nil,
			Removed: oracle.Never,
		})
		h.origins = append(h.origins, origin{
			entry: e, header: &header, timestamp: r.Timestamp, successor: math.MaxInt64, size: len(r.Key) + len(r.Value),
		})
		if c.world.options.Tiering.enabled() {
			h.origins[len(h.origins)-1].sum = recordSum(r)
		}
	}
	h.next = header.NextOffset()
}

// below returns the number of records below an offset, which is also the index of the next one.
func (h *keyedHistory) below(offset id.Offset) int { return len(h.Range(0, offset)) }

// survives is the definition of compaction: it reports whether record i, which is below through,
// remains after a pass.
func (h *keyedHistory) survives(i int, through, purged id.Offset) bool {
	r := &h.Records[i]
	if last := i+1 == len(h.Records) || h.Records[i+1].Offset >= through; last || r.Keyless {
		return true
	}
	return h.origins[i].successor >= through && (!r.Tombstone || r.Offset >= purged)
}

// point returns the newest committed compaction point.
func (h *keyedHistory) point() committedPoint {
	if len(h.points) == 0 {
		return committedPoint{}
	}
	return h.points[len(h.points)-1]
}

func (c *compactionChecker) applyPoint(h *keyedHistory, e *proposal) {
	w, previous := c.world, h.point()
	point, err := partitions.ParseCompactionPoint(e.Payload)
	if err != nil || point.Purged > point.Settled || point.Settled > point.Through || point.Through > h.next {
		w.violate(oracle.NewViolation("point-invalid", "entry %d of %v, which ends at offset %d, has the compaction "+
			"point %+v (error: %v)", e.Index, h.partition, h.next, point, err))
		return
	}
	point.Through, point.Purged = max(point.Through, previous.Through), max(point.Purged, previous.Purged)
	point.Settled = max(point.Settled, previous.Settled)
	h.points = append(h.points, committedPoint{point, e, w.scheduler.Now()})
	w.trace.Event("compaction", "point", "%v: %+v in entry %d", h.partition, point, e.Index)
	if n := h.below(point.Through); n > h.below(previous.Through) {
		w.violate(c.checkEligible(h, n-1, e))
	}
	if point.Purged > previous.Purged {
		w.violate(c.checkPurge(h, point.Purged, e))
	}
}

// tooYoung reports whether less than age had passed between two entries. It does not if their timestamps
// say otherwise, and wrong clocks explain the difference.
func (c *compactionChecker) tooYoung(h *keyedHistory, e, later *proposal, age time.Duration) bool {
	if later.at-e.at >= age {
		return false
	}
	if h.redated != nil && e.Index < h.redated.Index {
		e = h.redated
	}
	w := c.world
	// An entry gets its timestamp some time before it reaches a log.
	proposed := max(min(e.at, sinceEpoch(e.AppendTime)-w.scheduler.Shift()), e.at-clockDelay-w.timeBehind(e.at))
	_, ahead := w.believedError(later.at)
	return int64(later.AppendTime-e.AppendTime) < age.Milliseconds() || later.at+ahead-proposed < age
}

// checkEligible checks that the settings allow a compaction point to cover record i.
func (c *compactionChecker) checkEligible(h *keyedHistory, i int, point *proposal) *oracle.Violation {
	offset, written := h.Records[i].Offset, h.origins[i].entry
	switch {
	case h.requested.policy == "":
		return oracle.NewViolation("compacted-unasked",
			"%v was never given a compact policy, but entry %d compacts offset %d", h.partition, point.Index, offset)
	case !written.enabled && point.enabledAt < written.version:
		return oracle.NewViolation("compacted-unasked",
			"entry %d of %v compacts the record at offset %d, but compaction was off when that record was appended (at %s) "+
				"and has stayed off",
			point.Index, h.partition, offset, oracle.Moment(written.at))
	case c.tooYoung(h, written, point, h.requested.minLag):
		return oracle.NewViolation("compacted-young",
			"%v has min.compaction.lag.ms=%d, but entry %d compacts offset %d, which is only %v old",
			h.partition, h.requested.minLag.Milliseconds(), point.Index, offset, point.at-written.at)
	}
	return nil
}

// checkPurge checks that tombstones stay for delete.retention.ms after the values before them are
// no longer served.
func (c *compactionChecker) checkPurge(h *keyedHistory, purged id.Offset, point *proposal) *oracle.Violation {
	settled := h.points[slices.IndexFunc(h.points, func(p committedPoint) bool { return p.Settled >= purged })].entry
	if c.tooYoung(h, settled, point, h.requested.deleteRetention) {
		return oracle.NewViolation("purged-early",
			"%v has delete.retention.ms=%d, but entry %d purges tombstones below offset %d only %v after entry %d "+
				"started their retention period",
			h.partition, h.requested.deleteRetention.Milliseconds(), point.Index, purged, point.at-settled.at, settled.Index)
	}
	_, ahead := c.world.believedError(point.at)
	if point.at-settled.at < h.requested.deleteRetention && ahead+c.world.timeBehind(settled.at) > 0 {
		h.earlyPurges = append(h.earlyPurges, point.at)
	}
	return nil
}

// fetching returns the check for the response to a fetch that begins now. Once a point is
// committed, no leader of its term or a later one may serve a record superseded below Settled.
func (c *compactionChecker) fetching(p id.Partition, from id.Offset) func(*partitions.FetchAnswer) {
	h := c.histories[p]
	if h == nil || from >= h.point().Settled {
		return func(*partitions.FetchAnswer) {}
	}
	point, invoked := h.point(), c.world.scheduler.Now()
	return func(a *partitions.FetchAnswer) {
		if a.Follower {
			if point = h.pointBefore(invoked - replica.ReadLease - lateTicks); point.entry == nil {
				return
			}
		}
		// A sole replica that is damaged serves what it still has, together with the error.
		if a.Term < point.entry.Term || h.Unknown || a.Err != nil && c.world.damageMap.sole(p) != nil {
			return
		}
		for _, b := range a.Batches {
			records, _ := c.decompressor.Decode(nil, b, 1<<20) // the client reports corrupt batches
			for _, r := range records {
				if r.Offset < max(from, h.forgotten) || r.Offset >= point.Settled || h.hidden(r.Offset) {
					continue
				}
				if successor := h.origins[h.below(r.Offset)].successor; successor < point.Settled {
					c.world.violate(oracle.NewViolation("superseded-read",
						"a replica of %v in term %d served offset %d, which is superseded by offset %d (same key); "+
							"entry %d had declared compaction complete below offset %d",
						p, a.Term, r.Offset, successor, point.entry.Index, point.Settled))
				}
			}
		}
	}
}
