package idle

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/dev/peers/results"
	"troupe/cmd/dev/released"
	"troupe/cmd/troupe/bench"
)

// A stage is a set of topics that rows share. A run passes through the stages in this order.
type stage int

const (
	empty  stage = iota // only the row's own topic
	few                 // fewPartitions idle partitions
	many                // -partitions more
	scale               // a new cluster with -scale partitions
	paired              // a new cluster of every system at once, after all rounds; see measurePaired
)

// A row is a measurement of `peers idle`.
type row struct {
	name    string
	groups  string // other names that select it, separated by spaces
	stage   stage
	measure func(*run, context.Context) error
}

// rows are in the order in which they run. Those that leave the partitions idle come first.
var rows = []row{
	{"single", "default cpu", empty, (*run).single},
	{"bulk", "default cpu", empty, (*run).bulk},
	{"kill-few", "default kill", few, downtime(kill, quickClient)},
	{"kill-few-defaults", "default kill", few, downtime(kill, defaultClient)},
	{"stop-few", "default stop", few, downtime(stop, quickClient)},
	{"stop-few-defaults", "timeouts", few, downtime(stop, defaultClient)},
	{"cut-few", "default cut", few, downtime(cut, quickClient)},
	{"cut-few-defaults", "timeouts", few, downtime(cut, defaultClient)},
	{"idle", "default cost", many, (*run).idle},
	{"first-write", "default cost", many, (*run).firstWrite},
	{"busy", "default cost", many, (*run).busy},
	{"watched", "default cost", many, (*run).watched},
	{"kill-many", "default kill", many, downtime(kill, quickClient)},
	{"kill-many-defaults", "default kill", many, downtime(kill, defaultClient)},
	{"stop-many", "default stop", many, downtime(stop, quickClient)},
	{"stop-many-defaults", "timeouts", many, downtime(stop, defaultClient)},
	{"cut-many", "default cut", many, downtime(cut, quickClient)},
	{"cut-many-defaults", "timeouts", many, downtime(cut, defaultClient)},
	{"scale", "", scale, (*run).restarts},
	{"single-paired", "default paired", paired, nil},
	{"bulk-paired", "default paired", paired, nil},
}

func (r row) matches(word string) bool {
	return word == r.name || slices.Contains(strings.Fields(r.groups), word)
}

func rowNames() string {
	var groups, names []string
	for _, r := range rows {
		groups, names = append(groups, strings.Fields(r.groups)...), append(names, r.name)
	}
	slices.Sort(groups)
	return strings.Join(append(slices.Compact(groups), names...), ", ")
}

// system is Kafka, or a binary of Troupe.
type system struct{ name, binary string }

func (s system) isKafka() bool { return s.name == results.Kafka }

// plan holds the flags of `peers idle`.
type plan struct {
	systems                       []system
	rows                          []row
	cache, directory              string
	rounds, partitions, scale     int
	duration, warmUp, kafkaWarmUp time.Duration
	idle, window, rest            time.Duration
	profile                       bool
}

func parse(arguments []string) (p plan, err error) {
	flags := flag.NewFlagSet("peers idle", flag.ContinueOnError)
	flags.StringVar(&p.cache, "cache", "bin", "cache directory for Kafka jars")
	flags.StringVar(&p.directory, "out", "", "directory for results and logs (default: a new temporary directory)")
	systems := flags.String("systems", "troupe,release,kafka", "systems to measure: troupe (bin/troupe), release (the "+
		"last one, built from git), kafka, or NAME=PATH of a troupe binary; the first is compared with the others")
	selected := flags.String("rows", "default", "rows to run: "+rowNames())
	flags.IntVar(&p.rounds, "rounds", 3, "number of rounds; each runs every system once")
	flags.IntVar(&p.partitions, "partitions", 4000, "number of idle partitions")
	flags.IntVar(&p.scale, "scale", 30_000, "number of partitions in the row scale")
	flags.DurationVar(&p.duration, "duration", 4*time.Second, "duration of a measurement under load")
	flags.DurationVar(&p.warmUp, "warm-up", 2*time.Second, "duration of Troupe's load before a measurement")
	flags.DurationVar(&p.kafkaWarmUp, "kafka-warm-up", 45*time.Second,
		"duration of Kafka's load before the first measurement of a workload")
	flags.DurationVar(&p.idle, "idle", 45*time.Second, "how long partitions are idle before their cost is measured")
	flags.DurationVar(&p.window, "window", offsetsInterval, "duration of a measurement of idle traffic and CPU")
	flags.DurationVar(&p.rest, "rest", 3*time.Second, "how long partitions are idle before a fault")
	flags.BoolVar(&p.profile, "profile", false, "save Troupe's profiles of the measurements of CPU time")
	if err := flags.Parse(arguments); err != nil {
		return p, err
	}
	switch {
	case flags.NArg() > 0:
		return p, errors.New("`peers idle` takes no positional arguments")
	case p.rounds < 1 || min(p.partitions, p.scale) < brokers:
		return p, fmt.Errorf("-rounds must be positive, and -partitions and -scale at least %d", brokers)
	case min(p.duration, p.window) < time.Second || min(p.warmUp, p.kafkaWarmUp, p.idle, p.rest) < 0:
		return p, errors.New("-duration and -window must be at least 1s, and no duration may be negative")
	}
	return p, errors.Join(p.selectSystems(*systems), p.selectRows(*selected))
}

var systemSyntax = regexp.MustCompile(`^(troupe|release|kafka|[\w-]+=.+)$`)

func (p *plan) selectSystems(list string) error {
	for word := range strings.SplitSeq(list, ",") {
		var s system
		s.name, s.binary, _ = strings.Cut(word, "=")
		if !systemSyntax.MatchString(word) || s.isKafka() && s.binary != "" ||
			slices.ContainsFunc(p.systems, func(other system) bool { return other.name == s.name }) {
			return fmt.Errorf("unknown or repeated system %q; use troupe, release, kafka or NAME=PATH", word)
		}
		if word == results.Troupe {
			s.binary = "bin/troupe"
		}
		p.systems = append(p.systems, s)
	}
	return nil
}

func (p *plan) selectRows(list string) error {
	words := strings.Split(list, ",")
	for _, word := range words {
		if !slices.ContainsFunc(rows, func(r row) bool { return r.matches(word) }) {
			return fmt.Errorf("unknown row %q; choose from %s", word, rowNames())
		}
	}
	if slices.ContainsFunc(rows, func(r row) bool { return r.name == "busy" && slices.ContainsFunc(words, r.matches) }) {
		words = append(words, "single") // the rate that busy is divided by
	}
	for _, r := range rows {
		if slices.ContainsFunc(words, r.matches) {
			p.rows = append(p.rows, r)
		}
	}
	return nil
}

// locateSystems builds or downloads what is missing. It returns a value for -systems that needs
// neither.
func (p *plan) locateSystems(ctx context.Context) (list string, err error) {
	var words []string
	for _, s := range p.systems {
		switch {
		case s.isKafka() && rig.JavaVersion(ctx) < rig.MinTLSJava:
			err = fmt.Errorf("the system kafka needs Java %d or newer first in PATH; with make, set JDK=directory",
				rig.MinTLSJava)
		case s.isKafka():
			_, err = (&rig.Kafka{Cache: p.cache}).Fetch(ctx)
		case s.binary == "":
			s.binary, err = released.Last.Program(ctx)
		default:
			err = rig.CheckBuilt(s.binary)
		}
		if err != nil {
			return "", err
		}
		words = append(words, strings.TrimSuffix(s.name+"="+s.binary, "="))
	}
	return strings.Join(words, ","), nil
}

// Run measures the selected rows in a network namespace of its own. Progress goes to standard error.
// A failed run keeps the figures of its earlier rows, and does not stop the other runs.
func Run(ctx context.Context, arguments []string, out io.Writer) (failures error) {
	p, err := parse(arguments)
	if err != nil {
		return err
	}
	if !inOwnNetwork() {
		systems, err := p.locateSystems(ctx)
		if err != nil {
			return err
		}
		return rerunInOwnNetwork(ctx, slices.Concat(arguments, []string{"-systems", systems}), out)
	}
	if err := prepareNetwork(); err != nil {
		return err
	}
	if p.directory, err = rig.ResultsDirectory(p.directory); err != nil {
		return err
	}
	encryption, err := rig.NewEncryption(p.directory)
	if err != nil {
		return err
	}
	// The client shares the CPUs with the brokers, so it trades memory for fewer collections.
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	report := &report{Environment: bench.Observe(p.directory), Arguments: arguments, began: time.Now()}
	for round, order := range rig.Rounds(p.rounds, p.systems) {
		for _, s := range order {
			if ctx.Err() != nil {
				break
			}
			name := fmt.Sprintf("%s-%d", s.name, round)
			r := &run{plan: &p, system: s, round: round, encryption: encryption, report: report,
				cluster: &rig.Cluster{Directory: filepath.Join(p.directory, name)}}
			if err := r.run(ctx); err != nil {
				r.logf("failed: %v", err)
				failures = errors.Join(failures, fmt.Errorf("%s: %w", name, err))
			}
			failures = errors.Join(failures, rig.WriteJSON(p.directory, "idle.json", report))
		}
	}
	for _, row := range p.rows {
		if row.stage == paired && ctx.Err() == nil {
			err := p.measurePaired(ctx, row.name, run{plan: &p, encryption: encryption, report: report})
			failures = errors.Join(failures, err, rig.WriteJSON(p.directory, "idle.json", report))
		}
	}
	fmt.Fprintln(os.Stderr, "results and logs:", p.directory)
	return errors.Join(failures, ctx.Err(), report.write(out, p.systems))
}
