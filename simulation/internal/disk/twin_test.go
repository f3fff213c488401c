package disk

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/replica"
	"troupe/simulation/internal/engine"
	"troupe/simulation/internal/fault"
	"troupe/simulation/oracle"
	"troupe/simulation/testenv"
	"troupe/wal"
	"troupe/wal/directory"
)

var (
	twinPartition = id.Partition{Topic: 7, Number: 2}
	twinReplica   = id.Replica(41)
)

// rig is a twin's volume, with what it reports to a run.
type rig struct {
	Instance
	volume *Volume
	// damaged is set if a report of damage is no violation.
	damaged bool
	broken  *oracle.Violation
	events  map[Event]int
	// replays counts the recoveries with entries above their checkpoint, and reopened those after an error.
	replays, reopened int
}

func newRig(segmentBytes int) *rig {
	w := &rig{volume: NewVolume(), events: map[Event]int{}}
	falseDamage := func(_ id.Partition, _ id.Replica, source string, err error) bool {
		if !w.damaged {
			w.broken = oracle.NewViolation("false-damage", "%s reported: %v", source, err)
		}
		return !w.damaged
	}
	w.Instance = Instance{Plan: new(fault.Plan), Trace: engine.NewTrace(nil), Options: directory.Options{SegmentBytes: segmentBytes}}
	w.Checks = &Checks{
		FalseDamage: falseDamage,
		Damaged:     func(p id.Partition, r id.Replica, why string) { falseDamage(p, r, "the recovery", errors.New(why)) },
		Opened: func(p id.Partition, r id.Replica, found partitions.Recovered, failed bool) {
			if found.Damage != nil {
				w.Checks.Damaged(p, r, found.Damage.Reason)
			}
			if found.Newest != nil && found.Last > found.Newest.Index {
				w.replays++
			}
			if failed {
				w.reopened++
			}
		},
		Violate: func(v *oracle.Violation) { w.broken = v },
		Count:   func(e Event, times int) { w.events[e] += times },
	}
	return w
}

// seeds returns the number of seeds for a random test.
func seeds() uint64 {
	if testenv.Reduced() {
		return 5
	}
	return 15
}

// boot opens a new instance of the disk.
func (w *rig) boot(t *testing.T, random *rand.Rand, crash, fail int) *Disk {
	t.Helper()
	var crashNow, failNow int
	d, err := openDisk(w.Instance, &Device{
		volume: w.volume, random: random, freeBytes: func() int64 { return Capacity }, plan: w.Plan, trace: w.Trace,
		crash: func() int { return crashNow }, fail: func() int { return failNow },
	}, nil)
	must(t, err)
	crashNow, failNow = crash, fail
	return d
}

// initialState returns the initial checkpoint and hard state of a sole voter's log.
func initialState() (partitions.Checkpoint, partitions.HardState) {
	return replica.Birth([]partitions.Placed{{Replica: twinReplica, Node: 5}})
}

// testBatch builds a record batch as a leader stamps it.
func testBatch(t *testing.T, random *rand.Rand, base id.Offset, at id.Timestamp) ([]byte, id.Offset) {
	t.Helper()
	b := batch.NewBuilder(batch.None)
	for range engine.Between(random, 1, 4) {
		b.Append(at, nil, oracle.Value(base).Encode(random.IntN(1500)), nil)
	}
	built, err := b.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	must(t, err)
	batch.Stamp(built, base, 2)
	return append([]byte(nil), built...), base + id.Offset(b.Count())
}

// logWriter writes to a log as a replica would, and remembers what it wrote and what was reported
// durable.
type logWriter struct {
	random  *rand.Rand
	written []partitions.Entry // from entry 2 on; those at or below origin are not in the log
	state   partitions.HardState
	write   uint64
	// durable is the last index when a Sync last returned, and durableState the hard state then.
	durable      id.Index
	durableState partitions.HardState
	checkpoint   id.Index
	// base is the checkpoint that the log continues from. dropping is the one last passed to
	// DropFront, which a crash may have lost.
	base, dropping id.Index
	// origin is the checkpoint that everything written follows; nil while the log waits for its first snapshot.
	origin *partitions.Checkpoint
	// before is this writer's state without a snapshot that may or may not have taken effect.
	before *logWriter
}

func newLogWriter(random *rand.Rand) *logWriter {
	c, state := initialState()
	return &logWriter{
		random: random, state: state, durable: c.Index, durableState: state, checkpoint: c.Index, base: c.Index, dropping: c.Index, origin: &c,
	}
}

func (s *logWriter) last() id.Index {
	if s.origin == nil {
		return 0
	}
	return 1 + id.Index(len(s.written))
}

func (s *logWriter) end() id.Offset { return s.endAt(s.last()) }

// endAt returns the offset after an entry.
func (s *logWriter) endAt(index id.Index) id.Offset {
	if s.origin == nil {
		return 0
	}
	for ; index > s.origin.Index; index-- {
		if e := s.written[index-2]; e.Type == partitions.EntryBatch {
			h, _ := batch.ParseHeader(e.Payload)
			return h.NextOffset()
		}
	}
	return s.origin.NextOffset
}

// next returns a write with a few entries, sometimes a new term, and a higher commit index.
func (s *logWriter) next(t *testing.T) partitions.Write {
	s.write++
	w := partitions.Write{Sequence: s.write}
	if engine.Chance(s.random, 10) {
		s.state.Term++
		s.state.Vote = twinReplica
		w.Changed = true
		w.Entries = append(w.Entries, partitions.Entry{Index: s.last() + 1, Term: s.state.Term, Type: partitions.EntryEmpty, Payload: []byte{}})
		s.written = append(s.written, w.Entries...)
	}
	for range s.random.IntN(4) {
		payload, _ := testBatch(t, s.random, s.end(), 1000+id.Timestamp(len(s.written)))
		e := partitions.Entry{Index: s.last() + 1, Term: s.state.Term, Type: partitions.EntryBatch, AppendTime: 5, Payload: payload}
		if engine.Chance(s.random, 15) {
			e = partitions.Entry{Index: s.last() + 1, Term: s.state.Term, Type: partitions.EntryConfiguration, Payload: []byte("change")}
		}
		s.written = append(s.written, e)
		w.Entries = append(w.Entries, e)
	}
	if commit := s.durable; commit > s.state.Commit && engine.Chance(s.random, 50) {
		s.state.Commit = commit
		w.Changed = true
	}
	w.HardState = s.state
	return w
}

// step applies one random operation to a log.
func (s *logWriter) step(t *testing.T, log partitions.Log) error {
	if s.origin == nil && engine.Chance(s.random, 50) {
		s.state.Term++
		s.state.Vote = id.Replica(s.random.IntN(3))
		return s.append(log, partitions.Write{HardState: s.state, Changed: true})
	}
	if s.origin == nil || engine.Chance(s.random, 4) {
		return s.install(t, log)
	}
	switch s.random.IntN(8) {
	case 0, 1, 2, 3:
		return log.Append([]partitions.Write{s.next(t), s.next(t)})
	case 4:
		if s.durable > s.checkpoint {
			c, _ := initialState()
			c.Index, c.Term, c.NextOffset = s.durable, s.durableState.Term, s.end()
			if err := log.SaveCheckpoint(&c); err != nil {
				return err
			}
			s.checkpoint = c.Index
		}
		return nil
	case 5:
		if engine.Chance(s.random, 30) {
			if err := log.Rest(); err != nil {
				return err
			}
			s.durable, s.durableState = s.last(), s.state
			return nil
		}
		return s.drop(log)
	}
	return s.sync(log)
}

func (s *logWriter) sync(log partitions.Log) error {
	if err := log.Sync(); err != nil {
		return err
	}
	s.durable, s.durableState = s.last(), s.state
	return nil
}

func (s *logWriter) append(log partitions.Log, writes ...partitions.Write) error {
	if err := log.Append(writes); err != nil {
		return err
	}
	return s.sync(log)
}

// install replaces the log with a snapshot that is either ahead of it or within its uncommitted
// entries. Sometimes entries follow in the same write.
func (s *logWriter) install(t *testing.T, log partitions.Log) error {
	index := s.state.Commit
	if engine.Chance(s.random, 50) {
		index = s.last()
	}
	return s.installSnapshot(t, log, index+1+id.Index(s.random.IntN(20)))
}

func (s *logWriter) installSnapshot(t *testing.T, log partitions.Log, index id.Index) error {
	before := *s
	c, _ := initialState()
	c.Index, c.NextOffset = index, s.end()+id.Offset(s.random.IntN(30))
	s.state.Term++
	s.state.Vote, s.state.Commit = id.Replica(s.random.IntN(3)), index
	c.Term = s.state.Term
	s.written = slices.Clone(s.written[:min(len(s.written), int(index-1))])
	s.written = append(s.written, make([]partitions.Entry, int(index-1)-len(s.written))...)
	s.origin, s.base, s.dropping, s.checkpoint = &c, index, index, index
	s.durable, s.durableState = index, s.state
	s.write++
	writes := []partitions.Write{{Sequence: s.write, Snapshot: &c, HardState: s.state, Changed: true}}
	if engine.Chance(s.random, 50) {
		writes = append(writes, s.next(t))
	}
	if err := log.Append(writes); err != nil {
		s.before = &before
		return err
	}
	return nil
}

// drop removes some of the front.
func (s *logWriter) drop(log partitions.Log) error {
	below := s.base + id.Index(s.random.IntN(int(s.checkpoint-s.base)+1))
	end, err := log.FrontEnd(s.end(), below)
	if err != nil || end <= s.base {
		return err
	}
	c, _ := initialState()
	c.Index, c.Term = end, s.written[end-2].Term
	c.NextOffset = s.endAt(end)
	s.dropping = end
	if err := log.DropFront(&c); err != nil {
		return err
	}
	s.base = end
	return nil
}

// resume checks the recovered log against what was durable, and continues from there.
func (s *logWriter) resume(t *testing.T, log partitions.Log) {
	t.Helper()
	r := log.Recovered()
	if r.Damage != nil {
		t.Fatalf("nothing was damaged, and the log says: %+v", *r.Damage)
	}
	if s.before != nil && (r.Base == nil || r.Base.Index != s.origin.Index) {
		*s = *s.before
	}
	s.before = nil
	if r.Last < s.durable || r.Last > s.last() {
		t.Fatalf("the log ends at %d; durable were %d, written %d", r.Last, s.durable, s.last())
	}
	if r.HardState.Term < s.durableState.Term || r.HardState.Term == s.durableState.Term && r.HardState.Vote != s.durableState.Vote {
		t.Fatalf("hard state %+v; durable was %+v", r.HardState, s.durableState)
	}
	if s.origin == nil {
		if r.Base != nil || r.Newest != nil || r.First != 1 || r.Last != 0 {
			t.Fatalf("the log was empty, and recovers %+v", r)
		}
		s.state, s.durableState = r.HardState, r.HardState
		return
	}
	if r.Newest.Index < s.checkpoint {
		t.Fatalf("the newest checkpoint is at %d; one at %d was durable", r.Newest.Index, s.checkpoint)
	}
	if r.Base == nil || r.First != r.Base.Index+1 || r.Base.Index != s.base && r.Base.Index != s.dropping {
		t.Fatalf("the log begins at %d behind base %+v; the last base durable was %d, the last given %d", r.First, r.Base, s.base, s.dropping)
	}
	s.base, s.dropping = r.Base.Index, r.Base.Index
	s.written = s.written[:r.Last-1]
	if r.Last >= r.First {
		got, err := log.Entries(r.First, r.Last+1, 1<<30)
		must(t, err)
		sameEntries(t, s.written[r.First-2:], got)
	}
	if front := r.Base.NextOffset; front > 0 {
		if _, err := log.ReadBatches(front-1, s.end(), 1); !errors.Is(err, partitions.ErrOffsetOutOfRange) {
			t.Fatalf("reading below offset %d: %v", front, err)
		}
	}
	s.state, s.durable, s.durableState, s.checkpoint = r.HardState, r.Last, r.HardState, r.Newest.Index
}

// sameEntries compares whole payloads first, because go-cmp compares them byte by byte.
func sameEntries(t *testing.T, want, got []partitions.Entry) {
	t.Helper()
	same := func(a, b partitions.Entry) bool {
		return a.Index == b.Index && a.Term == b.Term && a.Type == b.Type && a.AppendTime == b.AppendTime && bytes.Equal(a.Payload, b.Payload)
	}
	if !slices.EqualFunc(want, got, same) {
		t.Fatalf("entries (-want +got):\n%s", cmp.Diff(want, got, cmpopts.EquateEmpty()))
	}
}

func TestTwinKeepsWhatWasSynced(t *testing.T) {
	var faults fault.Faults
	events, replays, reopened := map[Event]int{}, 0, 0
	for seed := range 5 * seeds() { // each is short, and a drop is rarely interrupted
		random := engine.NewStreams(seed).Named("test")
		w := newRig(1 << engine.Between(random, 11, 15))
		c, state := initialState()
		d := w.boot(t, random, 0, 0)
		s := newLogWriter(random)
		if engine.Chance(random, 50) {
			s = &logWriter{random: random}
			must(t, d.Create(twinPartition, twinReplica, nil, s.state))
		} else {
			must(t, d.Create(twinPartition, twinReplica, &c, state))
		}
		for range 20 {
			d = w.boot(t, random, 0, 0)
			if engine.Chance(random, 30) {
				d = w.boot(t, random, 300, 100)
			}
			for range 3 {
				log, err := d.Open(twinPartition, twinReplica)
				if err != nil {
					continue // it crashed or failed, so open it again
				}
				s.resume(t, log)
				for range random.IntN(40) {
					if err := s.step(t, log); err != nil {
						if !errors.Is(err, errPower) && !errors.Is(err, ErrInjected) {
							t.Fatalf("seed %d: %v", seed, err)
						}
						break
					}
				}
				if engine.Chance(random, 50) {
					_ = log.Close()
				}
			}
			w.volume.PowerLoss(random, w.Plan, "broker-a")
		}
		if w.broken != nil {
			t.Fatalf("seed %d: %v", seed, w.broken)
		}
		faults.Add(w.Plan.Faults)
		for e, n := range w.events {
			events[e] += n
		}
		replays, reopened = replays+w.replays, reopened+w.reopened
	}
	t.Logf("faults: %v", faults)
	t.Logf("events: %v", events)
	if testenv.Reduced() {
		return // too few seeds to require the rare cases
	}
	for _, e := range []Event{EventTearCut, EventCheckpoint, EventRoll, EventFrontDropped, EventDropFinished, EventInstalled, EventInstallFinished} {
		if events[e] == 0 {
			t.Errorf("event %v never happened", e)
		}
	}
	if replays == 0 || reopened == 0 {
		t.Errorf("%d logs had entries to replay, and %d were reopened after an error", replays, reopened)
	}
	for kind := fault.CrashInDisk; kind <= fault.SyncError; kind++ {
		if faults[kind] == 0 {
			t.Errorf("%v never happened", kind)
		}
	}
}

// A segment keeps its name if its first entries are replaced in the same group of writes that
// started it.
func TestTwinCutBehindAFreshSegment(t *testing.T) {
	for seed := range uint64(20) {
		random := engine.NewStreams(seed).Named("test")
		w := newRig(2048)
		c, state := initialState()
		d := w.boot(t, random, 0, 0)
		must(t, d.Create(twinPartition, twinReplica, &c, state))
		log, err := d.Open(twinPartition, twinReplica)
		must(t, err)
		twin := log.(*Twin)
		entry := func(index id.Index, term id.Term) partitions.Write {
			return partitions.Write{Sequence: uint64(index), Entries: []partitions.Entry{{
				Index: index, Term: term, Type: partitions.EntryLogStart, AppendTime: 5, Payload: make([]byte, 900),
			}}}
		}
		last := id.Index(2)
		for ; len(twin.segments) < 2; last++ {
			must(t, twin.Append([]partitions.Write{entry(last, 2)}))
		}
		must(t, twin.Append([]partitions.Write{entry(last, 2), entry(last, 3)}))
		must(t, twin.Sync())
		w.volume.PowerLoss(random, w.Plan, "broker-a")
		log, err = w.boot(t, random, 0, 0).Open(twinPartition, twinReplica)
		must(t, err)
		if found := log.Recovered(); found.Last != last || found.Damage != nil {
			t.Fatalf("seed %d: the log ends at %d of %d, damage %+v", seed, found.Last, last, found.Damage)
		}
	}
}

func TestOnlyRenamedCheckpointProvesDurability(t *testing.T) {
	v := File{Owner: 1, Name: "00000000000000000007"}
	frame := wal.AppendFrame(nil, v.Owner, partitions.Entry{Index: 7, Term: 2, Type: partitions.EntryBatch}, 6)
	segment := append(binary.AppendUvarint(nil, uint64(len(frame))), frame...)
	checkpoint := wal.AppendCheckpoint(nil, v.Owner, &partitions.Checkpoint{Index: 7, Term: 2})
	for suffix, want := range map[string]id.Index{"": 0, TempSuffix: 7} {
		name := "checkpoint-" + v.Name + suffix
		files := map[string][]byte{v.Name: segment, name: checkpoint}
		if got, _ := Unproven(files, v, 0, len(segment)); got != want {
			t.Errorf("with %s, the first entry that may be lost is %d, want %d", name, got, want)
		}
	}
}

// A write that fails after it has started a segment has synced its first entries. They survive a power
// loss, but not a reopening by the same process.
func TestOnlyAFailedLogDropsSyncedBatches(t *testing.T) {
	dropped := 0
	for seed := range uint64(200) {
		random, w := engine.NewStreams(seed).Named("test"), newRig(2048)
		c, state := initialState()
		d, s := w.boot(t, random, 0, 0), newLogWriter(random)
		must(t, d.Create(twinPartition, twinReplica, &c, state))
		log, err := d.Open(twinPartition, twinReplica)
		must(t, err)
		d.device.fail = func() int { return 300 }
		for i := 0; i < 20 && err == nil; i++ {
			if err = log.Append([]partitions.Write{s.next(t)}); err == nil {
				err = log.Sync()
			}
		}
		d.device.fail = func() int { return 0 }
		if d.logFailed(twinPartition) != (err != nil) {
			t.Fatalf("seed %d: logFailed is %t after the error %v", seed, d.logFailed(twinPartition), err)
		}
		synced := func() (n int) {
			for _, e := range s.written {
				if h, bad := batch.ParseHeader(e.Payload); bad == nil && d.missing(twinPartition, h.BaseOffset, e.Payload) == "" {
					n++
				}
			}
			return n
		}
		before, failed := synced(), err != nil
		_ = log.Close() // it may repeat the error
		_, err = d.Open(twinPartition, twinReplica)
		must(t, err)
		if synced() < before {
			dropped++
		}
		if synced() < before && !failed || d.logFailed(twinPartition) {
			t.Fatalf("seed %d: reopening kept %d of %d synced batches, or left the log failed", seed, synced(), before)
		}
	}
	if dropped == 0 {
		t.Error("no synced batch was dropped")
	}
}
