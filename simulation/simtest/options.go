package simtest

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"os"
	"runtime"
	"strconv"
	"testing"
	"time"
)

// options are the values of the environment variables that the package's documentation lists.
type options struct {
	seed, seeds       uint64
	hasSeed, hasSeeds bool
	scenario          string
	trace             bool
	html              string
	jobs              int
	shrink            int
	stall             time.Duration // 0: no watchdog
	inProcess         bool
	results           string
	// command is the start of the replay command, if `troupe-sim test` runs the test.
	command string
	// userDir is the directory in which the user will run the replay command, if it is known.
	userDir string
	// packageDir holds testdata/sim.
	packageDir string
	// skip, if set, ends a test that needs `troupe-sim test`.
	skip func(...any)
}

// The defaults and limits of the options.
const (
	defaultSeeds  = 20
	shortSeeds    = 5
	defaultShrink = 200
	defaultStall  = 10 * time.Second
	maxJobs       = 1024
)

// startDir is the directory of the package under test. A test may change the working directory.
var startDir, _ = os.Getwd()

// readOptions reads the environment. It returns an error for each invalid value.
func readOptions() (options, error) {
	var e environment
	o := options{
		scenario: e.text("SCENARIO"), trace: e.flag("TRACE"), html: e.text("HTML"), inProcess: e.flag("IN_PROCESS"),
		results: e.text("RESULTS"), command: e.text("COMMAND"), userDir: e.text("DIR"), packageDir: startDir,
		hasSeed: e.text("SEED") != "", hasSeeds: e.text("SEEDS") != "", stall: e.duration("STALL", defaultStall),
		seed:   e.number("SEED", 0, math.MaxUint64, 1),
		seeds:  e.number("SEEDS", 0, math.MaxInt32, defaultSeeds),
		jobs:   int(e.number("JOBS", 1, maxJobs, uint64(runtime.GOMAXPROCS(0)))),
		shrink: int(e.number("SHRINK", 0, math.MaxInt32, defaultShrink)),
	}
	if !o.hasSeeds && testing.Short() {
		o.seeds = shortSeeds
	}
	if o.inProcess {
		o.stall = 0
	}
	if o.inProcess || o.trace {
		o.jobs = 1
	}
	return o, e.err
}

// replaying reports whether the user has chosen a single seed.
func (o options) replaying() bool { return o.hasSeed && !o.hasSeeds }

// environment reads variables, and collects the errors.
type environment struct{ err error }

const variablePrefix = "TROUPE_SIM_"

func (e *environment) text(name string) string { return os.Getenv(variablePrefix + name) }

func (e *environment) reject(name, must string) {
	e.err = errors.Join(e.err,
		fmt.Errorf("invalid value %q for %s%s: must be %s", e.text(name), variablePrefix, name, must))
}

func (e *environment) flag(name string) bool {
	on, err := strconv.ParseBool(cmp.Or(e.text(name), "0"))
	if err != nil {
		e.reject(name, "1 or 0")
	}
	return on
}

func (e *environment) number(name string, low, high, unset uint64) uint64 {
	if e.text(name) == "" {
		return unset
	}
	n, err := strconv.ParseUint(e.text(name), 10, 64)
	if err != nil || n < low || n > high {
		e.reject(name, fmt.Sprintf("a number from %d to %d", low, high))
	}
	return n
}

func (e *environment) duration(name string, unset time.Duration) time.Duration {
	d, err := time.ParseDuration(cmp.Or(e.text(name), unset.String()))
	if err != nil || d < 0 {
		e.reject(name, "a duration such as 30s, or 0 for none")
	}
	return d
}
