package appcheck

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// checkRepeatedWork finds records that were processed twice, or by a process that had released them.
func checkRepeatedWork(r *report, p *progress, l *ledger) {
	for _, offset := range slices.Sorted(maps.Keys(l.works[p])) {
		works := slices.DeleteFunc(slices.Clone(l.works[p][offset]), func(w *work) bool { return !w.effective(p.group) })
		a := anomaly{group: p.group.name, log: p.log, offset: offset}
		if len(works) > 1 {
			a.kind, a.severity, a.at = ProcessedTwice, duplicates, works[1].done.at
			a.message = func() string { return describeRepeat(p, works[0], works[1]) }
			r.add(a)
		}
		// Clients that rebalance in the background let the application finish a polled batch. That is
		// a bug only if it duplicates work, which has set the severity.
		for _, w := range works {
			own, next := p.revoked(w, r.rules.Slack)
			if own == nil {
				continue
			}
			a.kind, a.at = ProcessedAfterRevocation, w.done.at
			a.message = func() string {
				return fmt.Sprintf("%s was processed by %s at %v, but that process had released the partition at %v, "+
					"and %v had assigned it to %s at %v",
					p.log.describe(offset), w.process.name, w.done, own.released, p.group, next.process.name, next.assigned)
			}
			r.add(a)
		}
	}
}

// revoked returns the tenure that a process had ended before some work, and that of the process to
// which the partition had gone. It returns nil twice if the process can have believed that it was the
// owner.
func (p *progress) revoked(w *work, slack time.Duration) (own, next *tenure) {
	own, next = p.tenuresAt(w.process, w.done)
	if own == nil || next.process == w.process || !own.released.longBefore(w.done, slack) {
		return nil, nil
	}
	return own, next
}

func describeRepeat(p *progress, first, second *work) string {
	text := p.log.describe(first.offset) + " was processed twice"
	if p.group.name != "" {
		text += " in " + p.group.String()
	}
	text += fmt.Sprintf(": by %s at %v", first.process.name, first.done)
	if first.process.crashed && first.process.ended.before(second.done) {
		text += fmt.Sprintf(", before it crashed at %v,", first.process.ended)
	}
	return text + fmt.Sprintf(" and by %s at %v", second.process.name, second.done)
}
