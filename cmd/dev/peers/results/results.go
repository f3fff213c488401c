package results

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"slices"

	"troupe/cmd/dev/peers/workload"
	"troupe/cmd/internal/stats"
	"troupe/cmd/troupe/bench"
)

// The systems that can be measured.
const (
	Troupe     = "troupe"
	Before     = "before" // another Troupe binary
	Kafka      = "kafka"
	KafkaFsync = "kafka-fsync"
	Ceiling    = "ceiling" // a server that only acknowledges, which shows the client's limit
)

// Report is the content of a results file.
type Report struct {
	Environment  bench.Environment `json:"environment"`
	KafkaVersion string            `json:"kafka_version"`
	Java         int               `json:"java_version,omitempty"`
	CipherSuite  string            `json:"cipher_suite,omitempty"` // empty for plaintext
	Series       []Series          `json:"series"`
}

// Series holds the rounds of one workload on one cluster size.
type Series struct {
	Workload string        `json:"workload"`
	Kind     workload.Kind `json:"kind"`
	Brokers  int           `json:"brokers"` // also the replication factor
	// Rounds maps a system to its samples. Samples with the same index are from the same round.
	Rounds map[string][]Sample `json:"rounds"`
	WarmUp map[string][]Sample `json:"warm_up"`
	// Cold reports that Kafka's warm-up ended at its time limit. Its best round then counts.
	Cold bool   `json:"cold,omitempty"`
	Disk []Disk `json:"disk,omitempty"`
}

// Sample is one run of one system. CPU times are in seconds, summed over the brokers.
type Sample struct {
	Records   int64   `json:"records"`
	Bytes     int64   `json:"request_bytes,omitempty"` // of produce requests, so for one replica
	Seconds   float64 `json:"seconds"`
	P50       float64 `json:"p50_ms,omitempty"`
	P99       float64 `json:"p99_ms,omitempty"`
	BrokerCPU float64 `json:"broker_cpu_seconds"`
	JITCPU    float64 `json:"jit_cpu_seconds,omitempty"` // the part of BrokerCPU in the JVM's compilers
	ClientCPU float64 `json:"client_cpu_seconds"`
	IdleCPU   float64 `json:"idle_systems_cpu_seconds"` // of the systems that were not being measured
	Steal     float64 `json:"stolen_share"`
	PeakRSS   int64   `json:"peak_resident_bytes,omitempty"` // of the largest broker; Memory only
}

// Rate returns the throughput in records per second.
func (s Sample) Rate() float64 { return float64(s.Records) / s.Seconds }

// Cost returns the brokers' CPU time per record, in microseconds.
func (s Sample) Cost() float64 { return 1e6 * s.BrokerCPU / float64(s.Records) }

// Disk is one measurement of the disk, with all brokers idle.
type Disk struct {
	BytesPerSecond float64 `json:"synced_bytes_per_second"`
	FsyncP50       float64 `json:"fsync_p50_ms"`
	FsyncP99       float64 `json:"fsync_p99_ms"`
}

// Save writes the report as JSON.
func (r *Report) Save(path string) error {
	text, err := json.MarshalIndent(r, "", " ")
	if err != nil {
		return err
	}
	return os.WriteFile(path, append(text, '\n'), 0o644)
}

// Load merges results files. A series replaces an earlier one for the same workload and cluster size.
func Load(paths ...string) (*Report, error) {
	merged := new(Report)
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		var r Report
		if err := json.Unmarshal(text, &r); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		if len(r.Series) == 0 {
			return nil, fmt.Errorf("%s contains no results of `peers kafka`", path)
		}
		if len(merged.Series) > 0 && merged.CipherSuite != r.CipherSuite {
			return nil, fmt.Errorf("%s: cannot merge results with and without TLS", path)
		}
		merged.CipherSuite, merged.Java = r.CipherSuite, cmp.Or(r.Java, merged.Java)
		merged.Environment, merged.KafkaVersion = r.Environment, r.KafkaVersion
		for _, s := range r.Series {
			merged.Series = append(slices.DeleteFunc(merged.Series, func(old Series) bool {
				return old.Workload == s.Workload && old.Brokers == s.Brokers
			}), s)
		}
	}
	return merged, nil
}

// Summary returns one line with a system's medians.
func (s *Series) Summary(system string) string {
	of := func(figure func(Sample) float64) float64 { return stats.MedianOf(s.Rounds[system], figure) }
	line := fmt.Sprintf("%-16s x%d %-11s %9.0f records/s  broker %7.3f µs/record  client %7.3f µs/record",
		s.Workload, s.Brokers, system, of(Sample.Rate), of(Sample.Cost),
		of(func(s Sample) float64 { return 1e6 * s.ClientCPU / float64(s.Records) }))
	switch s.Kind {
	case workload.Latency:
		line += fmt.Sprintf("  p50 %.2f ms  p99 %.2f ms", of(p50), of(p99))
	case workload.Memory:
		line += fmt.Sprintf("  peak RSS %.0f MiB", of(peakMiB))
	}
	return line
}

func p50(s Sample) float64     { return s.P50 }
func p99(s Sample) float64     { return s.P99 }
func peakMiB(s Sample) float64 { return float64(s.PeakRSS) / (1 << 20) }
