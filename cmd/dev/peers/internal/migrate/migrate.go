package migrate

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/dev/peers/workload"
	"troupe/cmd/internal/launch"
	"troupe/cmd/troupe/bench"
)

// migration is the setup of `peers migrate`: a Kafka broker as the source, and a new Troupe broker as
// the target of each measurement.
type migration struct {
	troupe, cache, directory string
	limit                    time.Duration // of each measurement
	source                   *rig.Cluster
}

// copied is one tool's result of copying a topic.
type copied struct {
	Tool string `json:"tool"`
	// Seconds is the time from the start of the process until the target has all records, and
	// StartupSeconds the part of it before the first record.
	Seconds          float64       `json:"seconds"`
	StartupSeconds   float64       `json:"startup_seconds"`
	CPUSeconds       float64       `json:"cpu_seconds"`
	TargetCPUSeconds float64       `json:"target_cpu_seconds"`
	PeakRSS          int64         `json:"peak_rss_bytes"`
	Machine          bench.Machine `json:"machine"`
}

// followed is the result of following a source under load.
type followed struct {
	workload.Lag
	// InitialSeconds is the time from the start of the process until every group is in the target.
	InitialSeconds float64       `json:"initial_seconds"`
	CPUSeconds     float64       `json:"cpu_seconds"` // under load
	PeakRSS        int64         `json:"peak_rss_bytes"`
	Machine        bench.Machine `json:"machine"`
}

// Run compares `troupe migrate run` with MirrorMaker 2, and measures its lag behind a busy source.
func Run(ctx context.Context, arguments []string, out io.Writer) (err error) {
	m, load := new(migration), new(workload.Following)
	flags := flag.NewFlagSet("peers migrate", flag.ContinueOnError)
	flags.StringVar(&m.troupe, "troupe", "bin/troupe", "path to the troupe binary")
	flags.StringVar(&m.cache, "cache", "bin", "cache directory for Kafka jars")
	results := flags.String("out", "", "directory for data, raw results and logs (default: a new temporary directory)")
	megabytes := flags.Int64("mb", 10_000, "size of the topic to copy, in MB; 0 skips the copy")
	seconds := flags.Int("seconds", 30, "how long to follow a source under load; 0 skips that")
	flags.IntVar(&load.Topics, "topics", 100, "number of topics to follow, with 10 partitions each")
	flags.IntVar(&load.Groups, "groups", 4000, "number of consumer groups to follow")
	flags.DurationVar(&m.limit, "limit", 20*time.Minute, "max time for each measurement")
	if err := flags.Parse(arguments); err != nil {
		return err
	}
	if *megabytes < 0 || *seconds < 0 || load.Topics < 1 || load.Groups < 1 {
		return errors.New("-mb and -seconds must not be negative, and -topics and -groups must be positive")
	}
	if m.directory, err = rig.ResultsDirectory(*results); err != nil {
		return err
	}
	environment, err := rig.DescribeMachine(m.directory, out)
	if err != nil {
		return err
	}
	raw := map[string]any{"environment": environment}
	m.source = &rig.Cluster{Directory: filepath.Join(m.directory, "source")}
	defer func() { err = errors.Join(err, m.source.Close(), rig.WriteJSON(m.directory, "migrate.json", raw)) }()
	if err := m.source.StartKafka(ctx, m.cache, 1, ""); err != nil {
		return err
	}
	if *megabytes > 0 {
		if raw["copy"], err = m.compareCopies(ctx, *megabytes*1e6/workload.BulkValueBytes, out); err != nil {
			return err
		}
	}
	if *seconds > 0 {
		raw["follow"], err = m.follow(ctx, load, *seconds, out)
	}
	return err
}

// withTarget calls do with a new Troupe broker, and then deletes its data.
func (m *migration) withTarget(ctx context.Context, name string, do func(context.Context, *rig.Cluster) error) (err error) {
	target := &rig.Cluster{Directory: filepath.Join(m.directory, name)}
	defer func() { err = errors.Join(err, target.Close()) }()
	if err := target.StartTroupe(ctx, m.troupe, 1, false); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, m.limit)
	defer cancel()
	return do(ctx, target)
}

// withTool calls do while a copying tool runs. The context of do ends if the tool exits. The tool is
// passed as a cluster of one process, for its CPU time and memory.
func withTool(ctx context.Context, command *exec.Cmd, target *rig.Cluster, do func(context.Context, *rig.Cluster) error) error {
	log := filepath.Join(target.Directory, "tool.log")
	p, err := launch.Start(command, log)
	if err != nil {
		return err
	}
	defer p.Kill()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		<-p.Exited()
		cancel()
	}()
	if err := do(ctx, &rig.Cluster{Brokers: []*rig.Server{{Process: p}}}); err != nil {
		return fmt.Errorf("%w; see %s", err, log)
	}
	return nil
}

// migrateRun returns the command that copies and follows the source.
func (m *migration) migrateRun(target *rig.Cluster, flags ...string) *exec.Cmd {
	arguments := []string{"migrate", "run", "--from", m.source.Seeds[0], "--broker", target.Layout[0].Native}
	return exec.Command(m.troupe, append(arguments, flags...)...)
}

// compareCopies fills a topic in the source, and lets each tool copy it.
func (m *migration) compareCopies(ctx context.Context, records int64, out io.Writer) (rows []copied, err error) {
	jars, err := fetchMirrorMaker(ctx, m.cache)
	if err != nil {
		return nil, err
	}
	topic := workload.Topic{Name: "bulk", Partitions: 6, Replicas: 1}
	if err := topic.Create(ctx, m.source.Seeds); err != nil {
		return nil, err
	}
	if err := topic.Load(ctx, m.source.Seeds, records); err != nil {
		return nil, err
	}
	fmt.Fprintf(out, "copying %d records of %d bytes in %d partitions\n", records, workload.BulkValueBytes, topic.Partitions)
	// MirrorMaker goes first, while the page cache has most of the source.
	for i, tool := range []string{"MirrorMaker 2", "troupe migrate"} {
		row := copied{Tool: tool}
		err := m.withTarget(ctx, fmt.Sprint("copy-", i+1), func(ctx context.Context, target *rig.Cluster) (err error) {
			command := m.migrateRun(target, "--topic", topic.Name)
			if i == 0 {
				if command, err = mirrorMaker(jars, m.source, target, topic.Name); err != nil {
					return err
				}
			}
			return row.measure(ctx, command, target, topic, records)
		})
		if err != nil {
			return rows, fmt.Errorf("%s: %w", tool, err)
		}
		rows = append(rows, row)
		fmt.Fprintf(out, "%s: %.1f s, of which %.1f s before the first record; then %.0f MB/s; %.1f s of CPU, "+
			"and %.1f s in the target; peak memory %d MiB (%v)\n", tool, row.Seconds, row.StartupSeconds,
			float64(records*workload.BulkValueBytes)/1e6/(row.Seconds-row.StartupSeconds), row.CPUSeconds,
			row.TargetCPUSeconds, row.PeakRSS>>20, row.Machine)
	}
	return rows, topic.Delete(ctx, m.source.Seeds)
}

func (c *copied) measure(ctx context.Context, command *exec.Cmd, target *rig.Cluster, topic workload.Topic, records int64) error {
	syscall.Sync() // Kafka does not fsync, and its write-back must not slow the copy
	began, seen := time.Now(), bench.Watch()
	return withTool(ctx, command, target, func(ctx context.Context, tool *rig.Cluster) error {
		var arrived int64
		err := topic.Await(ctx, target.Seeds, func(total int64) bool {
			if arrived = max(arrived, total); arrived == 0 {
				c.StartupSeconds = time.Since(began).Seconds()
			}
			return arrived >= records
		})
		c.Seconds, c.Machine = time.Since(began).Seconds(), seen()
		c.CPUSeconds, c.TargetCPUSeconds, c.PeakRSS = tool.CPU(), target.CPU(), tool.PeakRSS()
		if err == nil && arrived != records {
			err = fmt.Errorf("the target has %d records, expected %d", arrived, records)
		}
		return err
	})
}

// follow measures the lag of `troupe migrate run` behind a source under load.
func (m *migration) follow(ctx context.Context, load *workload.Following, seconds int, out io.Writer) (f followed, err error) {
	fmt.Fprintf(out, "following %d partitions and %d groups for %d s\n", load.Topics*workload.FollowedPartitions,
		load.Groups, seconds)
	err = m.withTarget(ctx, "follow", func(ctx context.Context, target *rig.Cluster) error {
		defer load.Close()
		if err := load.Open(ctx, m.source.Seeds, target.Seeds); err != nil {
			return err
		}
		began := time.Now()
		return withTool(ctx, m.migrateRun(target), target, func(ctx context.Context, tool *rig.Cluster) (err error) {
			if err := load.AwaitGroups(ctx); err != nil {
				return err
			}
			f.InitialSeconds = time.Since(began).Seconds()
			before, seen := tool.CPU(), bench.Watch()
			f.Lag, err = load.Run(ctx, seconds)
			f.CPUSeconds, f.PeakRSS, f.Machine = tool.CPU()-before, tool.PeakRSS(), seen()
			return err
		})
	})
	if err == nil {
		fmt.Fprintf(out, "initial copy: %.1f s\nlag of %d records: median %.2f s, max %.2f s\n"+
			"lag of the sampled groups: max %.2f s\nall groups had arrived %.2f s after the last commit\n"+
			"%.1f s of CPU under load; peak memory %d MiB (%v)\n", f.InitialSeconds, f.Records, f.RecordMedian,
			f.RecordMax, f.GroupMax, f.AllGroups, f.CPUSeconds, f.PeakRSS>>20, f.Machine)
	}
	return f, err
}
