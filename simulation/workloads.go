package simulation

import (
	"fmt"
	"maps"
	"slices"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
	"troupe/simulation/internal/engine"
)

// workloads lists the features that only some seeds use. Each phase of a run visits them in this order,
// so a new one goes at the end. Flags, scenario settings, replays and summaries follow from this table.
var workloads = []*Workload{
	compactionEntry,
	transactionEntry,
	queueEntry,
	mirrorEntry,
	schemaEntry,
	tieringEntry,
	undeleteEntry,
	idleEntry,
	streamsEntry,
	keyEntry,
}

// Workloads returns the features that only some seeds use.
func Workloads() []*Workload { return slices.Clone(workloads) }

// Workload is a feature that only some seeds use, with its clients and checks.
type Workload struct {
	name      string // of its flag and its scenario setting
	subject   string // completes "when to use"
	oneIn     int    // one seed in this many chooses it
	stream    string // the random stream of that choice
	realFiles bool   // it needs wal instead of the twin
	// favors, if set, is a workload that half of its seeds have too. Both must have the same oneIn.
	favors *Workload
	// enable adapts the options of a run that has the workload.
	enable func(*World, Config)
	// attach creates its state and adds its hooks. It is called in every run, after all calls of enable.
	attach func(*World, *hooks)
	// fields and count are optional. They fill its own fields of Config, Report and Set. count reports
	// whether a run had the workload.
	fields func(*Config, *Report) (config, report *string)
	count  func(*Set, *Options) (runs *int, had bool)
}

// Name returns the name of its flag.
func (x *Workload) Name() string { return x.name }

// Usage returns the help text of its flag.
func (x *Workload) Usage() string {
	usage := fmt.Sprintf("when to use %s: auto (1 seed in %d), always or never", x.subject, x.oneIn)
	if x.realFiles {
		usage += "; " + x.subject + " imply --disk real"
	}
	return usage
}

// SetMode says whether a run has the workload: "auto", "always" or "never".
func (x *Workload) SetMode(c *Config, text string) error {
	mode, err := parseMode[string](text)
	if x.fields != nil {
		field, _ := x.fields(c, &Report{})
		*field = mode
		return err
	}
	modes := map[string]string{} // copies of c share the old map
	maps.Copy(modes, c.Modes)
	c.Modes, modes[x.name] = modes, mode
	return err
}

func parseMode[M ~string](text string) (M, error) {
	switch text {
	case "auto":
		return "", nil
	case "always", "never":
		return M(text), nil
	}
	return "", fmt.Errorf("invalid value %q: must be auto, always or never", text)
}

// mode returns "always" or "never", or "" if the seed chooses.
func (x *Workload) mode(c Config) string {
	if x.fields == nil {
		return c.Modes[x.name]
	}
	field, _ := x.fields(&c, &Report{})
	return *field
}

// selected reports whether a run has the workload.
func (x *Workload) selected(c Config) bool {
	if mode := x.mode(c); mode != "" || c.calm {
		return mode == "always"
	}
	percent := 100 / x.oneIn
	if x.favors != nil {
		if percent = 50; !x.favors.selected(c) {
			percent = 50 / (x.oneIn - 1)
		}
	}
	return engine.Chance(engine.NewStreams(c.Seed).Named(x.stream), percent)
}

// realFiles reports whether the run uses wal instead of its twin.
func (c Config) realFiles() bool {
	return c.RealDisk || slices.ContainsFunc(workloads, func(x *Workload) bool { return x.realFiles && x.selected(c) })
}

// hooks has the workloads' parts in a run.
type hooks struct {
	// The phases, in their order. Those that return false have found a violation, except ready.
	prepare     hook[func()]      // before the shared topics are created
	setUp       hook[func()]      // creates a workload's own topics
	ready       hook[func() bool] // whether the load can start
	startShared hook[func()]      // starts clients of the shared topics
	start       hook[func()]      // starts the other clients
	upgraded    hook[func() bool] // after the faults and the last upgrade
	drain       hook[func() bool] // ends its writes
	finish      hook[func() bool] // checks the final state

	describe hook[func() string] // what a phase that timed out may wait for
	owners   hook[topicOwner]

	// The events of every replica.
	created   hook[func(id.Partition, *partitions.Checkpoint)]
	opened    hook[func(*recordedLog)]
	appending hook[func(*recordedLog, []partitions.Write)]
	installed hook[func(*recordedLog, *partitions.Checkpoint)] // a snapshot replaces the log
	turned    hook[func(*recordedLog, replica.RaftStatus)]     // its actor has had a turn
}

// topicOwner keeps a workload's topics from the other clients.
type topicOwner struct {
	owns   func(name string) bool
	topics *[]*Topic
}

type hook[F any] []F

func (h *hook[F]) add(f F) { *h = append(*h, f) }

func runAll(h hook[func()]) {
	for _, f := range h {
		f()
	}
}

// allTrue stops at the first function that returns false.
func allTrue(h hook[func() bool]) bool {
	for _, f := range h {
		if !f() {
			return false
		}
	}
	return true
}
