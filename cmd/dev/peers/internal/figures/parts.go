package figures

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"troupe/cmd/dev/peers/results"
	"troupe/cmd/dev/peers/workload"
)

// A part is one run of a benchmark.
type part struct {
	name string
	// command has $PEERS for this program, $TROUPE for the broker and $OUT for the part's directory.
	command string
	read    func(directory string) (rounds, error)
}

// outputName is the file in a part's directory that has the command's standard output.
const outputName = "output.txt"

// saturating lists the workloads with TLS that run as fast as they can, in the order of their tables.
var saturating = []string{
	"write-100", "replay-write-1k", "write-500", "follow-3", "single-6", "read-100", "replay-read-one",
}

var tlsCommand = "$PEERS kafka -out $OUT -troupe $TROUPE -systems troupe,kafka -tls -workloads latency-6,memory," +
	strings.Join(saturating, ",")

const (
	volumeCommand = "$PEERS volume -out $OUT -systems troupe=$TROUPE,kafka -rounds 3 -duration 15s"
	idleCommand   = "$PEERS idle -out $OUT"
)

var parts = []part{
	{"tls-3", tlsCommand + " -brokers 3", readComparison},
	{"idle", idleCommand + " -systems troupe=$TROUPE,kafka -rows kill-few,kill-few-defaults,idle", readIdle},
	{"volume-max", volumeCommand + " -rows max-6,max-48,max-500", readVolume},
	{"tls-1", tlsCommand + " -brokers 1", readComparison},
	{"volume-rates", volumeCommand + " -rows rate-20,rate-40,rate-75", readVolume},
	{"scale", idleCommand + " -systems troupe=$TROUPE -rows scale -rounds 1", readIdle},
	{"segments", "go test ./wal -run ^$ -bench ManySegments -segments 500000", readGoBenchmark},
}

func partNames() string {
	var names []string
	for _, p := range parts {
		names = append(names, p.name)
	}
	return strings.Join(names, ", ")
}

// The figures of `peers kafka`. conditions is the row that describes the machine during all workloads.
const (
	rate, cost, p50, p99, peak = "records/s", "CPU per record, µs", "p50 ms", "p99 ms", "peak MiB"
	conditions, steal, fsync   = "conditions", "steal %", "fsync p50 ms"
)

// readComparison reads the results of `peers kafka`.
func readComparison(directory string) (rounds, error) {
	report, err := results.Load(filepath.Join(directory, "kafka.json"))
	if err != nil {
		return nil, err
	}
	r := rounds{}
	var seconds, stolen float64
	for _, s := range report.Series {
		for system, samples := range s.Rounds {
			for _, sample := range samples {
				r.addSample(s, system, sample)
				seconds, stolen = seconds+sample.Seconds, stolen+sample.Steal*sample.Seconds
			}
		}
		if s.Cold {
			r.keepBest(s.Workload, results.Kafka)
		}
		if len(s.Disk) > 0 {
			r.add(conditions, results.Troupe, fsync, s.Disk[0].FsyncP50)
		}
	}
	r.add(conditions, results.Troupe, steal, 100*stolen/seconds)
	return r, nil
}

func (r rounds) addSample(s results.Series, system string, sample results.Sample) {
	switch s.Kind {
	case workload.Latency:
		r.add(s.Workload, system, p50, sample.P50)
		r.add(s.Workload, system, p99, sample.P99)
	case workload.Memory:
		r.add(s.Workload, system, peak, float64(sample.PeakRSS)/(1<<20))
	default:
		r.add(s.Workload, system, rate, sample.Rate())
		r.add(s.Workload, system, cost, sample.Cost())
	}
}

// keepBest leaves only the best round of each figure, for a system that was still warming up.
func (r rounds) keepBest(row, system string) {
	for _, figure := range []string{rate, cost, p50, p99} {
		k, best := key(row, system, figure), slices.Min[[]float64]
		if figure == rate {
			best = slices.Max[[]float64]
		}
		if len(r[k]) > 0 {
			r[k] = []float64{best(r[k])}
		}
	}
}

// readIdle reads the results of `peers idle`.
func readIdle(directory string) (rounds, error) {
	var report struct {
		Figures []struct {
			Row, Name, System string
			Value             float64
		}
	}
	r, err := rounds{}, readJSON(filepath.Join(directory, "idle.json"), &report)
	for _, f := range report.Figures {
		r.add(f.Row, f.System, f.Name, f.Value)
	}
	return r, err
}

// readVolume reads the results of `peers volume`.
func readVolume(directory string) (rounds, error) {
	var report struct {
		Runs []struct {
			Row, System string
			Figures     []struct {
				Name  string
				Value float64
			}
		}
	}
	r, err := rounds{}, readJSON(filepath.Join(directory, "volume.json"), &report)
	for _, run := range report.Runs {
		for _, f := range run.Figures {
			r.add(run.Row, run.System, f.Name, f.Value)
		}
	}
	return r, err
}

// benchmarkLine captures the name of a sub-benchmark, and its pairs of a value and a unit.
var benchmarkLine = regexp.MustCompile(`(?m)^Benchmark\w+/(\w+)(?:-\d+)?\s+\d+\s+(.*)$`)

// readGoBenchmark reads the output of `go test -bench`. Its units name the figures.
func readGoBenchmark(directory string) (rounds, error) {
	text, err := os.ReadFile(filepath.Join(directory, outputName))
	if err != nil {
		return nil, err
	}
	r := rounds{}
	for _, line := range benchmarkLine.FindAllStringSubmatch(string(text), -1) {
		for pair := range slices.Chunk(strings.Fields(line[2]), 2) {
			value, err := strconv.ParseFloat(pair[0], 64)
			if err != nil {
				return nil, err
			}
			r.add(line[1], results.Troupe, pair[len(pair)-1], value)
		}
	}
	return r, nil
}
