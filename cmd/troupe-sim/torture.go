package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"troupe/cmd/dev/released"
	"troupe/partitions/id"
	"troupe/simulation/real"
	"troupe/simulation/timeline"
)

const lastReleaseLevel = 30

// releases has the releases by their feature levels.
var releases = map[int]released.Release{
	1: released.Oldest, 3: released.Level3, 9: released.Level9, 15: released.Level15, 19: released.Level19,
	25: released.Level25, lastReleaseLevel: released.Last,
}

// torture runs real brokers under faults, and prints the report.
func (f *flags) torture(p printer, seeded bool) error {
	return f.processes(p, seeded, time.Duration(f.real*float64(time.Minute)), real.Run)
}

// processes runs one of the tests with real broker processes, and prints the report.
func (f *flags) processes(p printer, seeded bool, length time.Duration, run func(context.Context, real.Config) (*real.Report, error)) error {
	c := real.Config{Seed: f.seed, Length: length, Binary: f.program, Loopback: f.loopback}
	if !seeded {
		c.Seed = uint64(rand.Uint32()) // short enough to be typed
	}
	if c.Binary == "" {
		self, err := os.Executable()
		if err != nil {
			return err
		}
		c.Binary = filepath.Join(filepath.Dir(self), "troupe")
	}
	if _, err := os.Stat(c.Binary); err != nil {
		return fmt.Errorf("--troupe %s: %w; name the broker's binary with --troupe", c.Binary, err)
	}
	c.Recorder = f.recorder(p)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	context.AfterFunc(ctx, stop) // a second signal kills the process, and its brokers with it
	if f.upgrade {
		level := f.fromLevel
		if f.fromLast {
			level = lastReleaseLevel
		}
		c.ReleasedLevel = id.Level(level)
		var err error
		if c.Released, err = releases[level].Program(ctx); errors.Is(err, released.ErrAbsent) && !strict() {
			fmt.Fprintf(p.out, "skipped    upgrade not tested: %v\n", err) // a shallow clone has no releases, which is not a failure
			return nil
		} else if err != nil {
			return err
		}
	}
	r, err := run(ctx, c)
	if err != nil {
		return err
	}
	if p.json {
		p.encode(r)
	} else {
		r.Print(p.out)
	}
	page := timeline.Page{
		Title: fmt.Sprintf("Real processes, seed %d", r.Seed), Replay: r.Replay(),
		Note: "runs in real time, so a replay has other timing",
	}
	if r.Violation != nil {
		page.Failure = r.Violation.Error()
	}
	if err := f.writeTimeline(p, c.Recorder, page); err != nil {
		return err
	}
	if r.Violation != nil {
		return fmt.Errorf("%w\nreplay: %s", r.Violation, r.Replay())
	}
	if strict() && !p.json {
		return checkSkipped(p.out, r.Skipped)
	}
	return nil
}

// maxMinutes limits a run, because its history is held in memory.
const maxMinutes = 24 * 60

// quietTime is the time without changes before, between and after the steps of --growth.
const quietTime = 10 * time.Second
