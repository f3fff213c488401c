package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"troupe/cmd/internal/launch"
	"troupe/cmd/internal/task"
	"troupe/cmd/peers/workload"
	"troupe/gateway/client"
	"troupe/simulation/seaweed"
)

const (
	tieredBrokers, tieredPartitions = 3, 6
	// At fullTieredMB, a partition keeps fullLocalBytes and uploads segments of fullSegmentBytes, which
	// is the default. Both shrink with a smaller topic.
	fullTieredMB     = 10_000
	fullLocalBytes   = 256 << 20
	fullSegmentBytes = 64 << 20
	// tieredTimeout limits each wait for the cluster or the bucket to settle.
	tieredTimeout = 5 * time.Minute
)

// tieredBench is the setup of `peers tiered`: three brokers, an S3 server and a tiered topic.
type tieredBench struct {
	troupe, cache, directory         string
	megabytes                        int64
	loadTime, roundTime, profileTime time.Duration
	fullSegments                     bool
	rounds                           int
	coldRate                         float64 // MB/s of the paced reader
	out                              io.Writer

	store   *seaweed.Server
	cluster *cluster
	admin   *client.Client
	topic   workload.Topic
	// localBytes and segmentBytes are the topic's local.retention.bytes and segment.bytes.
	localBytes, segmentBytes int64
	ends                     []int64 // of the acknowledged records

	raw    map[string]any // the content of tiered.json
	misses []error
}

// tiered measures tiered storage, and fails if it misses a target.
func tiered(ctx context.Context, arguments []string, out io.Writer) (err error) {
	b := &tieredBench{out: out, raw: map[string]any{}}
	flags := flag.NewFlagSet("peers tiered", flag.ContinueOnError)
	flags.StringVar(&b.troupe, "troupe", "bin/troupe", "path to the troupe binary")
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
	if b.directory, err = prepare(*results); err != nil {
		return err
	}
	if b.raw["environment"], err = describeMachine(b.directory, out); err != nil {
		return err
	}
	defer func() {
		err = errors.Join(err, errors.Join(b.misses...), b.close(), writeJSON(b.directory, "tiered.json", b.raw))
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
			return fmt.Errorf("%w; logs are in %s", err, b.directory)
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
	if err := errors.Join(checkBuilt(b.troupe), checkFreeSpace(b.directory)); err != nil {
		return err
	}
	if _, err := (&kafka{cache: b.cache}).fetch(ctx); err != nil { // fail before the load
		return err
	}
	if b.store, err = seaweed.Start(ctx, b.directory); err != nil {
		return err
	}
	b.cluster = &cluster{directory: filepath.Join(b.directory, "tiered")}
	sys := launch.Troupe{Binary: b.troupe, Env: seaweed.Environment(b.store.Address())}
	if b.profileTime > 0 {
		sys.Flags = []string{"--pprof"}
	}
	if err := errors.Join(b.cluster.start(ctx, sys, tieredBrokers), b.store.AwaitWrites(ctx)); err != nil {
		return err
	}
	var gateways []string
	for _, broker := range b.cluster.layout {
		gateways, b.cluster.http = append(gateways, broker.Native), append(b.cluster.http, broker.HTTP)
	}
	if b.admin, err = client.New(client.WithBroker(gateways...), client.WithRequestTimeout(5*time.Second)); err != nil {
		return err
	}
	if err := b.setBucket(ctx, b.cluster.data(0)); err != nil {
		return err
	}
	b.localBytes = min(fullLocalBytes, fullLocalBytes*b.megabytes/fullTieredMB)
	if b.segmentBytes = fullSegmentBytes; !b.fullSegments {
		b.segmentBytes = fullSegmentBytes * b.localBytes / fullLocalBytes
	}
	b.topic = workload.Topic{Name: "tiered", Partitions: tieredPartitions, Replicas: tieredBrokers, Configs: map[string]string{
		"remote.storage.enable": "true", "local.retention.bytes": fmt.Sprint(b.localBytes),
		"segment.bytes": fmt.Sprint(b.segmentBytes),
	}}
	return b.topic.Create(ctx, b.cluster.seeds)
}

// setBucket makes the cluster use the store. data is the first broker's data directory.
func (b *tieredBench) setBucket(ctx context.Context, data string) error {
	return await(ctx, "setting the bucket", func() error { // the feature level must rise first
		return b.operate(ctx, "cluster", "settings", "--set", "remote.storage.url=s3://"+seaweed.Bucket,
			"--secret-file", filepath.Join(data, "secret"))
	})
}

// close kills all processes and deletes their data. Their logs remain.
func (b *tieredBench) close() (err error) {
	if b.admin != nil {
		b.admin.Close()
	}
	if b.cluster != nil {
		err = b.cluster.close()
	}
	if b.store != nil {
		b.store.Kill()
		err = errors.Join(err, os.RemoveAll(b.store.Data()))
	}
	return err
}

// await calls check until it returns nil, for up to tieredTimeout.
func await(ctx context.Context, what string, check func() error) error {
	for began := time.Now(); ; {
		err := check()
		switch {
		case err == nil:
			return nil
		case time.Since(began) > tieredTimeout:
			return fmt.Errorf("%s: after %v: %w", what, tieredTimeout, err)
		case task.Sleep(ctx, 250*time.Millisecond) != nil:
			return fmt.Errorf("%s: %w", what, errors.Join(ctx.Err(), err))
		}
	}
}

// operate runs a troupe command through the first broker.
func (b *tieredBench) operate(ctx context.Context, arguments ...string) error {
	ctx, cancel := context.WithTimeout(ctx, tieredTimeout)
	defer cancel()
	arguments = append(arguments, "--broker", b.cluster.layout[0].Native)
	_, _, err := run(ctx, filepath.Join(b.directory, "troupe-"+arguments[1]+".log"), b.troupe, arguments...)
	return err
}

func (b *tieredBench) awaitHealthy(ctx context.Context) error {
	return b.operate(ctx, "cluster", "status", "--exit-when-healthy", "--brokers", strconv.Itoa(tieredBrokers),
		"--timeout", tieredTimeout.String())
}

// Counters of a broker.
const (
	downloadedBytes = "troupe_cmd_object_store_received_bytes_total"
	downloads       = `troupe_cmd_object_store_requests_total{operation="get"}`
	uploadedBytes   = "troupe_cmd_object_store_sent_bytes_total"
	replicatedBytes = "troupe_actors_peer_received_bytes_total"
)

// counter returns the sum of a counter over some brokers.
func (b *tieredBench) counter(ctx context.Context, name string, brokers ...launch.Broker) (sum int64, err error) {
	path := filepath.Join(b.directory, "metrics.txt")
	for _, broker := range brokers {
		if err := download(ctx, "http://"+broker.HTTP+"/metrics", path); err != nil {
			return 0, err
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return 0, err
		}
		var value float64
		_, rest, _ := strings.Cut(string(text), "\n"+name+" ")
		if _, err := fmt.Sscan(rest, &value); err != nil {
			return 0, fmt.Errorf("the broker at %s reports no %s: %w", broker.HTTP, name, err)
		}
		sum += int64(value)
	}
	return sum, nil
}

// growth calls do, and returns by how much a counter has grown meanwhile in all brokers.
func (b *tieredBench) growth(ctx context.Context, name string, do func() error) (int64, error) {
	before, err := b.counter(ctx, name, b.cluster.layout...)
	if err != nil {
		return 0, err
	}
	if err := do(); err != nil {
		return 0, err
	}
	after, err := b.counter(ctx, name, b.cluster.layout...)
	return after - before, err
}
