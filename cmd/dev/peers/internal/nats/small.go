package nats

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/troupe/bench"
	"troupe/gateway/tools/task"
)

// smallFlags are the flags of `peers small`.
type smallFlags struct {
	clients, partitions, bytes, rounds int
	each                               time.Duration // of one measurement
}

// smallSystem is a system under many clients with one record in flight each. This program sends
// pre-encoded requests for all of them, because a client library's cost would hide the server's.
type smallSystem interface {
	// Label returns the labels of the system's row.
	Label() rig.Label
	// Start starts a server on an empty directory.
	Start(ctx context.Context, directory string) (*rig.Server, error)
	// Create creates a topic. Its partitions may become ready later.
	Create(ctx context.Context, topic string, partitions int) error
	Connect(ctx context.Context, clients int) (*bench.Connections, error)
	// Writes returns single-record produce requests that cover every partition.
	Writes(c *bench.Connections, clients int, topic string, partitions int, value []byte) ([]bench.Request, error)
}

// smallRow holds the results of one system.
type smallRow struct {
	rig.Label
	// Created is the time until every partition of a new topic had accepted a record.
	Created float64       `json:"created_seconds"`
	Few     []smallFigure `json:"few_partitions"` // round by round
	Many    []smallFigure `json:"many_partitions"`
	Problem string        `json:"problem,omitempty"`
}

// smallFigure is one measurement.
type smallFigure struct {
	PerSecond float64       `json:"per_second"`
	P50       float64       `json:"p50_ms"`
	P99       float64       `json:"p99_ms"`
	CPU       float64       `json:"server_cpu_us"` // the server's CPU time per record
	Machine   bench.Machine `json:"machine"`
}

// fewPartitions is the size of the small topic, as in Compare.
const fewPartitions = 6

// Small compares the systems under small requests, and prints a table.
func Small(ctx context.Context, arguments []string, out io.Writer) (err error) {
	flags := flag.NewFlagSet("peers small", flag.ContinueOnError)
	troupe := flags.String("troupe", "bin/troupe", "path to the troupe binary")
	nats := flags.String("nats-server", "bin/nats-server", "path to the nats-server binary")
	cache := flags.String("cache", "bin", "cache directory for Kafka jars")
	results := flags.String("out", "", "directory for raw results and logs (default: a new temporary directory)")
	only := flags.String("only", "", "measure only Troupe and the systems whose name or settings contain this text")
	var f smallFlags
	flags.IntVar(&f.clients, "clients", 500, "number of connections, each with one record in flight")
	flags.IntVar(&f.partitions, "partitions", 1000, "partition count of the large topic; the small topic has 6")
	flags.IntVar(&f.bytes, "record-bytes", 100, "record value size in bytes")
	flags.IntVar(&f.rounds, "rounds", 3, "number of times to measure each system; medians are reported")
	seconds := flags.Float64("seconds", 3, "duration of each measurement")
	if err := flags.Parse(arguments); err != nil {
		return err
	}
	f.each = time.Duration(*seconds * float64(time.Second))
	if f.clients < 1 || f.partitions < 1 || f.bytes < 1 || f.rounds < 1 || f.each <= 0 {
		return errors.New("-clients, -partitions, -record-bytes, -rounds and -seconds must be above 0")
	}
	directory, err := rig.ResultsDirectory(*results)
	if err != nil {
		return err
	}
	environment, err := rig.DescribeMachine(directory, out)
	if err != nil {
		return err
	}
	var systems []smallSystem
	for _, s := range []smallSystem{
		&rig.Frames{Server: &rig.TroupeServer{Binary: *troupe, Native: true}}, &rig.Frames{Server: &rig.TroupeServer{Binary: *troupe}},
		&rig.Frames{Server: &rig.KafkaServer{Kafka: rig.Kafka{Cache: *cache, Durable: false}}}, &rig.Frames{Server: &rig.KafkaServer{Kafka: rig.Kafka{Cache: *cache, Durable: true}}},
		&smallNats{jetStream: jetStream{*nats, false}}, &smallNats{jetStream: jetStream{*nats, true}},
	} {
		if r := s.Label(); r.System == rig.TroupeName || strings.Contains(r.System+" "+r.Settings, *only) {
			systems = append(systems, s)
		}
	}
	rows, ended := f.measure(ctx, systems, directory, out) // partial results survive an interrupt
	report := map[string]any{"environment": environment, "clients": f.clients, "partitions": f.partitions, "rows": rows}
	return errors.Join(ended, rig.WriteJSON(directory, "small.json", report), f.writeTable(out, rows))
}

// smallRun is one running system.
type smallRun struct {
	system    smallSystem
	row       *smallRow
	server    *rig.Server
	directory string
	// clients and their requests, for the small topic and the large one
	clients *bench.Connections
	writes  [2][]bench.Request
}

// measure starts all systems and measures them in interleaved rounds, so that other load on the
// machine affects them equally.
func (f *smallFlags) measure(ctx context.Context, systems []smallSystem, directory string, out io.Writer) (rows []*smallRow, err error) {
	var running []*smallRun
	defer func() {
		for _, c := range running {
			err = errors.Join(err, c.end())
		}
	}()
	for i, s := range systems {
		row := smallRow{Label: s.Label()}
		rows = append(rows, &row)
		fmt.Fprintf(out, "starting %s, %s, %s\n", row.System, row.Protocol, row.Settings)
		c := &smallRun{system: s, row: &row, directory: filepath.Join(directory, fmt.Sprintf("small-%d", i+1))}
		running = append(running, c)
		if err := c.begin(ctx, f); ctx.Err() != nil {
			return rows, ctx.Err()
		} else if err != nil {
			row.Problem = err.Error()
		}
	}
	for round := -1; round < f.rounds; round++ { // the first warms up
		for i := range running {
			c := running[(i+round+1)%len(running)] // each goes first in turn
			if c.row.Problem != "" {
				continue
			}
			if err := c.round(ctx, f, round >= 0); ctx.Err() != nil {
				return rows, ctx.Err()
			} else if err != nil {
				c.row.Problem = err.Error()
			}
		}
		fmt.Fprintf(out, "round %d of %d\n", round+1, f.rounds)
	}
	return rows, nil
}

// begin starts the server, creates the topics and connects the clients.
func (c *smallRun) begin(ctx context.Context, f *smallFlags) (err error) {
	if err := os.MkdirAll(c.directory, 0o755); err != nil {
		return err
	}
	if c.server, err = c.system.Start(ctx, c.directory); err != nil {
		return err
	}
	_, value := bench.NewPayload(f.bytes, true, 0).Next()
	for i, topic := range []struct {
		name       string
		partitions int
	}{{"few", fewPartitions}, {"many", f.partitions}} {
		began := time.Now()
		if err := c.create(ctx, topic.name, topic.partitions, value); err != nil {
			return fmt.Errorf("topic with %d partitions: %w", topic.partitions, err)
		}
		c.row.Created = time.Since(began).Seconds() // the large topic's time is kept
		if c.clients == nil {
			if c.clients, err = c.system.Connect(ctx, f.clients); err != nil {
				return err
			}
		}
		if c.writes[i], err = c.system.Writes(c.clients, f.clients, topic.name, topic.partitions, value); err != nil {
			return err
		}
	}
	return nil
}

const (
	// createTimeout bounds the wait for a topic whose partitions all take records.
	createTimeout = 2 * time.Minute
	// createClients write the first records to them.
	createClients = 16
)

// create creates a topic and waits until each partition has accepted a record.
func (c *smallRun) create(ctx context.Context, topic string, partitions int, value []byte) error {
	ctx, cancel := context.WithTimeout(ctx, createTimeout)
	defer cancel()
	if err := c.system.Create(ctx, topic, partitions); err != nil {
		return err
	}
	for {
		err := c.writeEach(ctx, topic, partitions, value)
		if err == nil {
			return nil
		}
		if task.Sleep(ctx, 20*time.Millisecond) != nil { // some partition has no leader yet
			return err
		}
	}
}

// writeEach writes a record to each partition.
func (c *smallRun) writeEach(ctx context.Context, topic string, partitions int, value []byte) error {
	clients, err := c.system.Connect(ctx, createClients)
	if err != nil {
		return err
	}
	defer clients.Close()
	writes, err := c.system.Writes(clients, createClients, topic, partitions, value)
	if err != nil {
		return err
	}
	_, err = clients.Run(ctx, writes, 0)
	return err
}

// round measures the small topic and the large one.
func (c *smallRun) round(ctx context.Context, f *smallFlags, counts bool) error {
	for i, into := range []*[]smallFigure{&c.row.Few, &c.row.Many} {
		seen := bench.Watch()
		before, _ := bench.LookAt(c.server.PID())
		got, err := c.clients.Run(ctx, c.writes[i], f.each)
		if err != nil {
			return err
		}
		after, _ := bench.LookAt(c.server.PID())
		if counts {
			*into = append(*into, smallFigure{PerSecond: got.PerSecond, P50: got.Latency.P50, P99: got.Latency.P99,
				CPU: 1e6 * (after.Seconds - before.Seconds) / float64(got.Requests), Machine: seen()})
		}
	}
	return nil
}

// end stops the server and deletes its data.
func (c *smallRun) end() (err error) {
	if c.clients != nil {
		err = c.clients.Close()
	}
	if c.server != nil {
		c.server.Stop()
	}
	return errors.Join(err, os.RemoveAll(filepath.Join(c.directory, "data")), os.RemoveAll(filepath.Join(c.directory, "jetstream")))
}
