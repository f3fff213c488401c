package keys

import (
	"errors"
	"slices"
	"time"

	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/keyindex"
)

const (
	// A scan of at most 1/smallScanShare of a run's offsets needs no permit.
	smallScanShare = 16
	// The last run stays in memory until no request has come for keepFor. That is checked every keepCheck.
	keepFor   = 15 * time.Second
	keepCheck = time.Second
	// changedPause is the wait after a trim or a compaction pass has interfered, until the replica knows of it too.
	changedPause = 5 * time.Millisecond
	// maxUnsaved is how many runs may wait in memory for their files, before scans wait too.
	maxUnsaved = 3
)

// indexer keeps the index of one instance of a partition up to date.
//
// Invariants: at most one scan is on the pool. The spans of the merges in progress are in busy, and do not overlap.
// The result of a job is dropped if config has changed since it began.
type indexer struct {
	runner *Runner
	config *keyindex.Config
	index  keyindex.Index
	log    keyindex.Log // as of the last follow
	// batchEnd is the highest Run.BatchEnd of any scan.
	batchEnd id.Offset
	// changed is set if the index or the log's start or compacted end have changed since merges were last planned.
	changed bool
	stopped bool

	scanning, scanPaused bool
	restsUntil           time.Duration // no scan starts before then, unless a request waits
	permit               *permit       // requested or granted; nil otherwise
	urgent               bool          // as last requested for permit
	rescan               keyindex.Scan // empty if no run is outdated
	// unscanned is about the size of the log after the last run. It is the whole log's until the first scan, and
	// then counts only once a batch was written, or if there is no run.
	unscanned int64
	written   bool

	busy         []partitions.Span
	resting      []*keyindex.Merge // between two steps
	savesPaused  bool
	mergesPaused bool
	untidy       bool   // files may be unused
	sweeping     bool   // a job removes such files
	lastFile     uint64 // the highest number of a file
	writing      []uint64

	failures int           // since the last success
	problem  error         // of the last failure
	usedAt   time.Duration // of the last request, or 0
	watching bool          // a check of keepFor is scheduled
	memory   int64         // as counted in Services.memory
}

func newIndexer(r *Runner, index keyindex.Index) *indexer {
	log := r.host.Log()
	x := &indexer{runner: r, index: index, unscanned: log.Size().Bytes, untidy: true}
	for _, f := range log.KeyFiles().List() {
		x.lastFile = f.Number
	}
	return x
}

// follow adapts the index to the topic's setting, and to the log's bounds.
func (x *indexer) follow(placement batch.Placement) {
	r := x.runner
	if x.config == nil || x.config.Placement != placement {
		x.config = &keyindex.Config{
			Limits: r.services.Limits, Replica: r.replica, Partition: r.partition.Number, Placement: placement,
			Files: r.host.Log().KeyFiles(), Lend: r.services.lend,
		}
		x.unscanned = r.host.Log().Size().Bytes
		x.use(x.index.For(placement))
	}
	reads := r.host.Replica().Reads()
	stable, was := reads.Stable(), x.log
	x.log = keyindex.Log{Span: partitions.Span{First: stable.From, Next: stable.Until}, Compacted: keyindex.CompactedOf(reads.Manifest())}
	if x.log.First != was.First || x.log.Compacted != was.Compacted {
		x.use(x.index)
	}
}

// use replaces the index.
func (x *indexer) use(index keyindex.Index) {
	x.index, x.changed, x.untidy = index.From(x.log.First), true, true
	x.countMemory()
}

func (x *indexer) countMemory() {
	now := x.index.MemoryBytes()
	x.runner.services.memory.Add(now - x.memory)
	x.memory = now
}

// end returns the offset up to which the index is complete.
func (x *indexer) end() id.Offset { return x.index.End(x.log.First) }

// position returns the offset as of which a lookup can answer, or 0. The index may end within a batch, and a request
// must see all of a batch or none.
func (x *indexer) position() id.Offset {
	switch end := x.end(); {
	case end >= x.log.Next:
		return end
	case x.log.First <= x.batchEnd && x.batchEnd <= end:
		return x.batchEnd
	}
	return 0
}

func (x *indexer) count(writes []partitions.Write) {
	for i := range writes {
		for k := range writes[i].Entries {
			if e := &writes[i].Entries[k]; e.Type == partitions.EntryBatch {
				x.unscanned, x.written = x.unscanned+int64(len(e.Payload)), true
			}
		}
	}
}

func (x *indexer) now() time.Duration { return x.runner.services.Broker.Now().Elapsed }

func (x *indexer) source() *source {
	return &source{x.runner.host.Replica().Reads().Stable(), x.runner.host.Log()}
}

// advance starts the jobs that are due. Requests wait for the index to reach wanted.
func (x *indexer) advance(wanted id.Offset) {
	if x.changed && x.config.Placement.Enforced() {
		x.changed, x.rescan = false, x.config.NextRescan(x.index, x.log)
		x.startMerges()
	}
	if x.config.Placement.Enforced() && !x.scanning && !x.scanPaused {
		x.startScan(wanted > x.position())
	}
	if !x.scanning && x.permit != nil && (x.scanPaused || !x.config.Placement.Enforced()) {
		x.releasePermit()
	}
	x.sweep()
}

// nextScan returns the scan that is due, or one with an empty span.
func (x *indexer) nextScan(urgent bool) keyindex.Scan {
	s, last := x.config.NextScan(x.index, x.log, x.busy)
	due := urgent || !last || s.Next-s.First >= id.Offset(x.config.RunPairs) ||
		x.unscanned >= int64(x.config.RunBytes) && (x.written || x.index.Empty())
	if s.First < s.Next && due {
		return s
	}
	return x.rescan
}

func (x *indexer) startScan(urgent bool) {
	s, unsaved := x.nextScan(urgent), x.config.Unsaved(x.index)
	small := s.Next-s.First <= id.Offset(x.config.RunPairs/smallScanShare)
	switch {
	case unsaved >= maxUnsaved || unsaved > 0 && !urgent:
		if x.savesPaused {
			x.releasePermit()
		}
		return
	case s.First >= s.Next || !urgent && x.now() < x.restsUntil:
		x.releasePermit()
		return
	case !small && x.runner.services.Room() <= 0 && x.runner.services.shortOfMemory(): // its run could not be saved
		x.pause(&x.scanPaused, errDiskFull)
		return
	case !small && !x.awaitPermit(urgent):
		return
	}
	kind, config, from, began := env.WorkCompact, x.config, x.source(), x.now()
	if urgent {
		kind = env.WorkRead
	}
	var (
		run  *keyindex.Run
		read int
	)
	x.scanning = true
	x.runner.host.RunJob(kind, "index keys", func(env.Job) (err error) {
		run, read, err = config.Scan(s, from)
		return err
	}, func(err error) {
		switch x.scanning = false; {
		case x.stopped || config != x.config:
		case err != nil:
			x.pause(&x.scanPaused, err)
		default:
			x.scanned(run, read, from.stable.Until)
			if pause := x.runner.services.Pause(int64(read), x.now()-began); !urgent && pause > 0 {
				x.restsUntil = x.now() + pause
				x.runner.host.After(pause, func() {})
			}
		}
	})
}

// scanned adds the result of a scan that began when the log was stable up to an offset.
func (x *indexer) scanned(run *keyindex.Run, read int, stable id.Offset) {
	if x.unscanned = max(x.unscanned-int64(read), 0); run.Next >= stable {
		x.unscanned = 0
	}
	x.failures, x.problem, x.batchEnd = 0, nil, max(x.batchEnd, run.BatchEnd())
	x.use(x.index.With(run))
	if x.permit != nil {
		x.permit.used = true
	}
}

// awaitPermit reports whether the indexer has a permit for another scan. Otherwise it queues for one.
func (x *indexer) awaitPermit(urgent bool) bool {
	if x.permit != nil && x.permit.used {
		x.releasePermit() // the other partitions take their turns
	}
	if queued := x.permit != nil; !queued || urgent != x.urgent {
		if !queued {
			resume := x.runner.host.Resumer()
			x.permit = &permit{wake: func() { resume(func() {}) }}
		}
		x.urgent = urgent
		x.runner.services.request(x.permit, queued, urgent)
	}
	return x.permit.granted.Load()
}

func (x *indexer) releasePermit() {
	if x.permit != nil {
		x.runner.services.release(x.permit)
		x.permit = nil
	}
}

// pause handles the error of a job, and sets a flag for as long as such jobs must wait.
func (x *indexer) pause(paused *bool, err error) {
	delay := changedPause
	if !x.recovers(err) {
		x.failures++
		delay = x.runner.services.Delay(x.failures)
		if x.problem == nil {
			x.warn("cannot update the index by key; retrying", err)
		}
		x.problem = err
		if !x.runner.host.RebuildAborted(err) {
			x.runner.host.NoteDamage(err)
		}
	} else if errors.Is(err, partitions.ErrOffsetOutOfRange) {
		x.failures++ // after a snapshot, the replica may take long to learn its log start
		delay *= 1 << min(x.failures, 8)
	}
	*paused = true
	x.runner.host.After(delay, func() { *paused, x.changed = false, true })
}

// recovers reports whether the job that has failed with err can start over at once. It drops a damaged run.
func (x *indexer) recovers(err error) bool {
	damage, ok := errors.AsType[*keyindex.DamageError](err)
	if !ok {
		return errors.Is(err, keyindex.ErrChanged) || errors.Is(err, partitions.ErrOffsetOutOfRange)
	}
	if index, had := x.index.Without(damage.Run); had { // otherwise it was replaced, and its file removed
		x.warn("rebuilding a damaged part of the index by key from the log", err)
		x.unscanned = max(x.unscanned, int64(x.config.RunBytes))
		x.use(index)
	}
	return true
}

func (x *indexer) warn(message string, err error) {
	broker := x.runner.services.Broker
	broker.Logger().Warn(message, "partition", broker.Title(x.runner.partition), "error", err)
}

// sweep removes the files that the index no longer uses.
func (x *indexer) sweep() {
	if !x.untidy || x.sweeping {
		return
	}
	x.untidy = false
	files := x.config.Files
	unused := slices.DeleteFunc(files.List(), func(f partitions.KeyFile) bool {
		return x.index.Uses(f.Number) || slices.Contains(x.writing, f.Number)
	})
	if len(unused) == 0 {
		return
	}
	x.sweeping = true
	x.runner.host.RunJob(env.WorkBackground, "remove index files", func(env.Job) (err error) {
		for _, f := range unused {
			err = errors.Join(err, files.Remove(f.Number))
		}
		return err
	}, func(err error) {
		if x.sweeping = false; err != nil && !x.stopped {
			x.untidy = true
			x.pause(&x.sweeping, err)
		}
	})
}

// stop releases what the indexer holds. Jobs on the pool clean up when they end.
func (x *indexer) stop() {
	x.stopped, x.index = true, keyindex.Index{}
	x.countMemory()
	x.releasePermit()
	for _, m := range x.resting {
		m.Abort()
	}
}
