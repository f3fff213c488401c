package figures

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"troupe/cmd/dev/peers/results"
	"troupe/cmd/internal/stats"
)

// tables writes the Markdown of one block.
type tables struct {
	record record
	text   strings.Builder
	err    error // about the first figure that is missing
}

func (t *tables) rounds(f figure, system string) []float64 {
	k := key(f.row, system, f.name)
	values := t.record[f.part].Rounds[k]
	if len(values) == 0 {
		t.err = cmp.Or(t.err, fmt.Errorf("the part %s has no figure %q; measure it again", f.part, k))
		return []float64{0}
	}
	return values
}

func (t *tables) median(f figure, system string) float64 { return stats.Median(t.rounds(f, system)) }

// troupe returns Troupe's median.
func (t *tables) troupe(f figure) string { return results.FormatFigure(t.median(f, results.Troupe)) }

// kafka returns Kafka's median, or with a dagger its best round.
func (t *tables) kafka(f figure, unit string) string {
	text := results.FormatFigure(t.median(f, results.Kafka)) + unit
	if len(t.rounds(f, results.Kafka)) == 1 {
		return text + " †"
	}
	return text
}

// ratio returns how many times better Troupe is than Kafka.
func (t *tables) ratio(f figure) float64 {
	ratio := t.median(f, results.Troupe) / t.median(f, results.Kafka)
	if f.higherIsBetter() {
		return ratio
	}
	return 1 / ratio
}

func (t *tables) row(cells ...string) { fmt.Fprintf(&t.text, "| %s |\n", strings.Join(cells, " | ")) }

// heading starts a table whose columns after the first are aligned right.
func (t *tables) heading(cells ...string) {
	t.text.WriteString("\n")
	t.row(cells...)
	fmt.Fprintf(&t.text, "|---%s|\n", strings.Repeat("|--:", len(cells)-1))
}

// caption names the commits and the machine of some parts, and the peer if they have one.
func (t *tables) caption(withKafka bool, names ...string) {
	var commits []string
	for _, name := range names {
		if c := t.record[name].Commit; !slices.Contains(commits, c) {
			commits = append(commits, c)
		}
	}
	last := t.record[names[len(names)-1]]
	fmt.Fprintf(&t.text, "\nMeasured on %s at commit %s: %s", last.Date, strings.Join(commits, " and "), last.Machine)
	if withKafka {
		t.text.WriteString(", " + last.Kafka)
	}
	t.text.WriteString(".\n")
}

func (t *tables) compare(c comparison) {
	t.row(c.title, t.troupe(c.figure)+c.unit, t.kafka(c.figure, c.unit))
}

// worst returns the comparison that Troupe loses by the largest factor.
func (t *tables) worst() comparison {
	return slices.MinFunc(comparisons(), func(a, b comparison) int {
		return cmp.Compare(t.ratio(a.figure), t.ratio(b.figure))
	})
}

func (t *tables) headlines() {
	t.heading("Three brokers with TLS, unless stated", "Troupe", "Kafka")
	worst := t.worst()
	worst.title = "Troupe's worst result: " + worst.title
	for _, c := range []comparison{
		{figure{"tls-3", "write-100", rate}, "Writes of 100-byte records", "/s"},
		{figure{"tls-3", "latency-6", p99}, "End-to-end p99 latency at 2,000 records/s", " ms"},
		idleRows[0],
		failoverRows[0],
		{figure{"volume-max", "max-500", megabytes}, "One plaintext broker on a cloud volume, 500 partitions", " MB/s"},
		worst,
	} {
		t.compare(c)
	}
	t.caption(true, "tls-3", "idle", "volume-max", worst.part)
}

func (t *tables) tls() {
	heading := func(title string) {
		t.heading(title, "1 broker: Troupe", "Kafka", "vs Kafka", "3 brokers: Troupe", "Kafka", "vs Kafka")
	}
	row := func(title, workload, name string) {
		cells := []string{title}
		for _, p := range tlsParts {
			f := figure{p.row, workload, name}
			cells = append(cells, t.troupe(f), t.kafka(f, ""), results.FormatRatio(t.ratio(f)))
		}
		t.row(cells...)
	}
	heading("Throughput, records/s")
	for _, w := range saturating {
		row(titleOf(w), w, rate)
	}
	heading("Broker CPU per record, µs")
	for _, w := range saturating {
		row(titleOf(w), w, cost)
	}
	heading("Latency at 2,000 records/s, ms")
	row(titleOf("latency-6")+", p50", "latency-6", p50)
	row(titleOf("latency-6")+", p99", "latency-6", p99)

	t.heading("Memory and conditions", "1 broker", "3 brokers")
	for _, r := range []struct{ title, row, name, format string }{
		{"peak resident memory of a Troupe broker with 1,000 busy partitions", "memory", peak, "%.0f MiB"},
		{"median fsync", conditions, fsync, "%.2f ms"},
		{"CPU steal", conditions, steal, "%.1f %%"},
	} {
		cells := []string{r.title}
		for _, p := range tlsParts {
			cells = append(cells, fmt.Sprintf(r.format, t.median(figure{p.row, r.row, r.name}, results.Troupe)))
		}
		t.row(cells...)
	}
	t.caption(true, "tls-1", "tls-3")
}

func (t *tables) volume() {
	t.heading("As fast as possible", "MB/s", "Kafka's MB/s", "Bytes written per byte", "IOPS")
	for _, r := range volumeMaxRows {
		of := func(name string) figure { return figure{"volume-max", r.row, name} }
		t.row(r.label, t.troupe(of(megabytes)), t.kafka(of(megabytes), ""), t.troupe(of("bytes/byte")), t.troupe(of("IOPS")))
	}
	t.heading("Offered to 48 partitions", "p50, ms", "Kafka's", "p99, ms", "Kafka's", "Bytes written per byte", "IOPS")
	for _, r := range volumeRateRows {
		of := func(name string) figure { return figure{"volume-rates", r.row, name} }
		t.row(r.label, t.troupe(of(p50)), t.kafka(of(p50), ""), t.troupe(of(p99)), t.kafka(of(p99), ""),
			t.troupe(of("bytes/byte")), t.troupe(of("IOPS")))
	}
	t.caption(true, "volume-max", "volume-rates")
}

func (t *tables) failover() { t.withRanges("12 partitions", failoverRows) }

func (t *tables) idle() { t.withRanges("Three brokers", idleRows) }

// withRanges writes a table with the lowest and highest round beside each median.
func (t *tables) withRanges(title string, rows []comparison) {
	t.heading(title, "Troupe (min to max)", "Kafka (min to max)")
	for _, c := range rows {
		cells := []string{c.title}
		for _, system := range []string{results.Troupe, results.Kafka} {
			all := t.rounds(c.figure, system)
			cells = append(cells, fmt.Sprintf("%s%s (%s to %s)", results.FormatFigure(stats.Median(all)), c.unit,
				results.FormatFigure(slices.Min(all)), results.FormatFigure(slices.Max(all))))
		}
		t.row(cells...)
	}
	t.caption(true, rows[0].part)
}

// A result is a figure of Troupe alone, which is divided by divisor to get its unit.
type result struct {
	title, row, name string
	divisor          float64
	unit             string
}

func (t *tables) results(title, part string, rows []result) {
	t.heading(title, "Result")
	for _, r := range rows {
		value := t.median(figure{part, r.row, r.name}, results.Troupe) / r.divisor
		t.row(r.title, results.FormatFigure(value)+" "+r.unit)
	}
	t.caption(false, part)
}

func (t *tables) scale() {
	t.results("30,000 partitions with three replicas", "scale", []result{
		{"create them, and write to each", "scale", "create, s", 1, "s"},
		{"peak memory of a broker", "scale", "peak RSS, MB", 1e3, "GB"},
		{"graceful stop", "scale", "longest stop, s", 1, "s"},
		{"from the start until all replicas are in sync and leadership is back", "scale",
			"longest start until settled, s", 1, "s"},
		{"slowest write during a rolling restart", "scale", "slowest write while rolling, s", 1, "s"},
		{"from `kill -9` until every partition has taken a write", "scale", downtime, 1e3, "s"},
	})
}

func (t *tables) segments() {
	const time, heap = "ns/op", "heap-MiB"
	t.results("500,000 segments", "segments", []result{
		{"open the data directory and the log", "restart", time, 1e9, "s"},
		{"heap after opening", "restart", heap, 1, "MiB"},
		{"heap after many lookups", "read", heap, 1, "MiB"},
		{"lookup by time", "find_time", time, 1e3, "µs"},
		{"read by offset", "read", time, 1e3, "µs"},
		{"find the log start for `retention.bytes`", "retention_by_size", time, 1e3, "µs"},
		{"write one segment", "write_a_segment", time, 1e3, "µs"},
		{"reopen the idle log, write one segment, and close it again", "write_a_segment_and_rest", time, 1e3, "µs"},
	})
}
