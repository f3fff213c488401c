package idle

import (
	"fmt"
	"io"
	"slices"
	"text/tabwriter"
	"time"

	"troupe/cmd/internal/stats"
	"troupe/cmd/troupe/bench"
)

// report is the content of idle.json.
type report struct {
	Environment bench.Environment `json:"environment"`
	Arguments   []string          `json:"arguments"`
	Figures     []figure          `json:"figures"`

	began time.Time
}

type figure struct {
	Row    string  `json:"row"`
	Name   string  `json:"name"`
	System string  `json:"system"`
	Round  int     `json:"round"`
	Value  float64 `json:"value"`
}

func rounded(v float64) string {
	switch {
	case v >= 100:
		return fmt.Sprintf("%.0f", v)
	case v >= 10:
		return fmt.Sprintf("%.1f", v)
	}
	return fmt.Sprintf("%.2f", v)
}

// values returns a system's values of the figure that has the row and name of like.
func (r *report) values(like figure, system string) (values []float64) {
	for _, f := range r.Figures {
		if f.Row == like.Row && f.Name == like.Name && f.System == system {
			values = append(values, f.Value)
		}
	}
	return values
}

// write prints a line for each figure: every system's median and range, and the first system's
// median divided by each of the others.
func (r *report) write(out io.Writer, systems []system) error {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprint(table, "row\tfigure")
	for _, s := range systems {
		fmt.Fprintf(table, "\t%s", s.name)
	}
	for _, s := range systems[1:] {
		fmt.Fprintf(table, "\t%s/%s", systems[0].name, s.name)
	}
	fmt.Fprintln(table)
	for i, f := range r.Figures {
		if slices.ContainsFunc(r.Figures[:i], func(e figure) bool { return e.Row == f.Row && e.Name == f.Name }) {
			continue
		}
		first, cells, ratios := r.values(f, systems[0].name), "", ""
		for j, s := range systems {
			values, cell, ratio := r.values(f, s.name), "-", "-"
			median := stats.Median(values)
			if len(values) > 0 {
				cell = rounded(median)
			}
			if len(values) > 1 {
				cell += fmt.Sprintf(" (%s to %s)", rounded(slices.Min(values)), rounded(slices.Max(values)))
			}
			if len(first) > 0 && median != 0 {
				ratio = rounded(stats.Median(first) / median)
			}
			if cells += "\t" + cell; j > 0 {
				ratios += "\t" + ratio
			}
		}
		fmt.Fprintf(table, "%s\t%s%s%s\n", f.Row, f.Name, cells, ratios)
	}
	return table.Flush()
}
