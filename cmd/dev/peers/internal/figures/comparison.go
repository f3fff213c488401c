package figures

import (
	"fmt"
	"slices"

	"troupe/cmd/dev/peers/workload"
)

// A figure identifies what a benchmark measured, for either system.
type figure struct{ part, row, name string }

// A comparison is a figure that the tables show for Troupe and Kafka.
type comparison struct {
	figure
	title string // complete without a table around it
	unit  string // follows the number
}

// higherIsBetter is true for throughput.
func (f figure) higherIsBetter() bool { return f.name == rate || f.name == megabytes }

// The figures of `peers volume` and `peers idle` that are compared.
const megabytes, downtime, traffic, idleCPU = "MB/s", "downtime, ms", "traffic, kB/s", "CPU per broker, %"

// A labeled row is a row of a benchmark, with its text in a table.
type labeled struct{ row, label string }

var (
	volumeMaxRows = []labeled{
		{"max-6", "6 partitions, batches of 1 MB"},
		{"max-48", "48 partitions, batches of 16 KiB"},
		{"max-500", "500 partitions, batches of 16 KiB"},
	}
	volumeRateRows = []labeled{{"rate-20", "20 MB/s"}, {"rate-40", "40 MB/s"}, {"rate-75", "75 MB/s"}}

	failoverRows = []comparison{
		{figure{"idle", "kill-few", downtime}, "Write downtime after `kill -9`, with quick retries", " ms"},
		{figure{"idle", "kill-few-defaults", downtime}, "Write downtime after `kill -9`, with franz-go's defaults", " ms"},
	}
	idleRows = []comparison{
		{figure{"idle", "idle", idleCPU}, "CPU per broker with 4,000 idle partitions", " % of a core"},
		{figure{"idle", "idle", traffic}, "Traffic between brokers with 4,000 idle partitions", " kB/s"},
	}
)

// tlsParts are the parts with TLS, and their cluster sizes.
var tlsParts = []labeled{{"tls-1", "one broker"}, {"tls-3", "three brokers"}}

func titleOf(name string) string {
	return workload.All[slices.IndexFunc(workload.All, func(w workload.Workload) bool { return w.Name == name })].Title
}

// comparisons lists everything that the generated tables compare with Kafka.
func comparisons() []comparison {
	all := slices.Concat(failoverRows, idleRows)
	add := func(f figure, unit, format string, values ...any) {
		all = append(all, comparison{f, fmt.Sprintf(format, values...), unit})
	}
	for _, p := range tlsParts {
		for _, w := range saturating {
			add(figure{p.row, w, rate}, " records/s", "%s, on %s", titleOf(w), p.label)
			add(figure{p.row, w, cost}, " µs", "CPU per record (%s), on %s", titleOf(w), p.label)
		}
		add(figure{p.row, "latency-6", p50}, " ms", "median latency on %s", p.label)
		add(figure{p.row, "latency-6", p99}, " ms", "p99 latency on %s", p.label)
	}
	for _, r := range volumeMaxRows {
		add(figure{"volume-max", r.row, megabytes}, " MB/s", "writes on the cloud volume, %s", r.label)
	}
	for _, r := range volumeRateRows {
		add(figure{"volume-rates", r.row, p50}, " ms", "median latency on the cloud volume at %s", r.label)
		add(figure{"volume-rates", r.row, p99}, " ms", "p99 latency on the cloud volume at %s", r.label)
	}
	return all
}
