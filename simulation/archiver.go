package simulation

import (
	"time"

	"troupe/partitions/id"
)

const (
	// archiveEvery is the time between two turns of the archiver.
	archiveEvery = 10 * time.Second
	// archiverNumber is the archiver's number among the consumers.
	archiverNumber = firstRackConsumer + 10
)

// archiver is the client that deletes old records in a long run. It first reads those that only the
// clients' history covers, so that a deletion cannot hide a loss.
type archiver struct {
	world   *World
	reader  *Consumer
	trimmer *Trimmer
	reading map[id.Partition]bool
	// due is the offset below which the next turn deletes.
	due map[id.Partition]id.Offset
}

func newArchiver(w *World) *archiver {
	return &archiver{
		world: w, reader: newConsumer(w, archiverNumber), trimmer: &Trimmer{world: w, client: w.newClient("archiver")},
		reading: map[id.Partition]bool{}, due: map[id.Partition]id.Offset{},
	}
}

// turn deletes what was finished at the last turn, and finds out what is finished now.
func (a *archiver) turn() {
	w := a.world
	for i, t := range w.lastingTopics() {
		for n := range t.Partitions {
			p := a.reader.position(t, n)
			at := p.partition()
			if w.damageMap.sole(at) != nil {
				continue
			}
			if a.due[at] > 0 {
				a.trim(p, a.due[at], w.scheduler.Now()+archiveEvery)
			}
			switch h := w.compaction.histories[at]; {
			case i < w.options.Topics:
				if !a.reading[at] {
					a.reading[at], p.end = true, -1
					a.read(p)
				}
			case h == nil:
			case t == w.transactions.input:
				a.due[at] = w.transactions.copiedEnd(h)
			default:
				a.due[at] = h.next
			}
		}
	}
}

// read reads a partition up to its current end.
func (a *archiver) read(p *position) {
	again := func() { a.read(p) }
	a.due[p.partition()] = p.next
	switch {
	case !a.world.load || p.damaged || p.end >= 0 && p.next >= p.end:
		a.reading[p.partition()] = false
	case p.end < 0:
		a.reader.list(p, func(end id.Offset) { p.end = end })
		a.world.scheduler.At(a.reader.client.instance, 300*time.Millisecond, again)
	default:
		a.reader.fetch([]*position{p}, 0, func() { a.reader.later(again) })
	}
}

// trim deletes the records below an offset, and retries until a deadline.
func (a *archiver) trim(p *position, before id.Offset, deadline time.Duration) {
	w := a.world
	trim := a.trimmer.trim(p.topic, p.number, before)
	w.scheduler.At(a.trimmer.client.instance, time.Second, func() {
		if now := w.scheduler.Now(); trim.Completed > now && now < deadline && w.load {
			a.trim(p, before, deadline)
		}
	})
}

// copiedEnd returns the offset of the first record of an input partition that still needs a copy.
func (x *transactionWorkload) copiedEnd(h *keyedHistory) id.Offset {
	for _, r := range h.Range(h.start, h.next) {
		if x.world.options.Transactions.Copiers > 0 && x.copies[r.Value] == nil {
			return r.Offset
		}
	}
	return h.readableEnd()
}
