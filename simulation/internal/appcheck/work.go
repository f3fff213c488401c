package appcheck

import (
	"fmt"
	"slices"

	"troupe/partitions/id"
	"troupe/simulation/timeline"
)

// work is a report that a process has processed a record.
type work struct {
	process *Process
	group   string // empty if the report names none
	log     *partitionLog
	offset  id.Offset
	done    instant
	unsure  bool // see Process.CutShort

	// The outcome of its transaction. Each flag is set only if that is certain: aborted by the
	// process, committed with the record's offset, or committed at all.
	aborted, offsetCommitted, outputCommitted bool
}

// Processed records that the process has finished its work on a record. group may be empty, unless
// the process reads the partition for several groups. It returns an error if the process cannot have
// received such a record.
func (p *Process) Processed(group, topic string, partition int32, offset int64) error {
	log, err := p.source(topic, partition, id.Offset(offset))
	if err != nil {
		if p.fetchedFromDeleted(topic, partition, id.Offset(offset)) {
			return nil
		}
		return err
	}
	c := p.checker
	w := &work{process: p, group: group, log: log, offset: id.Offset(offset), done: c.now(), unsure: p.CutShort}
	c.works, p.recent = append(c.works, w), append(p.recent, w)
	c.record(p, log, timeline.Event{Kind: timeline.KindProcess, Group: group, Offset: offset, Count: 1})
	return nil
}

// source returns the log that has a reported record.
func (p *Process) source(topic string, partition int32, offset id.Offset) (*partitionLog, error) {
	c := p.checker
	if c.catalog == nil || c.catalog.Topic(id.Topic(topic)) == nil {
		return nil, fmt.Errorf("%s reported a processed record of the unknown topic %q", p.name, topic)
	}
	t := c.catalog.Topic(id.Topic(topic))
	if partition < 0 || int(partition) >= len(t.Partitions) {
		return nil, fmt.Errorf("%s reported a processed record of %s, but the topic's partitions are 0 to %d",
			p.name, timeline.PartitionName(topic, partition), len(t.Partitions)-1)
	}
	log := c.log(id.Partition{Topic: t.ID, Number: partition})
	if end := max(log.end, p.position(log).reach()); offset < 0 || offset >= end {
		return nil, fmt.Errorf("%s reported that it processed %s offset %d, but the partition ends before offset %d",
			p.name, log.name(), offset, end)
	}
	return log, nil
}

// fetchedFromDeleted reports whether the process fetched a record before its topic was deleted.
func (p *Process) fetchedFromDeleted(topic string, partition int32, offset id.Offset) bool {
	return slices.ContainsFunc(p.checker.logs, func(l *partitionLog) bool {
		return l.topic == id.Topic(topic) && l.id.Number == partition && !l.refresh() && p.position(l).fetched(offset)
	})
}

// latestWork returns the last report of each record. Earlier ones may belong to a transaction that
// the client aborted before its first write, without a request.
func latestWork(works []*work) (latest []*work) {
	type key struct {
		group  string
		log    *partitionLog
		offset id.Offset
	}
	seen := map[key]bool{}
	for _, w := range slices.Backward(works) {
		if k := (key{w.group, w.log, w.offset}); !seen[k] {
			seen[k], latest = true, append(latest, w)
		}
	}
	return latest
}

// effective reports whether the work has certainly had a lasting effect.
func (w *work) effective(g *group) bool {
	switch {
	case w.unsure:
		return false
	case g.transactional:
		return w.offsetCommitted
	case len(w.process.transactions) > 0:
		return w.outputCommitted
	}
	return true
}

// ledger attributes the reported work to groups.
type ledger struct {
	// checked is the progress of all groups, and of the programs that work outside any.
	checked []*progress
	works   map[*progress]map[id.Offset][]*work // each slice is in order of time
	// reporting has the groups and topics with any work. Only there does a missing report mean anything.
	reporting map[groupTopic]bool
	// ambiguous has the partitions with work that may belong to another group.
	ambiguous map[*progress]bool
	unclear   []*work
}

type groupTopic struct {
	group *group
	topic id.TopicID
}

func (c *Checker) attributeWork() *ledger {
	l := &ledger{
		works: map[*progress]map[id.Offset][]*work{}, reporting: map[groupTopic]bool{}, ambiguous: map[*progress]bool{},
	}
	for _, g := range c.groups {
		l.checked = append(l.checked, g.progress...)
	}
	type reader struct {
		name, group string
		log         *partitionLog
	}
	solitary := map[reader]*progress{}
	for _, w := range c.works {
		candidates := w.candidates()
		if len(candidates) == 0 {
			key := reader{w.process.name, w.group, w.log}
			if solitary[key] == nil {
				solitary[key] = &progress{group: &group{}, log: w.log}
				l.checked = append(l.checked, solitary[key])
			}
			solitary[key].reporter = w.process
			l.add(solitary[key], w)
		}
		if len(candidates) > 1 || len(candidates) == 0 && w.group != "" {
			l.unclear = append(l.unclear, w)
		}
		for _, p := range candidates {
			if len(candidates) == 1 {
				l.add(p, w)
			} else {
				l.ambiguous[p] = true
			}
		}
	}
	return l
}

func (l *ledger) add(p *progress, w *work) {
	if l.works[p] == nil {
		l.works[p] = map[id.Offset][]*work{}
	}
	l.works[p][w.offset] = append(l.works[p][w.offset], w)
	l.reporting[groupTopic{p.group, p.log.id.Topic}] = true
}

// complete reports whether the ledger has all work of a group in a partition.
func (l *ledger) complete(p *progress) bool {
	return l.reporting[groupTopic{p.group, p.log.id.Topic}] && !l.ambiguous[p]
}

// candidates returns the groups that the work can belong to.
func (w *work) candidates() []*progress {
	where := func(match func(*progress) bool) (found []*progress) {
		for _, p := range w.log.progress {
			if match(p) {
				found = append(found, p)
			}
		}
		return found
	}
	if w.group != "" {
		return where(func(p *progress) bool { return p.group.name == w.group })
	}
	if own := where(func(p *progress) bool { return slices.Contains(p.readers, w.process) }); len(own) > 0 {
		return own
	}
	// A consumer that assigns its own partitions can crash before its first commit names the group.
	return where(func(p *progress) bool {
		return slices.ContainsFunc(p.readers, func(reader *Process) bool { return reader.name == w.process.name })
	})
}

// checkAttribution reports work that escapes the checks, so that a passing run is not misread.
func (l *ledger) checkAttribution(r *report) {
	for _, w := range l.unclear {
		r.add(anomaly{kind: AmbiguousGroup, at: w.done.at, log: w.log, offset: w.offset, message: func() string {
			if w.group != "" {
				return fmt.Sprintf("%s was not checked: %s reported it for group %q, which does not read the partition",
					w.log.describe(w.offset), w.process.name, w.group)
			}
			return fmt.Sprintf("%s was not checked: %s reads the partition for several groups, so its reports "+
				"must name the group", w.log.describe(w.offset), w.process.name)
		}})
	}
}
