package simulation

import (
	"maps"
	"slices"
	"time"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/replica"
	"troupe/simulation/oracle"
)

// written is an idempotent batch, a producer expiry, a rename or a name's reuse that was committed.
type written struct {
	index   id.Index
	header  batch.Header
	expired id.Index // ProducerExpiry.Through; 0 for a batch
	renamed bool
	reused  bool
}

// write records a committed batch. Entries arrive in order, except for those that were never seen
// being applied.
func (g *group) write(i id.Index, h batch.Header) {
	g.written = append(g.written, written{index: i, header: h})
}

// rename records a committed EntryRename or EntryReuse, after which sequences may start again.
func (g *group) rename(i id.Index, kind partitions.EntryType) {
	clear(g.sequences)
	clear(g.passed)
	renamed := kind == partitions.EntryRename
	g.written = append(g.written, written{index: i, renamed: renamed, reused: !renamed})
}

// saved checks that a checkpoint has the newest committed batches of every producer. A replica that
// started from less would accept duplicates.
func (l *ReplicaChecker) saved(log *recordedLog, c *partitions.Checkpoint) {
	g := l.group(log.partition)
	if g.gaps || c.Index < g.forgotten || c.Index > id.Index(len(g.committed)) {
		return
	}
	known := make(map[id.Producer][]partitions.Appended, len(c.Producers))
	for _, s := range c.Producers {
		known[s.Producer] = s.Last
	}
	windows := g.windows(c.Index)
	for _, p := range slices.Sorted(maps.Keys(windows)) {
		window := windows[p]
		if got, want := known[p], window.last[:window.count]; !slices.Equal(got, want) {
			l.world.violate(oracle.NewViolation("producer-forgotten",
				"replica %d of %v wrote a checkpoint at entry %d in which producer %d has batches %+v, but the "+
					"committed batches are %+v",
				log.replica, log.partition, c.Index, p, got, want))
			return
		}
	}
}

// producerWindows is the reference model of a partition's producer table.
type producerWindows map[id.Producer]producerWindow

type producerWindow struct {
	last   [replica.WindowBatches]partitions.Appended // the newest count batches
	count  int
	epoch  int16
	newest id.Index // of its last batch or marker
	open   bool     // it has an open transaction
	stale  bool     // an EntryReuse has followed its last batch
}

// windows returns each producer's newest batches up to an entry.
func (g *group) windows(through id.Index) producerWindows {
	windows := maps.Clone(g.producers)
	for i := 0; i < len(g.written) && g.written[i].index <= through; i++ {
		windows.apply(&g.written[i])
	}
	return windows
}

func (all producerWindows) apply(w *written) {
	if w.renamed || w.reused {
		for producer, p := range all { // any order: the producers are independent
			if p.stale = w.reused; w.renamed {
				p.count = 0
			}
			all[producer] = p
		}
		return
	}
	if w.expired != 0 {
		for producer, p := range all { // any order: the producers are independent
			if p.newest <= w.expired && !p.open {
				all[producer] = producerWindow{}
			}
		}
		return
	}
	h := &w.header
	p := all[h.Producer]
	p.newest, p.open = w.index, h.Transactional() && !h.Control()
	if h.Epoch > p.epoch || h.Epoch != p.epoch && !h.Control() { // a marker never lowers the epoch
		p.count, p.epoch = 0, h.Epoch
	}
	if !h.Control() {
		if p.stale && p.count > 0 && p.last[p.count-1].Final+1 != h.FirstSequence {
			p.count = 0
		}
		p.stale = false
		if p.count == len(p.last) {
			p.count = copy(p.last[:], p.last[1:])
		}
		p.last[p.count] = partitions.Appended{First: h.FirstSequence, Final: h.LastSequence(), Base: h.BaseOffset}
		p.count++
	}
	all[h.Producer] = p
}

// SaveCheckpoint implements partitions.Log.
func (l *recordedLog) SaveCheckpoint(c *partitions.Checkpoint) error {
	l.checker.saved(l, c)
	return l.Log.SaveCheckpoint(c)
}

// DropFront implements partitions.Log.
func (l *recordedLog) DropFront(base *partitions.Checkpoint) error {
	l.checker.saved(l, base)
	l.checker.world.compaction.checkBase(l, base)
	l.checker.world.tiering.checkBase(l, base, MarkTierTrimmed)
	if err := l.Log.DropFront(base); err != nil {
		return err
	}
	if first := base.Index + 1; first > l.first && int(first-l.first) <= len(l.terms) {
		l.before = l.term(base.Index)
		l.terms, l.first = l.terms[first-l.first:], first
	}
	return nil
}

// Fill implements partitions.Log. It checks that the entries from a peer match the original ones.
func (l *recordedLog) Fill(entries []partitions.Entry) error {
	if err := l.Log.Fill(entries); err != nil {
		return err
	}
	for i := range entries {
		l.checker.appended(l.partition, l.replica, &entries[i], 0)
	}
	return nil
}

// attempt identifies an entry that is being appended. The time distinguishes the entries of a sole
// voter that begins a term again.
type attempt struct {
	entryKey
	time id.Timestamp
}

// checkSurvivingStarts checks the log start entries that a reopened log has although their append failed.
func (l *ReplicaChecker) checkSurvivingStarts(log *recordedLog) {
	g := l.group(log.partition)
	for i := range g.starts {
		e := &g.starts[i]
		if _, failed := g.appending[attempt{entryKey{e.Index, e.Term}, e.AppendTime}]; failed && log.term(e.Index) == e.Term {
			l.startProposed(g, e)
		}
	}
}

// appending records when entries first go to a log. An entry can survive a crash during its append,
// and its age then counts from here.
func (l *ReplicaChecker) appending(p id.Partition, r id.Replica, writes []partitions.Write) {
	g := l.group(p)
	if g.appending == nil {
		g.appending = map[attempt]time.Duration{}
	}
	for i := range writes {
		for _, e := range writes[i].Entries {
			a := attempt{entryKey{e.Index, e.Term}, e.AppendTime}
			// This append may fail and still survive, so the entry that was lost must not stand for it.
			if was, known := g.entries[a.entryKey]; known && was.time != a.time && g.mayRewrite(was, r) {
				delete(g.entries, a.entryKey)
			}
			if _, begun := g.appending[a]; !begun {
				g.appending[a] = l.world.scheduler.Now()
				if e.Type == partitions.EntryLogStart {
					g.starts = append(g.starts, e)
				}
			}
		}
	}
}
