package tiered

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/dev/peers/workload"
	"troupe/cmd/internal/launch"
	"troupe/gateway/client"
	"troupe/simulation/seaweed"
)

const (
	tieredBrokers, tieredPartitions = 3, 6
	// At fullTieredMB, a partition keeps fullLocalBytes and uploads segments of FullSegmentBytes, which
	// is the default. Both shrink with a smaller topic.
	fullTieredMB   = 10_000
	fullLocalBytes = 256 << 20
)

// tieredBench is the setup of `peers tiered`: three brokers, an S3 server and a tiered topic.
type tieredBench struct {
	rig.Tier
	cache                            string
	megabytes                        int64
	loadTime, roundTime, profileTime time.Duration
	fullSegments                     bool
	rounds                           int
	coldRate                         float64 // MB/s of the paced reader
	out                              io.Writer

	topic workload.Topic
	// localBytes and segmentBytes are the topic's local.retention.bytes and segment.bytes.
	localBytes, segmentBytes int64
	ends                     []int64 // of the acknowledged records

	raw    map[string]any // the content of tiered.json
	misses []error
}

// Run measures tiered storage, and fails if it misses a target.
func Run(ctx context.Context, arguments []string, out io.Writer) (err error) {
	b := &tieredBench{out: out, raw: map[string]any{}}
	flags := flag.NewFlagSet("peers tiered", flag.ContinueOnError)
	flags.StringVar(&b.Troupe, "troupe", "bin/troupe", "path to the troupe binary")
	flags.StringVar(&b.cache, "cache", "bin", "cache directory for Kafka jars")
	results := flags.String("out", "", "directory for data, raw results and logs (default: a new temporary directory)")
	flags.Int64Var(&b.megabytes, "mb", fullTieredMB, "size of the topic in MB; local retention shrinks with it")
	flags.DurationVar(&b.loadTime, "load", 8*time.Minute, "time over which the topic is written")
	flags.IntVar(&b.rounds, "rounds", 5, "rounds of the cold read and latency measurements; 0 skips them")
	flags.DurationVar(&b.roundTime, "round", 10*time.Second, "duration of one latency measurement; 0 skips them")
	flags.DurationVar(&b.profileTime, "profile", 0, "save the brokers' CPU and allocation profiles of this many seconds of cold reads")
	flags.Float64Var(&b.coldRate, "cold-rate", 50, "MB/s of the cold reader while latency is measured")
	flags.BoolVar(&b.fullSegments, "full-segments", false, "keep 64 MiB segments in a smaller topic")
	faults := flags.Bool("faults", true, "kill and pause brokers and the store during the load, and replace a broker")
	if err := flags.Parse(arguments); err != nil {
		return err
	}
	if b.megabytes < 200 || b.loadTime < time.Second || b.roundTime < 0 || b.rounds < 0 || b.coldRate <= 0 {
		return errors.New("-mb must be at least 200, -load at least 1s, -round and -rounds not negative, " +
			"and -cold-rate positive")
	}
	if b.Directory, err = rig.ResultsDirectory(*results); err != nil {
		return err
	}
	if b.raw["environment"], err = rig.DescribeMachine(b.Directory, out); err != nil {
		return err
	}
	defer func() {
		err = errors.Join(err, errors.Join(b.misses...), b.close(), rig.WriteJSON(b.Directory, "tiered.json", b.raw))
	}()
	steps := []func(context.Context) error{b.start, b.write, b.checkRest}
	if *faults {
		steps = []func(context.Context) error{b.start, b.writeWithFaults, b.checkRest, b.replaceBroker}
	}
	if steps = append(steps, b.readWithJava); b.rounds > 0 {
		steps = append(steps, b.measureColdReads)
	}
	if b.profileTime > 0 {
		steps = append(steps, b.profileColdReads)
	}
	if b.rounds > 0 && b.roundTime > 0 {
		steps = append(steps, b.measureLatency)
	}
	began := time.Now()
	for _, step := range append(steps, b.deleteTopic) {
		if err := step(ctx); err != nil {
			return fmt.Errorf("%w; logs are in %s", err, b.Directory)
		}
	}
	fmt.Fprintf(out, "%d targets missed; the run took %.0f s\n", len(b.misses), time.Since(began).Seconds())
	return nil
}

// judge prints a result. The run continues after a miss, and fails at its end.
func (b *tieredBench) judge(met bool, format string, values ...any) {
	verdict, text := "ok", fmt.Sprintf(format, values...)
	if !met {
		verdict, b.misses = "MISS", append(b.misses, errors.New("missed: "+text))
	}
	fmt.Fprintf(b.out, "%-5s %s\n", verdict, text)
}

func (b *tieredBench) logf(format string, values ...any) {
	fmt.Fprintf(b.out, "      "+format+"\n", values...)
}

// start starts the store and the brokers, and creates the topic.
func (b *tieredBench) start(ctx context.Context) (err error) {
	if err := errors.Join(rig.CheckBuilt(b.Troupe), rig.CheckFreeSpace(b.Directory)); err != nil {
		return err
	}
	if _, err := (&rig.Kafka{Cache: b.cache}).Fetch(ctx); err != nil { // fail before the load
		return err
	}
	if b.Store, err = seaweed.Start(ctx, b.Directory); err != nil {
		return err
	}
	b.Cluster = &rig.Cluster{Directory: filepath.Join(b.Directory, "tiered")}
	sys := launch.Troupe{Binary: b.Troupe, Env: seaweed.Environment(b.Store.Address())}
	if b.profileTime > 0 {
		sys.Flags = []string{"--pprof"}
	}
	if err := errors.Join(b.Cluster.Start(ctx, sys, tieredBrokers), b.Store.AwaitWrites(ctx)); err != nil {
		return err
	}
	var gateways []string
	for _, broker := range b.Cluster.Layout {
		gateways, b.Cluster.HTTP = append(gateways, broker.Native), append(b.Cluster.HTTP, broker.HTTP)
	}
	if b.Admin, err = client.New(client.WithBroker(gateways...), client.WithRequestTimeout(5*time.Second)); err != nil {
		return err
	}
	if err := b.SetBucket(ctx, b.Cluster.Data(0)); err != nil {
		return err
	}
	b.localBytes = min(fullLocalBytes, fullLocalBytes*b.megabytes/fullTieredMB)
	if b.segmentBytes = rig.FullSegmentBytes; !b.fullSegments {
		b.segmentBytes = rig.FullSegmentBytes * b.localBytes / fullLocalBytes
	}
	b.topic = workload.Topic{Name: "tiered", Partitions: tieredPartitions, Replicas: tieredBrokers, Configs: map[string]string{
		"remote.storage.enable": "true", "local.retention.bytes": fmt.Sprint(b.localBytes),
		"segment.bytes": fmt.Sprint(b.segmentBytes),
	}}
	return b.topic.Create(ctx, b.Cluster.Seeds)
}

// close kills all processes and deletes their data. Their logs remain.
func (b *tieredBench) close() (err error) {
	if b.Admin != nil {
		b.Admin.Close()
	}
	if b.Cluster != nil {
		err = b.Cluster.Close()
	}
	if b.Store != nil {
		b.Store.Kill()
		err = errors.Join(err, os.RemoveAll(b.Store.Data()))
	}
	return err
}

func (b *tieredBench) awaitHealthy(ctx context.Context) error {
	return b.Operate(ctx, "cluster", "status", "--exit-when-healthy", "--brokers", strconv.Itoa(tieredBrokers),
		"--timeout", rig.SettleTimeout.String())
}

// Counters of a broker.
const (
	downloadedBytes = "troupe_cmd_object_store_received_bytes_total"
	downloads       = `troupe_cmd_object_store_requests_total{operation="get"}`
	replicatedBytes = "troupe_actors_peer_received_bytes_total"
)

// growth calls do, and returns by how much a counter has grown meanwhile in all brokers.
func (b *tieredBench) growth(ctx context.Context, name string, do func() error) (int64, error) {
	before, err := b.Counter(ctx, name, b.Cluster.Layout...)
	if err != nil {
		return 0, err
	}
	if err := do(); err != nil {
		return 0, err
	}
	after, err := b.Counter(ctx, name, b.Cluster.Layout...)
	return after - before, err
}
