package disk

import (
	"errors"
	"math/rand/v2"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/testenv"
)

// stop specifies a storage step at which the broker crashes or, unless dies is set, which fails.
type stop struct {
	left int // steps until it happens; 0: never
	dies bool
}

func (s *stop) happened() bool { return s.left <= 0 }

// bootStopping opens a new instance of the disk that is interrupted as at specifies. at may be
// changed later.
func (w *rig) bootStopping(t *testing.T, random *rand.Rand, at *stop) *Disk {
	t.Helper()
	strike := func(dies bool) func() int {
		return func() int {
			if at.dies != dies {
				return 0
			}
			at.left--
			if at.left == 0 {
				return 10_000
			}
			return 0
		}
	}
	d, err := openDisk(w.Instance, &Device{
		volume: w.volume, random: random, freeBytes: func() int64 { return Capacity }, plan: w.Plan, trace: w.Trace,
		crash: strike(true), fail: strike(false),
	}, nil)
	must(t, err)
	return d
}

// TestTwinInstallStopped interrupts the installation of a snapshot at every storage step, by a
// kill, a power loss or an error, and then interrupts its recovery in the same way. The log must
// open in the old or the new state, with its durable term and vote.
func TestTwinInstallStopped(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	w := newRig(2048)
	for _, kind := range []string{"ahead", "within", "empty"} {
		for mode := range 10 {
			step := 1
			for installStopped(t, w, kind, mode, step) {
				step++
			}
			if step < 15 {
				t.Fatalf("%s: only %d steps", kind, step)
			}
		}
	}
}

// installStopped interrupts one installation at a step, and its recovery at each of its steps. It
// returns false if there is no such step. mode is a set of bits. With 1 the first step fails
// instead of crashing the broker, with 2 the power fails between the two, and with 4 the second
// step fails. Modes 8 and 9 use one instance: the first step fails, and the second crashes the
// broker or fails too.
func installStopped(t *testing.T, w *rig, kind string, mode, step int) bool {
	for second := 1; ; second++ {
		random := engine.NewStreams(uint64(step*100 + second)).Named(kind)
		w.volume = NewVolume()
		s := prepared(t, w, random, kind)
		var at stop
		d := w.bootStopping(t, random, &at)
		log, err := d.Open(twinPartition, twinReplica)
		must(t, err)
		s.resume(t, log)
		at = stop{left: step, dies: mode < 8 && mode&1 == 0}
		err = s.installAt(t, log, kind)
		if !at.happened() {
			must(t, err)
			return false
		}
		if !errors.Is(err, errPower) && !errors.Is(err, ErrInjected) {
			t.Fatalf("%s, mode %d, step %d: %v", kind, mode, step, err)
		}
		if mode&2 != 0 {
			w.volume.PowerLoss(random, w.Plan, "broker-a")
		}
		at = stop{}
		if mode < 8 {
			d = w.bootStopping(t, random, &at)
		} else {
			_ = log.Close()
		}
		at = stop{left: second, dies: mode&4 == 0 && mode != 9}
		log, err = d.Open(twinPartition, twinReplica)
		if err == nil {
			s.resume(t, log)
			return true // recovery has fewer steps, so all have been tried
		}
		if !at.happened() {
			t.Fatalf("%s, mode %d, step %d, then %d: %v", kind, mode, step, second, w.broken)
		}
		w.volume.PowerLoss(random, w.Plan, "broker-a")
		log, err = w.boot(t, random, 0, 0).Open(twinPartition, twinReplica)
		if err != nil {
			t.Fatalf("%s, mode %d, step %d, then %d: %v", kind, mode, step, second, err)
		}
		s.resume(t, log)
		must(t, s.append(log, partitions.Write{HardState: s.state, Changed: true}))
		must(t, s.step(t, log))
		must(t, log.Close())
		if w.broken != nil {
			t.Fatal(w.broken)
		}
	}
}

// prepared creates the log that a snapshot will replace.
func prepared(t *testing.T, w *rig, random *rand.Rand, kind string) *logWriter {
	t.Helper()
	d := w.boot(t, random, 0, 0)
	s := newLogWriter(random)
	if kind == "empty" {
		s = &logWriter{random: random}
	}
	must(t, d.Create(twinPartition, twinReplica, s.origin, s.state))
	log, err := d.Open(twinPartition, twinReplica)
	must(t, err)
	for len(s.written) < 12 && kind != "empty" {
		w := s.next(t)
		s.state.Commit = 1
		w.HardState = s.state
		must(t, s.append(log, w))
	}
	s.state.Term, s.state.Vote = s.state.Term+1, 2
	must(t, s.append(log, partitions.Write{HardState: s.state, Changed: true}))
	must(t, log.Close())
	return s
}

// installAt installs a snapshot at the position that kind names.
func (s *logWriter) installAt(t *testing.T, log partitions.Log, kind string) error {
	index := s.last() + 30
	if kind == "within" {
		index = 2 + id.Index(s.random.IntN(10))
	}
	return s.installSnapshot(t, log, index)
}
