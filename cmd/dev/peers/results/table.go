package results

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"troupe/cmd/internal/stats"
)

var labels = map[string]string{
	Troupe: "Troupe", Before: "before", Kafka: "Kafka", KafkaFsync: "Kafka with fsync", Ceiling: "client's ceiling",
}

// A column appears once per cluster size.
type column struct {
	heading string
	text    func(cell) string
}

// columns returns Troupe's figure, the figure of every other system with Troupe's ratio to it, the
// client's ceiling and the verdict.
func (r *Report) columns() []column {
	columns := []column{figureColumn(Troupe)}
	for _, system := range []string{Kafka, KafkaFsync, Before} {
		if r.has(system) {
			columns = append(columns, figureColumn(system),
				column{"vs " + labels[system], func(c cell) string { return FormatRatio(c.ratio(system)) }})
		}
	}
	if r.has(Ceiling) {
		columns = append(columns, figureColumn(Ceiling))
	}
	return append(columns, column{"Verdict", cell.judge})
}

// figureColumn marks the figures of a system that was still warming up with a dagger.
func figureColumn(system string) column {
	return column{labels[system], func(c cell) string {
		if c.cold(system) {
			return FormatFigure(c.value(system)) + " †"
		}
		return FormatFigure(c.value(system))
	}}
}

// Table returns the results as a Markdown table, followed by the conditions of the run.
func (r *Report) Table() string {
	var b strings.Builder
	line := func(fields []string) { fmt.Fprintf(&b, "| %s |\n", strings.Join(fields, " | ")) }
	columns, headings := r.columns(), []string{"Workload"}
	for _, size := range r.sizes() {
		for i, c := range columns {
			if i == 0 {
				c.heading = sizeLabel(size) + ": " + c.heading
			}
			headings = append(headings, c.heading)
		}
	}
	line(headings)
	fmt.Fprintf(&b, "|---%s|\n", strings.Repeat("|--:", len(headings)-1))
	section := ""
	for _, row := range r.rows() {
		if row.section != section {
			section = row.section
			line(append([]string{"**" + section + "**"}, make([]string, len(headings)-1)...))
		}
		fields := []string{row.title}
		for _, cell := range row.cells {
			for _, c := range columns {
				fields = append(fields, c.text(cell))
			}
		}
		line(fields)
	}
	e := r.Environment
	fmt.Fprintf(&b, "\nA ratio above 1 means that Troupe is better. Machine: %s, %d cores, %s.\n\n", e.CPU, e.Cores, e.Filesystem)
	if r.CipherSuite != "" {
		fmt.Fprintf(&b, "- Every client connection negotiated %s.\n", r.CipherSuite)
	}
	if r.Java != 0 {
		fmt.Fprintf(&b, "- Kafka ran on Java %d.\n", r.Java)
	}
	for _, size := range r.sizes() {
		fmt.Fprintf(&b, "- %s: %s.\n", sizeLabel(size), r.conditions(size))
	}
	return b.String()
}

// conditions describes the disk and the disturbances during the runs of one cluster size.
func (r *Report) conditions(size int) string {
	var disks []Disk
	var cold []string
	var seconds, stolen, worst float64
	runs := map[string][]Sample{}
	for _, s := range r.Series {
		if s.Brokers != size {
			continue
		}
		disks = append(disks, s.Disk...)
		if s.Cold {
			cold = append(cold, s.Workload)
		}
		for _, system := range []string{Troupe, Before, Kafka, KafkaFsync} {
			runs[system] = append(runs[system], s.Rounds[system]...)
			for _, run := range s.Rounds[system] {
				seconds, stolen = seconds+run.Seconds, stolen+run.Steal*run.Seconds
				worst = max(worst, run.Steal)
			}
		}
	}
	text := fmt.Sprintf("CPU steal %.1f %% (%.1f %% in the worst run)", 100*stolen/seconds, 100*worst)
	if len(runs[Troupe]) > 0 && len(runs[Kafka]) > 0 {
		idle := func(s Sample) float64 { return 100 * s.IdleCPU / s.Seconds }
		text += fmt.Sprintf("; idle Kafka used %.0f %% of a core during Troupe's runs, and idle Troupe %.0f %% during Kafka's",
			stats.MedianOf(runs[Troupe], idle), stats.MedianOf(runs[Kafka], idle))
	}
	if len(disks) > 0 {
		text += fmt.Sprintf("; fsync p50 %.2f ms, p99 %.2f ms", stats.MedianOf(disks, fsyncP50), stats.MedianOf(disks, fsyncP99))
	}
	disks = slices.DeleteFunc(disks, func(d Disk) bool { return d.BytesPerSecond == 0 })
	if len(disks) > 0 {
		text += fmt.Sprintf("; synced disk bandwidth %.0f MB/s", stats.MedianOf(disks, bandwidth)/1e6)
	}
	if len(cold) > 0 {
		text += "; † Kafka was still warming up, so its best round counts, in " + strings.Join(cold, ", ")
	}
	return text
}

func sizeLabel(brokers int) string {
	if brokers == 1 {
		return "1 broker"
	}
	return fmt.Sprintf("%d brokers", brokers)
}

// FormatFigure rounds to three significant digits. It returns "" for 0, which means not measured.
func FormatFigure(v float64) string {
	v, _ = strconv.ParseFloat(strconv.FormatFloat(v, 'g', 3, 64), 64)
	switch {
	case v == 0:
		return ""
	case v >= 1e6:
		return fmt.Sprintf("%#.3g M", v/1e6)
	case v >= 1000:
		return fmt.Sprintf("%d,%03d", int(v)/1000, int(v)%1000)
	case v >= 100:
		return fmt.Sprintf("%.0f", v)
	}
	return fmt.Sprintf("%#.3g", v)
}

// FormatRatio formats a ratio. It returns "" for 0, which means that a figure is missing.
func FormatRatio(v float64) string {
	switch {
	case v == 0:
		return ""
	case v >= 10:
		return fmt.Sprintf("%.1f", v)
	}
	return fmt.Sprintf("%.2f", v)
}
