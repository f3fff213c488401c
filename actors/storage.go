package actors

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/replica"
)

// storage is the write side of a partition's log, across all instances. It is part of the partition's
// actor. It queues requests and runs one at a time, on the pool or in the commit journal, so that an
// fsync blocks no actor. All writes that have queued by then become one commit, so the busier the
// disk is, the more each fsync covers.
//
// Invariants:
//   - Requests run in order of arrival.
//   - Nothing is written to a log after a write to it has failed.
//   - A log is closed only after every job on it has ended.
type storage struct {
	*shared
	spec *replicaSpec
	self *actor.PID // the partition's actor, which passes done and idle back

	instance uint64         // of the newest openRequest
	log      partitions.Log // nil while no log is open
	broken   bool           // a write or checkpoint of this log failed
	written  bool           // since the last idle check
	watched  bool           // an idle check is scheduled
	queue    []any          // requests that have not started
	running  bool           // a request has started, and its done has not arrived
	batch    []partitions.Write
	commit   pendingCommit
}

// done is the message with which a job reports its end.
type done struct {
	unlogged
	report any // for the partition
	log    partitions.Log
	opened bool
	rests  bool // the opened log rests when it is idle; a quarantined one does not
	closed bool
	broken bool
}

// Requests to storage, which runs them one at a time.
type (
	openRequest struct {
		unlogged
		instance     uint64
		damage       error // partition.damage
		afterFailure bool  // the previous instance failed
	}
	writeRequest struct {
		unlogged
		instance uint64
		writes   []partitions.Write
	}
	saveRequest struct {
		unlogged
		instance   uint64
		checkpoint *partitions.Checkpoint
	}
	trimRequest struct {
		unlogged
		instance uint64
		trim     *replica.Trim
	}
	restRequest struct {
		unlogged
		instance uint64
	}
	closeRequest struct {
		unlogged
		instance uint64
		discard  bool // the log is about to be removed
	}
	fillRequest struct {
		unlogged
		instance uint64
		entries  []partitions.Entry
	}
	removeRequest struct{ unlogged }
)

// idle makes storage check whether its log is still being written.
type idle struct {
	unlogged
	instance uint64
}

// submit queues a request. Its report always reaches the partition in a later message.
func (s *storage) submit(request any) {
	s.queue = append(s.queue, request)
	s.next()
}

// submitWrites is submit for writes, which it copies. It allocates nothing if they can start at once.
func (s *storage) submitWrites(instance uint64, writes []partitions.Write) {
	if s.running {
		s.submit(writeRequest{instance: instance, writes: slices.Clone(writes)})
		return
	}
	s.batch = append(s.batch[:0], writes...)
	s.writeBatch(instance, 0)
}

// next starts the next job, unless one runs.
func (s *storage) next() {
	for !s.running && len(s.queue) > 0 {
		switch o := s.queue[0].(type) {
		case openRequest:
			s.instance, s.watched = o.instance, false
			s.run(env.WorkOpen, 1, func() done { return s.open(o) })
		case writeRequest:
			s.write(o.instance)
		case saveRequest:
			s.save(o)
		case trimRequest:
			s.trim(o)
		case restRequest:
			s.rest(o)
		case fillRequest:
			s.fill(o)
		case closeRequest:
			s.run(env.WorkOpen, 1, func() done { return s.close(o) })
		case removeRequest:
			s.run(env.WorkBackground, 1, s.remove)
		}
	}
}

// run starts a job on the pool that carries out the first n requests.
func (s *storage) run(kind Work, n int, job func() done) {
	self := s.self
	s.start(n)
	s.seams.Pool.Run(kind, func() { s.send(self, job()) })
}

// start removes the first n requests from the queue. No other starts until finish.
func (s *storage) start(n int) {
	s.queue, s.running = slices.Delete(s.queue, 0, n), true
}

// finish ends the running request, and starts the next. The partition must then handle d.report.
func (s *storage) finish(d done) {
	s.running = false
	clear(s.batch) // the entries belong to the tail cache from here on
	switch {
	case d.opened:
		s.log, s.broken, s.written = d.log, false, false
		if d.rests {
			s.watch()
		}
	case d.closed:
		s.log = nil
	case d.broken:
		s.broken = true
	}
	s.next()
}

// write makes the writes at the head of the queue durable, as one group commit.
func (s *storage) write(instance uint64) {
	s.batch = s.batch[:0]
	n := 0
	for ; n < len(s.queue); n++ {
		o, ok := s.queue[n].(writeRequest)
		if !ok {
			break
		}
		s.batch = append(s.batch, o.writes...)
	}
	s.writeBatch(instance, n)
}

// writeBatch makes s.batch durable, which has the writes of the first n requests.
func (s *storage) writeBatch(instance uint64, n int) {
	if s.log == nil || s.broken {
		s.queue = slices.Delete(s.queue, 0, n)
		return
	}
	s.written = true
	s.watch()
	log, writes := s.log, s.batch
	if log, ok := log.(CommitLog); ok {
		s.start(n)
		s.startCommit(instance, log)
		return
	}
	s.space.writeBegins(&s.commit.timer, s.seams.Clock.Now().Elapsed) // with the wait for the pool, as in startCommit
	s.run(env.WorkWrite, n, func() (d done) {
		defer func() { s.space.writeEnds(&s.commit.timer, s.seams.Clock.Now().Elapsed) }()
		defer s.RecoverPanic("write", func(err error) { d = s.failure(instance, "write", err) })
		if err := s.appendAndSync(log, writes); err != nil {
			return s.failure(instance, "write", err)
		}
		return done{report: persistedWrites(instance, writes)}
	})
}

// persistedWrites returns the report for writes that have become durable.
func persistedWrites(instance uint64, writes []partitions.Write) persisted {
	entries := slices.ContainsFunc(writes, func(w partitions.Write) bool { return len(w.Entries) > 0 })
	return persisted{instance: instance, through: writes[len(writes)-1].Sequence, entries: entries}
}

// appendAndSync appends writes to the log and makes them durable. Every acknowledgement relies on the Sync.
func (s *shared) appendAndSync(log partitions.Log, writes []partitions.Write) error {
	if err := log.Append(writes); err != nil {
		return err
	}
	began := s.elapsed()
	if err := log.Sync(); err != nil {
		return err
	}
	s.committed(writes, s.elapsed()-began)
	return nil
}

// committed accounts for writes that have become durable.
func (s *shared) committed(writes []partitions.Write, took time.Duration) {
	entries, bytes, batches := 0, int64(0), false
	for i := range writes {
		entries += len(writes[i].Entries)
		for k := range writes[i].Entries {
			bytes += int64(len(writes[i].Entries[k].Payload))
			batches = batches || writes[i].Entries[k].Type == partitions.EntryBatch
		}
	}
	s.meter.Synced(took, entries)
	if batches {
		s.compactions.CountAppended(bytes)
	}
	if s.space.spent(bytes) {
		s.send(s.diskMonitor, reserveReached{})
	}
}

// save makes a checkpoint durable. If the disk is full, the log is unchanged and the request is
// retried later.
func (s *storage) save(o saveRequest) {
	if s.log == nil || s.broken || o.instance != s.instance {
		s.queue = slices.Delete(s.queue, 0, 1)
		return
	}
	log := s.log
	s.run(env.WorkWrite, 1, func() (d done) {
		defer s.RecoverPanic("checkpoint", func(err error) { d = s.failure(o.instance, "checkpoint", err) })
		if err := log.SaveCheckpoint(o.checkpoint); err != nil {
			if outOfSpace(log, err) {
				return done{report: postponed{instance: o.instance, request: o}}
			}
			return s.failure(o.instance, "checkpoint", err)
		}
		return done{report: saved{instance: o.instance, index: o.checkpoint.Index}}
	})
}

// outOfSpace reports whether an operation failed only because the disk is full, and left the log
// usable.
func outOfSpace(log partitions.Log, err error) bool {
	return errors.Is(err, partitions.ErrDiskFull) && log.Sync() == nil
}

// trim drops the front of the log. If that fails and the log is still usable, the partition
// continues and reports a problem, because a failed trim costs only disk space.
func (s *storage) trim(o trimRequest) {
	if s.log == nil || s.broken || o.instance != s.instance {
		s.queue = slices.Delete(s.queue, 0, 1)
		return
	}
	log := s.log
	s.run(env.WorkWrite, 1, func() (d done) {
		defer s.RecoverPanic("trim", func(err error) { d = s.failure(o.instance, "trim", err) })
		if s.check {
			o.trim.Check(log)
		}
		base, err := o.trim.Run(log)
		switch {
		case err == nil:
		case outOfSpace(log, err):
			return done{report: postponed{instance: o.instance, request: o}}
		case log.Sync() != nil:
			return s.failure(o.instance, "trim", err) // poisoned
		}
		return done{report: trimmed{instance: o.instance, trim: o.trim, base: base, err: err}}
	})
}

// fill puts entries back into a damaged log.
func (s *storage) fill(o fillRequest) {
	if s.log == nil || o.instance != s.instance {
		s.queue = slices.Delete(s.queue, 0, 1)
		return
	}
	log := s.log
	s.run(env.WorkWrite, 1, func() (d done) {
		report := filled{instance: o.instance, through: o.entries[len(o.entries)-1].Index}
		defer s.RecoverPanic("fill", func(err error) {
			report.err = err
			d = done{report: report}
		})
		report.err = log.Fill(o.entries)
		return done{report: report}
	})
}

// watch schedules an idle check after RestAfter, unless one is scheduled.
func (s *storage) watch() {
	if !s.watched && s.log != nil {
		s.watched = true
		s.sendAfter(s.limits.RestAfter, s.self, idle{instance: s.instance})
	}
}

// idle rests the log if it was not written since the last check, and otherwise schedules another
// check.
func (s *storage) idle(m idle) {
	if m.instance != s.instance {
		return
	}
	s.watched = false
	if s.written {
		s.written = false
		s.watch()
		return
	}
	s.submit(restRequest{instance: m.instance})
}

// rest releases a log's memory. The next write allocates it again.
func (s *storage) rest(o restRequest) {
	if s.log == nil || s.broken || o.instance != s.instance {
		s.queue = slices.Delete(s.queue, 0, 1)
		return
	}
	log := s.log
	s.run(env.WorkBackground, 1, func() (d done) {
		defer s.RecoverPanic("rest", func(err error) { d = s.failure(o.instance, "rest", err) })
		if err := log.Rest(); err != nil {
			return s.failure(o.instance, "rest", err)
		}
		return done{report: rested{instance: o.instance}}
	})
}

func (s *storage) failure(instance uint64, what string, err error) done {
	err = fmt.Errorf("%s: %w", what, err)
	return done{broken: true, report: failed{instance: instance, err: err}}
}

func (s *storage) open(o openRequest) (d done) {
	d = done{opened: true}
	failed := func(err error) done {
		return done{report: opened{instance: o.instance, err: fmt.Errorf("open: %w", err)}}
	}
	defer s.RecoverPanic("open", func(err error) {
		if d.log != nil {
			s.release(d.log.Close)
		}
		d = failed(err)
	})
	log, err := s.spec.openLog(s.shared)
	if errors.Is(err, partitions.ErrDamaged) {
		d.report = opened{instance: o.instance, current: &replicaInstance{quarantine: replica.NewQuarantine(nil, err)}}
		return d
	}
	if err != nil {
		return failed(err)
	}
	d.log = log
	if l, ok := log.(replayedLog); ok {
		defer l.ReserveReplay()()
	}
	current, err := s.spec.start(s.shared, log, o)
	if err != nil {
		s.release(log.Close)
		return failed(err)
	}
	d.report, d.rests = opened{instance: o.instance, current: current}, current.quarantine == nil
	return d
}

// replayedLog is an optional interface of a log. ReserveReplay blocks until the broker has the memory for a replica to
// apply the log's entries.
type replayedLog interface{ ReserveReplay() (release func()) }

func (s *storage) close(o closeRequest) done {
	s.saveQuarantine()
	switch {
	case s.log == nil:
	case o.discard:
		s.release(s.log.Discard)
	default:
		s.release(s.log.Close)
	}
	return done{closed: true, report: closed{instance: o.instance}}
}

// saveQuarantine stores the replica's quarantine, if it has a new one. After an error, the next open tries again.
func (s *storage) saveQuarantine() {
	defer s.RecoverPanic("quarantine", func(error) {})
	_ = s.quarantines.save(s.spec.address.partition, s.spec.address.replica)
}

// release closes a log. An error is harmless: acknowledged writes are already durable, and the next
// open recovers the log.
func (s *storage) release(closeLog func() error) {
	defer s.RecoverPanic("close", func(error) {})
	if err := closeLog(); err != nil {
		s.shared.log.Warn("cannot close log; it will be repaired when it is next opened",
			"partition", s.title(s.spec.address.partition), "error", err)
	}
}

func (s *storage) remove() (d done) {
	defer s.RecoverPanic("remove", func(err error) { d = done{report: removed{err: err}} })
	a := s.spec.address
	return done{report: removed{err: s.quarantines.remove(a.partition, a.replica, s.seams.Disk.Remove)}}
}
