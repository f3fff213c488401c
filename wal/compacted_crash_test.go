package wal

import (
	"errors"
	"fmt"
	"hash/fnv"
	"maps"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"

	"troupe/partitions"
	"troupe/partitions/compaction"
	"troupe/partitions/id"
	"troupe/wal/internal/offline"
)

// compactionJobs each leave a log with a job that is due, and return its log start.
var compactionJobs = map[string]func(k *keyedLog) id.Offset{
	"first pass": func(k *keyedLog) id.Offset {
		k.produce(16)
		k.choosePoint()
		return 0
	},
	"later pass": func(k *keyedLog) id.Offset {
		k.produce(16)
		k.compact()
		k.produce(10)
		k.choosePoint()
		k.produce(1)
		return 0
	},
	"drop": func(k *keyedLog) id.Offset {
		k.produce(30)
		k.compact()
		start := k.manifest().Segments[2].First + 1
		k.deleteBelow(start)
		return start
	},
}

// crashChecker opens each distinct directory state that a crash during a job can leave.
type crashChecker struct {
	*keyedLog
	start    id.Offset
	old, new *compaction.Manifest
	seen     map[uint64]bool
}

func (c *crashChecker) checkCrashes(what string, image diskImage, samples int) {
	c.t.Helper()
	for _, files := range image.crashes(rand.New(rand.NewPCG(uint64(len(c.seen)), 1)), samples) {
		h := fnv.New64()
		for _, name := range slices.Sorted(maps.Keys(files)) {
			fmt.Fprintf(h, "%s %d %s", name, len(files[name]), files[name])
		}
		if !c.seen[h.Sum64()] {
			c.seen[h.Sum64()] = true
			c.put(files)
			o, i := c.inspect()
			must(c.t, o.Close())
			if i.Health() > offline.HealthTorn {
				c.t.Fatalf("%s: %+v", what, i.Findings)
			}
			c.checkReopened(what, c.reopen())
		}
	}
}

// checkReopened requires the old manifest or the new one with all records, and then finishes the job.
func (c *crashChecker) checkReopened(what string, damage *partitions.Damage) {
	c.t.Helper()
	if m := c.manifest(); damage != nil || len(c.strays()) > 0 || !sameManifest(m, c.old) && !sameManifest(m, c.new) {
		c.t.Fatalf("%s: damage %+v, stray files %v, manifest %+v", what, damage, c.strays(), m)
	}
	c.check(what, c.start)
	c.lead()
	must(c.t, c.finish())
	if !sameManifest(c.manifest(), c.new) {
		c.t.Fatalf("%s: the repeated job ends with %+v, want %+v", what, c.manifest(), c.new)
	}
	c.check(what+", job repeated", c.start)
}

func sameManifest(a, b *compaction.Manifest) bool {
	return slices.Equal(a.AppendTo(nil), b.AppendTo(nil))
}

// TestCompactionInterrupted crashes before each step of a job and of the roll and trim after it.
func TestCompactionInterrupted(t *testing.T) {
	t.Parallel()
	for name, prepare := range compactionJobs {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			disk := &volatileDisk{t: t}
			k := newKeyedLog(t, Options{Steps: disk})
			c := &crashChecker{keyedLog: k, start: prepare(k), seen: map[uint64]bool{}}
			c.old = k.manifest()
			begin := k.log.begin
			disk.track(k.replicaPath())
			must(t, k.finish())
			images := append(disk.images, disk.image())
			disk.directory, c.new = "", k.manifest()
			if sameManifest(c.old, c.new) || len(c.new.Segments) < 2 || name != "drop" && k.log.begin == begin {
				t.Fatalf("the job did too little: manifest %+v, first entry %d", c.new, k.log.begin)
			}
			for n, image := range images {
				c.checkCrashes(fmt.Sprintf("crash before step %d", n+1), image, 6)
			}
			// The result of a job that has returned is durable.
			c.old, c.seen = c.new, map[uint64]bool{}
			c.checkCrashes("crash after the job", images[len(images)-1], 0)
		})
	}
}

// TestCompactionFails fails each step of a job and of the roll and trim after it. Reads go on, and
// the job succeeds later: in the same log, after reopening it, or after a power loss.
func TestCompactionFails(t *testing.T) {
	t.Parallel()
	for name, prepare := range compactionJobs {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			disk := &volatileDisk{t: t}
			k := newKeyedLog(t, Options{Steps: disk})
			c := &crashChecker{keyedLog: k, start: prepare(k), seen: map[uint64]bool{}}
			c.old = k.manifest()
			before := k.files()
			must(t, k.finish())
			c.new = k.manifest()
			for _, fault := range []volatileDisk{{failWith: syscall.ENOSPC}, {failWith: syscall.EIO, failAfter: true}} {
				disk.failWith, disk.failAfter = fault.failWith, fault.failAfter
				for disk.failAt = 1; c.checkFailure(disk, before); {
					disk.failAt++
				}
				if disk.failAt < 6 {
					t.Fatalf("only %d steps", disk.failAt-1)
				}
			}
		})
	}
}

// checkFailure runs the job with one failing step, and reports whether the job has that many steps.
func (c *crashChecker) checkFailure(disk *volatileDisk, before map[string][]byte) bool {
	t := c.t
	c.put(before)
	c.reopen()
	c.lead()
	disk.track(c.replicaPath())
	jobErr := c.runJob()
	err := jobErr
	if err == nil {
		err = c.settle()
	}
	image := disk.image()
	disk.directory = ""
	if len(disk.steps) < disk.failAt {
		must(t, err)
		return false
	}
	failed := disk.steps[disk.failAt-1]
	what := fmt.Sprintf("step %d (%v %s) fails with %q", disk.failAt, failed.Kind, failed.Path, disk.failWith)
	poisoned := errors.Is(c.log.Sync(), partitions.ErrPoisoned)
	switch {
	case err == nil && (failed.Kind == StepSync && disk.failWith != syscall.ENOSPC || failed.Kind == StepSyncDirectory):
		t.Fatalf("%s: the error was lost", what) // on a full disk, the write may be retried using the spare file
	case err != nil && errors.Is(err, partitions.ErrDiskFull) != (disk.failWith == syscall.ENOSPC) && failed.Kind != StepRename:
		t.Fatalf("%s: %v", what, err)
	case failed.Kind == StepSyncDirectory && !poisoned:
		t.Fatalf("%s: the log is not poisoned", what)
	case jobErr != nil && poisoned != errors.Is(jobErr, partitions.ErrPoisoned):
		t.Fatalf("%s: poisoned is %v, but the job returned %v", what, poisoned, jobErr)
	}
	c.check(what, c.start)
	if !poisoned {
		if jobErr != nil {
			must(t, c.finish())
		}
		must(t, c.log.Compacted().Sweep())
		if len(c.strays()) > 0 && failed.Kind != StepRename {
			t.Fatalf("%s: stray files %v", what, c.strays())
		}
		c.check(what+", job retried", c.start)
	}
	_ = c.log.Close() // it may be poisoned
	c.log = c.open()
	c.checkReopened(what+", reopened", c.log.Recovered().Damage)
	c.checkCrashes(what+", then a crash", image, 0)
	return true
}

// TestJobOfClosedLog checks that a job that outlives its log cannot change the files of the log's
// next opening, whose segments and temporary files have the same names.
func TestJobOfClosedLog(t *testing.T) {
	t.Parallel()
	k := newKeyedLog(t, Options{})
	compactionJobs["first pass"](k)

	before := k.files()
	must(t, k.finish())
	m, files := k.manifest(), k.files()

	k.put(before)
	k.reopen()
	old := k.log.Compacted()
	create := func(store partitions.CompactedStore, content []byte) compaction.TempFile {
		f, err := store.Create()
		must(t, err)
		must(t, f.Append(content))
		return f
	}
	first := m.Segments[0]
	pending := create(old, make([]byte, first.Size))
	for _, s := range m.Segments {
		must(t, create(old, files[s.Name()]).Commit(s))
	}
	must(t, k.log.Close())

	k.log = k.open()
	again := create(k.log.Compacted(), files[first.Name()])
	wantErr(t, pending.Commit(first), partitions.ErrClosed)
	pending.Discard()
	must(t, again.Commit(first))
	k.lead()
	must(t, k.finish())
	_, err := old.Create()
	wantErr(t, err, partitions.ErrClosed)
	wantErr(t, old.Install(old.Manifest(), m), partitions.ErrClosed)
	wantErr(t, old.Sweep(), partitions.ErrClosed)
	k.check("after the old job", 0)
}

// TestStalePassIsNotInstalled replaces the manifest before a pass ends, as a copy from a peer would.
func TestStalePassIsNotInstalled(t *testing.T) {
	t.Parallel()
	k := newKeyedLog(t, Options{})
	compactionJobs["later pass"](k)
	job, other := k.replica.Compaction().StartPass(), k.manifest().From(1)
	must(t, k.log.Compacted().Install(k.manifest(), other))
	var err error
	for done := false; !done && err == nil; {
		done, err = job.Step()
	}
	if err == nil || k.manifest() != other {
		t.Fatalf("the pass returned %v, and the manifest is %+v", err, k.manifest())
	}
	must(t, job.Abort())
	if strays := k.strays(); len(strays) > 0 {
		t.Errorf("the pass has left %v", strays)
	}
	k.check("after the stale pass", 1)
}
