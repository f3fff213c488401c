package volume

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
	"troupe/cmd/dev/peers/workload"
	"troupe/cmd/dev/released"
	"troupe/cmd/troupe/bench"
)

// The groups of rows, each with a table of its own. Only loadRows also run on the local disk.
const (
	loadRows, backgroundRows, startRows             = "load", "background", "start"
	retentionRows, expiryRows, restartRows, cutRows = "retention", "expiry", "restart", "cuts"
)

const (
	localDisk = "local"
	// unlimitedSystem is Troupe on a volume that keeps only its latency. It shows what the CPUs allow.
	unlimitedSystem = "unlimited"
	// maxLoadTime is how long the volume has space for writes at its full bandwidth.
	maxLoadTime = 55 * time.Second
)

// volumeRow is a measurement of `peers volume`.
type volumeRow struct {
	name, group string
	partitions  int
	rate        float64 // bytes per second; 0 means as fast as possible
	measure     func(*volumeRun, context.Context) error
}

var volumeRows = []volumeRow{
	{"max-6", loadRows, 6, 0, (*volumeRun).load},
	{"max-48", loadRows, 48, 0, (*volumeRun).load},
	{"max-500", loadRows, 500, 0, (*volumeRun).load},
	{"rate-20", loadRows, 48, 20e6, (*volumeRun).load},
	{"rate-40", loadRows, 48, 40e6, (*volumeRun).load},
	{"rate-75", loadRows, 48, 75e6, (*volumeRun).load},
	{"rebuild-source", backgroundRows, 48, 20e6, (*volumeRun).rebuildFromVolume},
	{"rebuild-target", backgroundRows, 48, 20e6, (*volumeRun).rebuildOnVolume},
	{"compaction", backgroundRows, 48, 20e6, (*volumeRun).compaction},
	{"upload", backgroundRows, 48, 20e6, (*volumeRun).upload},
	{"trim", backgroundRows, 48, 20e6, (*volumeRun).trim},
	{"old-read", backgroundRows, 48, 20e6, (*volumeRun).oldRead},
	{"cold-start", startRows, 2000, 20e6, (*volumeRun).coldStart},
	{"retention-6", retentionRows, 6, 0, (*volumeRun).retention},
	{"retention-48", retentionRows, 48, 0, (*volumeRun).retention},
	{"expiry-750", expiryRows, 750, 750 * workload.StreamRecordBytes, (*volumeRun).expiry},
	{"expiry-3000", expiryRows, 3000, 3000 * workload.StreamRecordBytes, (*volumeRun).expiry},
	{"restart", restartRows, 48, 0, (*volumeRun).restart},
	{"retention-cuts", cutRows, 0, 0, (*volumeRun).retentionCuts},
}

// volumeSystem is Kafka, or a binary of Troupe.
type volumeSystem struct{ name, binary string }

func (s volumeSystem) isKafka() bool { return s.name == results.Kafka }

// volumePlan holds the flags of `peers volume`.
type volumePlan struct {
	program, fileSystem, cache, directory string
	systems                               []volumeSystem
	rows                                  []volumeRow
	rounds, cuts                          int
	duration, warmUp, kafkaWarmUp, settle time.Duration
	backlogMB, window                     int64
	profile                               time.Duration
}

func parseVolume(arguments []string) (p volumePlan, err error) {
	flags := flag.NewFlagSet("peers volume", flag.ContinueOnError)
	flags.StringVar(&p.program, "volume", "bin/volume", "path to the volume binary")
	flags.StringVar(&p.fileSystem, "fs", "xfs", "xfs or ext4 on the emulated volume, or local for the disk of -out")
	flags.StringVar(&p.cache, "cache", "bin", "cache directory for Kafka jars")
	flags.StringVar(&p.directory, "out", "", "directory for results and logs (default: a new temporary directory)")
	systems := flags.String("systems", "troupe,release,kafka", "systems to measure: troupe (bin/troupe), release (the "+
		"last one, built from git), kafka, unlimited (bin/troupe, without limits on bandwidth and IOPS), or NAME=PATH "+
		"of a troupe binary; the first is compared with the others")
	rows := flags.String("rows", loadRows, "rows to run: "+volumeRowNames())
	flags.IntVar(&p.rounds, "rounds", 5, "number of rounds; each runs every system once")
	flags.DurationVar(&p.duration, "duration", 30*time.Second, "duration of a measurement")
	flags.DurationVar(&p.warmUp, "warm-up", 3*time.Second, "duration of Troupe's load before a measurement")
	flags.DurationVar(&p.kafkaWarmUp, "kafka-warm-up", 20*time.Second, "duration of Kafka's load before a measurement")
	flags.DurationVar(&p.settle, "settle", 15*time.Second, "how long retention deletes before a measurement")
	flags.IntVar(&p.cuts, "cuts", 10, "number of power cuts in a run of retention-cuts")
	flags.Int64Var(&p.window, "window", workload.StreamWindow, "max records between the producers and the consumer")
	flags.Int64Var(&p.backlogMB, "backlog", 1000,
		"MB of old records for the background work; restart stores 0.2 and 2 times as much")
	flags.DurationVar(&p.profile, "profile", 0,
		"save Troupe's CPU and allocation profiles of this duration, from the start of each measurement")
	if err := flags.Parse(arguments); err != nil {
		return p, err
	}
	switch {
	case flags.NArg() > 0:
		return p, errors.New("`peers volume` takes no positional arguments")
	case p.rounds < 1 || p.duration <= 0 || min(p.warmUp, p.kafkaWarmUp, p.profile) < 0 || p.profile%time.Second != 0:
		return p, errors.New("-rounds and -duration must be positive, no duration may be negative, " +
			"and -profile must be whole seconds")
	case p.settle < 0 || p.settle > maxLoadTime || p.cuts < 1 || p.cuts > 10_000:
		return p, fmt.Errorf("-settle must be 0s to %v, and -cuts 1 to 10000", maxLoadTime)
	case p.window < 1 || p.window > 100_000:
		return p, errors.New("-window must be 1 to 100000")
	case p.backlogMB < 300 || p.backlogMB > 3000:
		return p, errors.New("-backlog must be 300 to 3000")
	case !slices.Contains([]string{"xfs", "ext4", localDisk}, p.fileSystem):
		return p, fmt.Errorf("invalid value %q for -fs: must be xfs, ext4 or local", p.fileSystem)
	}
	if err := p.selectSystems(*systems); err != nil {
		return p, err
	}
	return p, p.selectRows(*rows)
}

func (p *volumePlan) warmUpOf(s volumeSystem) time.Duration {
	if s.isKafka() {
		return p.kafkaWarmUp
	}
	return p.warmUp
}

var systemSyntax = regexp.MustCompile(`^(troupe|release|kafka|unlimited|[\w-]+=.+)$`)

func (p *volumePlan) selectSystems(list string) error {
	for word := range strings.SplitSeq(list, ",") {
		var s volumeSystem
		s.name, s.binary, _ = strings.Cut(word, "=")
		if !systemSyntax.MatchString(word) || s.isKafka() && s.binary != "" ||
			slices.ContainsFunc(p.systems, func(other volumeSystem) bool { return other.name == s.name }) {
			return fmt.Errorf("unknown or repeated system %q; use troupe, release, kafka, unlimited or NAME=PATH", word)
		}
		if p.duration+p.warmUpOf(s) > maxLoadTime {
			return fmt.Errorf("-duration and the warm-up of %s exceed %v, which could fill the volume", s.name, maxLoadTime)
		}
		if s.name == unlimitedSystem && p.fileSystem == localDisk {
			return errors.New("the system unlimited needs the emulated volume")
		}
		if word == results.Troupe || word == unlimitedSystem {
			s.binary = "bin/troupe"
		}
		p.systems = append(p.systems, s)
	}
	return nil
}

func (p *volumePlan) selectRows(list string) error {
	words := strings.Split(list, ",")
	for _, word := range words {
		if !slices.ContainsFunc(volumeRows, func(row volumeRow) bool { return row.matches(word) }) {
			return fmt.Errorf("unknown row %q; choose from %s", word, volumeRowNames())
		}
	}
	for _, row := range volumeRows {
		if !slices.ContainsFunc(words, row.matches) {
			continue
		}
		if row.group != loadRows && p.fileSystem == localDisk || len(p.entrants(row)) == 0 {
			return fmt.Errorf("the row %s needs Troupe and the emulated volume", row.name)
		}
		p.rows = append(p.rows, row)
	}
	return nil
}

func (r volumeRow) matches(word string) bool {
	return word == "all" || word == r.name || word == r.group
}

func (r volumeRow) cutsPower() bool { return r.group == startRows || r.group == cutRows }

func volumeRowNames() string {
	names := []string{"all", loadRows, backgroundRows, retentionRows, expiryRows}
	for _, row := range volumeRows {
		names = append(names, row.name)
	}
	return strings.Join(names, ", ")
}

func (p *volumePlan) entrants(row volumeRow) []volumeSystem {
	return slices.DeleteFunc(slices.Clone(p.systems), func(s volumeSystem) bool {
		return s.isKafka() && (row.group == backgroundRows || row.cutsPower())
	})
}

// locateSystems makes the paths of the binaries absolute. It builds or downloads what is missing.
func (p *volumePlan) locateSystems(ctx context.Context) (err error) {
	for i := 0; i < len(p.systems) && err == nil; i++ {
		switch s := &p.systems[i]; {
		case s.isKafka():
			_, err = (&rig.Kafka{Cache: p.cache}).Fetch(ctx)
		case s.binary == "":
			s.binary, err = released.Last.Program(ctx)
		default:
			if err = rig.CheckBuilt(s.binary); err == nil {
				s.binary, err = filepath.Abs(s.binary)
			}
		}
	}
	return err
}

// Run measures brokers on an emulated cloud volume. Progress goes to standard error. A failed run
// has no results, and does not stop the others.
func Run(ctx context.Context, arguments []string, out io.Writer) (failures error) {
	p, err := parseVolume(arguments)
	if err != nil {
		return err
	}
	if err := p.locateSystems(ctx); err != nil {
		return err
	}
	if p.directory, err = rig.ResultsDirectory(p.directory); err != nil {
		return err
	}
	// The client shares the CPUs with the broker, so it trades memory for fewer collections. A much
	// larger heap would still be growing into untouched pages during the first measurement.
	defer debug.SetGCPercent(debug.SetGCPercent(400))
	report := volumeReport{Environment: bench.Observe(p.directory), FileSystem: p.fileSystem, Arguments: arguments}
	if slices.ContainsFunc(p.systems, volumeSystem.isKafka) {
		report.Java = rig.JavaVersion(ctx)
	}
	began := time.Now()
	for _, row := range p.rows {
		for round, order := range rig.Rounds(p.rounds, p.entrants(row)) {
			for _, s := range order {
				if ctx.Err() != nil {
					break
				}
				name := fmt.Sprintf("%s-%s-%d", row.name, s.name, round)
				r := &volumeRun{plan: &p, row: row, system: s, cluster: &rig.Cluster{Directory: filepath.Join(p.directory, name)}}
				if err := r.run(ctx); err != nil {
					fmt.Fprintf(os.Stderr, "%4.0fs %s failed: %v\n", time.Since(began).Seconds(), name, err)
					failures = errors.Join(failures, fmt.Errorf("%s: %w", name, err))
					continue
				}
				fmt.Fprintf(os.Stderr, "%4.0fs %s: %v\n", time.Since(began).Seconds(), name, r.figures)
				report.Runs = append(report.Runs, volumeResult{row.name, s.name, round, r.figures})
				failures = errors.Join(failures, rig.WriteJSON(p.directory, "volume.json", report))
			}
		}
	}
	fmt.Fprintln(os.Stderr, "results and logs:", p.directory)
	return errors.Join(failures, ctx.Err(), report.write(out, p.systems))
}
