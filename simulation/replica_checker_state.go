package simulation

import (
	"slices"
	"time"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

// written is an idempotent batch or a producer expiry that was committed.
type written struct {
	index   id.Index
	header  batch.Header
	expired id.Index // ProducerExpiry.Through; 0 for a batch
}

// write records a committed batch. Entries arrive in order, except for those that were never seen
// being applied.
func (g *group) write(i id.Index, h batch.Header) {
	g.written = append(g.written, written{index: i, header: h})
}

// saved checks that a checkpoint has the newest committed batches of every producer. A replica that
// started from less would accept duplicates.
func (l *ReplicaChecker) saved(log *recordedLog, c *partitions.Checkpoint) {
	g := l.group(log.partition)
	if g.gaps || c.Index > id.Index(len(g.committed)) {
		return
	}
	known := map[id.Producer]partitions.ProducerState{}
	for _, s := range c.Producers {
		known[s.Producer] = s
	}
	windows, order := g.windows(c.Index)
	for _, p := range order {
		if got, want := known[p].Last, windows[p]; !slices.Equal(got, want) {
			l.world.violate(oracle.NewViolation("producer-forgotten",
				"replica %d of %v wrote a checkpoint at entry %d in which producer %d has batches %+v, but the "+
					"committed batches are %+v",
				log.replica, log.partition, c.Index, p, got, want))
			return
		}
	}
}

// windows returns each producer's newest batches up to an entry, and the producers in order of
// appearance.
func (g *group) windows(through id.Index) (map[id.Producer][]partitions.Appended, []id.Producer) {
	windows, epochs := map[id.Producer][]partitions.Appended{}, map[id.Producer]int16{}
	var order []id.Producer
	newest := map[id.Producer]written{}
	for _, w := range g.written {
		if w.index > through {
			break
		}
		if w.expired != 0 {
			for p, n := range newest {
				if open := n.header.Transactional() && !n.header.Control(); n.index <= w.expired && !open {
					windows[p], epochs[p] = nil, 0
				}
			}
			continue
		}
		h := w.header
		newest[h.Producer] = w
		last, known := windows[h.Producer]
		if !known {
			order = append(order, h.Producer)
		}
		if h.Control() { // a marker with a higher epoch empties the window
			if !known || h.Epoch > epochs[h.Producer] {
				windows[h.Producer], epochs[h.Producer] = nil, h.Epoch
			}
			continue
		}
		switch {
		case epochs[h.Producer] != h.Epoch:
			last = nil
		case len(last) == partitions.WindowBatches:
			last = last[1:]
		}
		epochs[h.Producer] = h.Epoch
		windows[h.Producer] = append(last, partitions.Appended{First: h.FirstSequence, Final: h.LastSequence(), Base: h.BaseOffset})
	}
	return windows, order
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
func (l *ReplicaChecker) appending(p id.Partition, writes []partitions.Write) {
	g := l.group(p)
	if g.appending == nil {
		g.appending = map[attempt]time.Duration{}
	}
	for i := range writes {
		for _, e := range writes[i].Entries {
			a := attempt{entryKey{e.Index, e.Term}, e.AppendTime}
			if _, begun := g.appending[a]; !begun {
				g.appending[a] = l.world.scheduler.Now()
				if e.Type == partitions.EntryLogStart {
					g.starts = append(g.starts, e)
				}
			}
		}
	}
}
