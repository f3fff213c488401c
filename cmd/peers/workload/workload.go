package workload

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Kind says what a workload does and measures.
type Kind string

// The kinds of workload.
const (
	Write   Kind = "write"   // one producer writes as fast as it can
	Single  Kind = "single"  // 64 producers each wait for one record at a time
	Read    Kind = "read"    // one consumer reads a fixed set of records as fast as it can
	Latency Kind = "latency" // one producer writes at a fixed rate, and one consumer follows it
	Memory  Kind = "memory"  // one producer writes a fixed amount to every partition
)

// A Workload describes a load on one topic.
type Workload struct {
	Name       string
	Title      string
	Kind       Kind
	Topic      string // consecutive workloads may share a topic
	Partitions int

	valueBytes int // random bytes; 0 means access log lines, compressed with lz4
	records    int // the size of the data set of Read and Memory
	batch      int // records per batch in the data set of Read
}

// All lists the workloads in the order in which they run. Those with many partitions come last,
// because idle partitions use CPU while another system is measured.
var All = []Workload{
	{"single-6", "64 clients, one record at a time, 6 partitions", Single, "small", 6, 100, 0, 0},
	{"latency-6", "end to end, 6 partitions", Latency, "small", 6, 100, 0, 0},
	{"write-100", "write 100 B", Write, "write-100", 6, 100, 0, 0},
	{"write-1k", "write 1 KiB", Write, "write-1k", 6, 1024, 0, 0},
	{"write-lz4", "write log lines, lz4", Write, "write-lz4", 6, 0, 0, 0},
	{"read-100", "read 100 B", Read, "read-100", 6, 100, 1_200_000, 1000},
	{"read-1k", "read 1 KiB", Read, "read-1k", 6, 1024, 240_000, 100},
	{"read-lz4", "read log lines, lz4", Read, "read-lz4", 6, 0, 1_200_000, 1000},
	{"read-500", "read 100 B, 500 partitions", Read, "read-500", 500, 100, 1_000_000, 50},
	{"single-500", "64 clients, one record at a time, 500 partitions", Single, "wide", 500, 100, 0, 0},
	{"latency-500", "end to end, 500 partitions", Latency, "wide", 500, 100, 0, 0},
	{"write-500", "write 100 B, 500 partitions", Write, "wide", 500, 100, 0, 0},
	// 3 MiB per partition fills a whole segment of each of Troupe's logs.
	{"memory", "1,000 busy partitions", Memory, "memory", 1000, 1024, 1000 * 3 * 1024, 0},
}

// Select returns the workloads in a comma-separated list of names and kinds, or "all".
func Select(list string) ([]Workload, error) {
	words := strings.Split(list, ",")
	matches := func(w Workload, word string) bool { return word == "all" || word == w.Name || word == string(w.Kind) }
	for _, word := range words {
		if !slices.ContainsFunc(All, func(w Workload) bool { return matches(w, word) }) {
			return nil, fmt.Errorf("unknown workload %q; choose from %s", word, Names())
		}
	}
	return slices.DeleteFunc(slices.Clone(All), func(w Workload) bool {
		return !slices.ContainsFunc(words, func(word string) bool { return matches(w, word) })
	}), nil
}

// Names lists the names of all workloads.
func Names() string {
	var names []string
	for _, w := range All {
		names = append(names, w.Name)
	}
	return strings.Join(names, ", ")
}

// Result is the client's view of one run.
type Result struct {
	Records  int64
	Bytes    int64 // of the produce requests
	Elapsed  time.Duration
	P50, P99 time.Duration // Latency only
}

// A Load is a workload's connected clients. They stay connected from run to run.
type Load interface {
	// Run applies the load for about d. No request is in flight when it returns.
	Run(ctx context.Context, d time.Duration) (Result, error)
	// Verify checks the topic against all runs so far.
	Verify(ctx context.Context) error
	Close()
}

// Open connects the workload's clients to an existing topic, which must be empty for Read.
func (w Workload) Open(ctx context.Context, seeds []string, topic string) (Load, error) {
	t := target{Workload: w, seeds: seeds, topic: topic, values: newValues(w.valueBytes)}
	switch w.Kind {
	case Read:
		return openReader(ctx, t)
	case Latency:
		return openFollower(ctx, t)
	case Single:
		return openSingles(ctx, t)
	default:
		return openWriter(ctx, t)
	}
}

// target is a workload bound to a topic of a cluster.
type target struct {
	Workload
	seeds  []string
	topic  string
	values [][]byte
}

func (t *target) value(i int) []byte { return t.values[i%valueCount] }

func (t *target) client(options ...kgo.Opt) (*kgo.Client, error) {
	// With franz-go's default of 5 s, one retriable error would stall a whole run. Kafka would ask
	// for client metrics, which is work that Troupe does not do.
	return kgo.NewClient(append(options, kgo.SeedBrokers(t.seeds...), kgo.MetadataMinAge(100*time.Millisecond),
		kgo.DisableClientMetrics())...)
}
