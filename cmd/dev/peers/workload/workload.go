package workload

import (
	"context"
	"crypto/tls"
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
	Single  Kind = "single"  // producers each wait for one record at a time
	Read    Kind = "read"    // one consumer reads a fixed set of records as fast as it can
	Latency Kind = "latency" // one producer writes at a fixed rate, and one consumer follows it
	Memory  Kind = "memory"  // one producer writes a fixed amount to every partition
	Long    Kind = "long"    // like Write, but more than the page cache can hold back from the disk
	Follow  Kind = "follow"  // two producers write, and consumers follow them
)

// A Workload describes a load on one topic.
type Workload struct {
	Name       string
	Title      string
	Kind       Kind
	Topic      string // consecutive workloads may share a topic
	Partitions int
	// MaxBytes, unless 0, ends a run of replayed writes or of Follow once it has sent that much.
	MaxBytes int64
	TLS      *tls.Config // nil for plaintext

	valueBytes int // random bytes; 0 means access log lines, compressed with lz4
	records    int // the size of the data set of Read and Memory
	batch      int // records per batch in replayed requests and in the data set of Read
	singles    int // the clients of Single
	// connections is the number of connections to each leader that replay writes, or 0 for franz-go.
	connections int

	// Follow only.
	batchBytes int32   // the max size of a batch
	groups     int     // of one consumer each; 0 means one consumer without a group
	rate       float64 // bytes per second; 0 means as fast as possible
}

// Replayed reports whether the workload repeats encoded requests instead of using franz-go.
func (w Workload) Replayed() bool { return w.connections > 0 }

// All lists the workloads in the order in which they run. Those with many partitions come last,
// because idle partitions use CPU while another system is measured.
var All = []Workload{
	single("lone-6", "1 client, one record at a time, 6 partitions", "small", 6, 1),
	single("single-6", "64 clients, one record at a time, 6 partitions", "small", 6, 64),
	franz("latency-6", "end to end, 6 partitions", Latency, "small", 6, 100, 0, 0),
	franz("write-100", "write 100 B", Write, "write-100", 6, 100, 0, 0),
	franz("write-1k", "write 1 KiB", Write, "write-1k", 6, 1024, 0, 0),
	franz("write-lz4", "write log lines, lz4", Write, "write-lz4", 6, 0, 0, 0),
	franz("read-100", "read 100 B", Read, "read-100", 6, 100, 1_200_000, 1000),
	franz("read-1k", "read 1 KiB", Read, "read-1k", 6, 1024, 240_000, 100),
	franz("read-lz4", "read log lines, lz4", Read, "read-lz4", 6, 0, 1_200_000, 1000),
	replay100.as(Write), replay1K.as(Write), replayOne.as(Write),
	replay100.as(Read), replay1K.as(Read), replayOne.as(Read),
	replay1K.as(Long),
	replay500.as(Write), replay500.as(Read),
	franz("read-500", "read 100 B, 500 partitions", Read, "read-500", 500, 100, 1_000_000, 50),
	single("single-500", "64 clients, one record at a time, 500 partitions", "wide", 500, 64),
	franz("latency-500", "end to end, 500 partitions", Latency, "wide", 500, 100, 0, 0),
	franz("write-500", "write 100 B, 500 partitions", Write, "wide", 500, 100, 0, 0),
	// 3 MiB per partition fills a whole segment of each of Troupe's logs.
	franz("memory", "1,000 busy partitions", Memory, "memory", 1000, 1024, 1000*3*1024, 0),
	// Groups leave the partitions of an internal topic behind.
	followed("follow-1", "1 following group, large batches", 6, 1),
	followed("follow-3", "3 following groups, large batches", 6, 3),
	followed("follow-1-48", "1 following group, small batches, 48 partitions", 48, 1),
	followed("follow-3-48", "3 following groups, small batches, 48 partitions", 48, 3),
}

func franz(name, title string, kind Kind, topic string, partitions, valueBytes, records, batch int) Workload {
	return Workload{Name: name, Title: title, Kind: kind, Topic: topic, Partitions: partitions,
		valueBytes: valueBytes, records: records, batch: batch}
}

func single(name, title, topic string, partitions, clients int) Workload {
	w := franz(name, title, Single, topic, partitions, 100, 0, 0)
	w.singles = clients
	return w
}

func followed(name, title string, partitions, groups int) Workload {
	w := Streaming(partitions, 0)
	w.Name, w.Title, w.Topic, w.groups = name, title, name, groups
	return w
}

// The shapes of replayed requests.
var (
	replay100 = Workload{Name: "100", Title: "150 × 100 B",
		connections: 4, Partitions: 6, batch: 150, valueBytes: 100, records: 1_800_000}
	replay1K = Workload{Name: "1k", Title: "150 × 1 KiB",
		connections: 2, Partitions: 6, batch: 150, valueBytes: 1024, records: 225_000}
	replay500 = Workload{Name: "500", Title: "10 × 100 B, 500 partitions",
		connections: 2, Partitions: 500, batch: 10, valueBytes: 100, records: 1_000_000}
	replayOne = Workload{Name: "one", Title: "1 × 100 B, 1 partition",
		connections: 64, Partitions: 1, batch: 1, valueBytes: 100, records: 200_000}
)

// as returns the workload of the given kind for a shape of replayed requests.
func (w Workload) as(kind Kind) Workload {
	verb := string(kind)
	if kind == Long {
		verb = "long write"
	}
	w.Kind, w.Name, w.Title = kind, fmt.Sprintf("replay-%s-%s", kind, w.Name), fmt.Sprintf("replayed %s, %s", verb, w.Title)
	w.Topic = w.Name
	return w
}

// Select returns the workloads in a comma-separated list of names, kinds, "replayed" and "all".
func Select(list string) ([]Workload, error) {
	words := strings.Split(list, ",")
	matches := func(w Workload, word string) bool {
		return word == "all" || word == w.Name || word == string(w.Kind) || word == "replayed" && w.Replayed()
	}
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
	P50, P99 time.Duration // Latency and Follow only
}

// A Load is a workload's clients. Those of franz-go stay connected from run to run.
type Load interface {
	// Run applies the load for about d. No request is in flight when it returns.
	Run(ctx context.Context, d time.Duration) (Result, error)
	// Verify checks the topic against all runs so far.
	Verify(ctx context.Context) error
	Close()
}

// Open connects the workload's clients to an existing topic, which must be empty for Read and Follow.
func (w Workload) Open(ctx context.Context, seeds []string, topic string) (Load, error) {
	t := target{Workload: w, seeds: seeds, topic: topic, values: newValues(w.valueBytes)}
	switch {
	case w.Replayed() && w.Kind == Read:
		return openReplayReader(ctx, t)
	case w.Replayed():
		return openReplayWriter(ctx, t)
	case w.Kind == Read:
		return openReader(ctx, t)
	case w.Kind == Latency:
		return openFollower(ctx, t)
	case w.Kind == Follow:
		return w.OpenStream(ctx, seeds, topic)
	case w.Kind == Single:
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
		kgo.DisableClientMetrics(), kgo.DialTLSConfig(t.TLS))...)
}
