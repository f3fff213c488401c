package results

import (
	"fmt"
	"slices"

	"troupe/cmd/dev/peers/workload"
	"troupe/cmd/internal/stats"
)

// The targets. A ratio is always oriented so that above 1 is better for Troupe.
const (
	goalThroughput = 1.5 // times Kafka's
	limitShare     = 0.9 // of the synced bandwidth or the client's ceiling, at which these limit throughput
	requiredCost   = 0.9
	goalCost       = 2.0 // half of Kafka's CPU
	allowedFsyncs  = 2   // added to Kafka's latency
	requiredMiB    = 768
	goalMiB        = 384
)

// The verdicts, from best to worst.
const (
	goal   = "goal"
	met    = "met"
	missed = "**missed**"
)

// A measure is a figure that is reported for some kinds of workload.
type measure struct {
	section string // consecutive measures may share a section
	suffix  string // for the workload's title
	kinds   []workload.Kind
	figure  func(Sample) float64
	higher  bool // is better
	// verdict judges a cell with results of Kafka, or of Troupe alone if absolute is set. Nil means
	// that there is no target.
	verdict  func(cell) string
	absolute bool
}

const latencySection = "Latency at 2,000 records/s, ms"

// saturating lists the kinds of workload that run as fast as they can.
var saturating = []workload.Kind{workload.Write, workload.Long, workload.Follow, workload.Single, workload.Read}

var measures = []measure{
	{section: "Throughput, records/s", kinds: saturating, figure: Sample.Rate, higher: true, verdict: throughputVerdict},
	{section: "Broker CPU per record, µs", kinds: saturating, figure: Sample.Cost,
		verdict: func(c cell) string { return grade(c.ratio(Kafka) >= goalCost, c.ratio(Kafka) >= requiredCost) }},
	{section: latencySection, suffix: ", p50", kinds: []workload.Kind{workload.Latency}, figure: p50,
		verdict: func(c cell) string { return latencyVerdict(c, fsyncP50) }},
	{section: latencySection, suffix: ", p99", kinds: []workload.Kind{workload.Latency}, figure: p99,
		verdict: func(c cell) string { return latencyVerdict(c, fsyncP99) }},
	{section: "Peak resident memory of a broker, MiB", kinds: []workload.Kind{workload.Memory}, figure: peakMiB,
		verdict:  func(c cell) string { return grade(c.value(Troupe) <= goalMiB, c.value(Troupe) < requiredMiB) },
		absolute: true},
}

func bandwidth(d Disk) float64 { return d.BytesPerSecond }
func fsyncP50(d Disk) float64  { return d.FsyncP50 }
func fsyncP99(d Disk) float64  { return d.FsyncP99 }

func grade(reachedGoal, reachedRequired bool) string {
	switch {
	case reachedGoal:
		return goal
	case reachedRequired:
		return met
	}
	return missed
}

// throughputVerdict counts the bytes of all replicas against the disk, because they share it.
// The server that only acknowledges copies its responses, so in reads Kafka can be faster. If it is
// much faster, that server's figure is not the client's ceiling.
func throughputVerdict(c cell) string {
	ratio, disk := c.ratio(Kafka), stats.MedianOf(c.Disk, bandwidth)
	share := min(c.ratio(Ceiling), ratio)
	if ratio < 1 && share >= limitShare && c.value(Ceiling) >= limitShare*c.value(Kafka) {
		return fmt.Sprintf("%s (%d %% of the client's ceiling)", met, int(100*share))
	}
	if ratio >= 1 || disk == 0 {
		return grade(ratio >= goalThroughput, ratio >= 1)
	}
	share = stats.MedianOf(c.Rounds[Troupe], func(s Sample) float64 { return float64(s.Bytes) / s.Seconds }) *
		float64(c.Brokers) / disk
	return fmt.Sprintf("%s (%d %% of disk)", grade(false, share >= limitShare), int(100*share))
}

func latencyVerdict(c cell, fsync func(Disk) float64) string {
	excess := c.value(Troupe) - c.value(Kafka)
	return grade(excess < 0, excess <= allowedFsyncs*stats.MedianOf(c.Disk, fsync))
}

// A cell is one measure of one series. Its Series is empty if the workload was not run.
type cell struct {
	*Series
	*measure
}

// value returns a system's median, or its best round if it was still warming up.
func (c cell) value(system string) float64 {
	rounds := c.Rounds[system]
	if !c.cold(system) {
		return stats.MedianOf(rounds, c.figure)
	}
	best := c.figure(rounds[0])
	for _, round := range rounds {
		if c.quotient(c.figure(round), best) > 1 {
			best = c.figure(round)
		}
	}
	return best
}

// cold reports whether a system has rounds, and had not finished warming up before them.
func (c cell) cold(system string) bool {
	return c.Cold && (system == Kafka || system == KafkaFsync) && len(c.Rounds[system]) > 0
}

// quotient returns how many times better our figure is than theirs, or 0 if either is missing.
func (c cell) quotient(ours, theirs float64) float64 {
	switch {
	case ours == 0 || theirs == 0:
		return 0
	case c.higher:
		return ours / theirs
	}
	return theirs / ours
}

// ratio returns how many times better Troupe's value is than the system's, or 0 if either is missing.
func (c cell) ratio(system string) float64 { return c.quotient(c.value(Troupe), c.value(system)) }

// ratios returns the ratio of each round, sorted. It skips rounds that were too short to measure.
func (c cell) ratios(system string) (all []float64) {
	for i := range min(len(c.Rounds[Troupe]), len(c.Rounds[system])) {
		if ratio := c.quotient(c.figure(c.Rounds[Troupe][i]), c.figure(c.Rounds[system][i])); ratio > 0 {
			all = append(all, ratio)
		}
	}
	slices.Sort(all)
	return all
}

// judge returns the verdict, or "" if there is no target or nothing to compare.
func (c cell) judge() string {
	if c.verdict == nil || c.value(Troupe) == 0 || !c.absolute && c.ratio(Kafka) == 0 {
		return ""
	}
	return c.verdict(c)
}

// A row is one measure of one workload, with a cell per cluster size.
type row struct {
	section, title string
	cells          []cell
}

// sizes returns the measured cluster sizes in ascending order.
func (r *Report) sizes() (sizes []int) {
	for _, s := range r.Series {
		sizes = append(sizes, s.Brokers)
	}
	slices.Sort(sizes)
	return slices.Compact(sizes)
}

func (r *Report) has(system string) bool {
	return slices.ContainsFunc(r.Series, func(s Series) bool { return len(s.Rounds[system]) > 0 })
}

// rows returns the rows with at least one result, in an order that does not depend on the order of
// the runs.
func (r *Report) rows() (rows []row) {
	for i := range measures {
		m := &measures[i]
		for _, kind := range m.kinds {
			for _, w := range workload.All {
				if w.Kind == kind && slices.ContainsFunc(r.Series, func(s Series) bool { return s.Workload == w.Name }) {
					rows = append(rows, row{m.section, w.Title + m.suffix, r.cells(w.Name, m)})
				}
			}
		}
	}
	return rows
}

func (r *Report) cells(name string, m *measure) (cells []cell) {
	for _, size := range r.sizes() {
		c := cell{new(Series), m}
		if i := slices.IndexFunc(r.Series, func(s Series) bool { return s.Workload == name && s.Brokers == size }); i >= 0 {
			c.Series = &r.Series[i]
		}
		cells = append(cells, c)
	}
	return cells
}
