package console

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"troupe/partitions/catalog"
)

// chart is a line chart of one series. The same data is available as text and as a table.
type chart struct {
	Title, Unit string
	Path        string // SVG path in a 600 by 100 box; "" if there are fewer than two samples
	Top         int64  // value at the top of the y axis, which starts at 0
	From, Until string // ends of the x axis
	Latest      string // "" if the newest sample is unknown
	Min, Max    int64
	Rows        []chartRow
	OverLimit   bool // the cluster is too large to sample
}

type chartRow struct {
	Time, Value string
}

// maxChartRows is the number of evenly spaced samples in a chart's table.
const maxChartRows = 13

// throughputChart shows the records produced per second to a topic, or to all topics that the user
// may describe if topic is "".
func (v *visit) throughputChart(topic string) *chart {
	return newChart("Throughput", "records/s", &v.throughput, func(k seriesKey) bool {
		return (topic == "" || k.topic == topic) && v.mayDescribe(catalog.ResourceTopic, k.topic)
	})
}

// lagChart shows the total lag of a group in a topic; "" matches all that the user may describe.
func (v *visit) lagChart(group, topic string) *chart {
	return newChart("Consumer lag", "records", &v.lag, func(k seriesKey) bool {
		return (group == "" || k.group == group) && (topic == "" || k.topic == topic) &&
			v.mayDescribe(catalog.ResourceGroup, k.group) && v.mayDescribe(catalog.ResourceTopic, k.topic)
	})
}

func newChart(title, unit string, h *history, match func(seriesKey) bool) *chart {
	points, overLimit := h.sum(match)
	c := &chart{Title: title, Unit: unit, Min: math.MaxInt64, OverLimit: overLimit}
	first := slices.IndexFunc(points, func(p point) bool { return !math.IsNaN(p.value) })
	if first < 0 || first == len(points)-1 {
		return c
	}
	points = points[first:]
	for _, p := range points {
		if !math.IsNaN(p.value) {
			c.Min, c.Max = min(c.Min, int64(math.Round(p.value))), max(c.Max, int64(math.Round(p.value)))
		}
	}
	start, end := points[0], points[len(points)-1]
	c.Top, c.From, c.Until, c.Latest = axisTop(c.Max), start.clock(), end.clock(), end.text()

	var path strings.Builder
	width, gap := max(1, float64(end.time.Sub(start.time))), true
	for _, p := range points {
		x, y := 600*float64(p.time.Sub(start.time))/width, 100-100*min(1, p.value/float64(c.Top))
		switch {
		case math.IsNaN(p.value):
		case gap: // "h0" draws a dot for a sample between two gaps
			fmt.Fprintf(&path, "M%.1f %.1fh0", x, y)
		default:
			fmt.Fprintf(&path, "L%.1f %.1f", x, y)
		}
		gap = math.IsNaN(p.value)
	}
	c.Path = path.String()

	step := (len(points) + maxChartRows - 1) / maxChartRows
	for i := len(points) - 1; i >= 0; i -= step {
		c.Rows = append(c.Rows, chartRow{points[i].clock(), points[i].text()})
	}
	return c
}

func (p point) clock() string { return p.time.UTC().Format("15:04:05") }

func (p point) text() string {
	if math.IsNaN(p.value) {
		return ""
	}
	return count(int64(math.Round(p.value)))
}

// axisTop rounds up to an even number with at most two significant digits, so that the grid line in
// the middle has a round value too.
func axisTop(n int64) int64 {
	unit := int64(1)
	for n/unit >= 20 {
		unit *= 10
	}
	return max(2, (n/(2*unit)+min(1, n%(2*unit)))*2*unit)
}

// Middle returns the value of the grid line in the middle.
func (c *chart) Middle() int64 { return c.Top / 2 }
