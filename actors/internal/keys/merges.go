package keys

import (
	"fmt"
	"slices"

	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/keyindex"
)

var errDiskFull = fmt.Errorf("its files would use the disk reserve: %w", partitions.ErrDiskFull)

// startMerges starts to save runs and to merge files, as far as that is due.
func (x *indexer) startMerges() {
	services := x.runner.services
	growing := x.usedAt != 0 && x.now()-x.usedAt < keepFor && !services.shortOfMemory()
	for {
		var m *keyindex.Merge
		if !x.savesPaused {
			m = x.config.NextSave(x.index, x.busy, growing)
		}
		if m == nil && !x.mergesPaused {
			m = x.config.NextMerge(x.index, x.log.Compacted, x.busy)
		}
		if m == nil || !m.Saves() && m.Bytes() > services.Room()/2 { // without a merge, lookups are only slower
			break
		}
		x.lastFile++
		x.busy, x.writing = append(x.busy, m.Span), append(x.writing, x.lastFile)
		x.stepMerge(m, x.config, x.lastFile)
	}
	if growing && !x.watching {
		x.watching = true
		x.runner.host.After(keepCheck, func() { x.watching, x.changed = false, true })
	}
}

// stepMerge runs the next step of a merge.
func (x *indexer) stepMerge(m *keyindex.Merge, config *keyindex.Config, number uint64) {
	services, began, obsolete := x.runner.services, x.now(), config != x.config
	var (
		run     *keyindex.Run
		written int64
	)
	x.runner.host.RunJob(env.WorkCompact, "merge index files", func(env.Job) (err error) {
		switch {
		case obsolete:
			err = keyindex.ErrChanged
		case services.Room() <= 0:
			err = errDiskFull
		default:
			run, written, err = m.Step(number)
		}
		if err != nil {
			m.Abort()
		}
		return err
	}, func(err error) {
		services.Spent(written)
		switch {
		case x.stopped:
			m.Abort()
		case err != nil:
			m.Abort() // the job has, unless it panicked
			x.endMerge(number)
			if m.Saves() {
				x.pause(&x.savesPaused, err)
			} else {
				x.pause(&x.mergesPaused, err)
			}
		case run == nil:
			x.resting = append(x.resting, m)
			x.runner.host.After(services.Pause(2*written, x.now()-began), func() {
				x.resting = slices.DeleteFunc(x.resting, func(other *keyindex.Merge) bool { return other == m })
				if !x.stopped {
					x.stepMerge(m, config, number)
				}
			})
		default:
			if x.endMerge(number); config == x.config {
				x.use(x.index.With(run))
			}
		}
	})
}

func (x *indexer) endMerge(number uint64) {
	i := slices.Index(x.writing, number)
	x.busy, x.writing = slices.Delete(x.busy, i, i+1), slices.Delete(x.writing, i, i+1)
	x.changed, x.untidy = true, true
}
