package volume

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"troupe/cmd/internal/stats"
	"troupe/cmd/troupe/bench"
)

// volumeReport is the content of volume.json.
type volumeReport struct {
	Environment bench.Environment `json:"environment"`
	FileSystem  string            `json:"file_system"`
	Java        int               `json:"java_version,omitempty"`
	Arguments   []string          `json:"arguments"`
	Runs        []volumeResult    `json:"runs"`
}

type volumeResult struct {
	Row     string     `json:"row"`
	System  string     `json:"system"`
	Round   int        `json:"round"`
	Figures runFigures `json:"figures"`
}

// runFigures are the results of a run. All runs of a group of rows have the same names, in one order.
type runFigures []runFigure

type runFigure struct {
	Name  string  `json:"name"`
	Value float64 `json:"value"`
}

func (f *runFigures) add(name string, value float64) { *f = append(*f, runFigure{name, value}) }

// String returns the figures in one line.
func (f runFigures) String() string {
	var parts []string
	for _, figure := range f {
		parts = append(parts, figure.Name+" "+rounded(figure.Value))
	}
	return strings.Join(parts, ", ")
}

func rounded(v float64) string {
	switch {
	case v >= 1000:
		return fmt.Sprintf("%.0f", v)
	case v >= 10:
		return fmt.Sprintf("%.1f", v)
	}
	return fmt.Sprintf("%.2f", v)
}

// medians returns the median of each figure of a system in a row, and the number of its runs.
func (r *volumeReport) medians(row, system string) (medians runFigures, n int) {
	runs := slices.DeleteFunc(slices.Clone(r.Runs), func(v volumeResult) bool { return v.Row != row || v.System != system })
	if len(runs) == 0 {
		return nil, 0
	}
	for i, figure := range runs[0].Figures {
		var values []float64
		for _, run := range runs {
			values = append(values, run.Figures[i].Value)
		}
		medians.add(figure.Name, stats.Median(values))
	}
	return medians, len(runs)
}

// write prints a table for each group of rows: the medians of each system, and those of the first
// system divided by them.
func (r *volumeReport) write(out io.Writer, systems []volumeSystem) error {
	table, group := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0), ""
	for _, row := range volumeRows {
		first, _ := r.medians(row.name, systems[0].name)
		for i, s := range systems {
			medians, n := r.medians(row.name, s.name)
			if n == 0 {
				continue
			}
			var names, values, ratios string
			for j, figure := range medians {
				names, values, ratios = names+"\t"+figure.Name, values+"\t"+rounded(figure.Value), ratios+"\t"
				if first != nil && figure.Value != 0 {
					ratios += rounded(first[j].Value / figure.Value)
				}
			}
			if group != row.group {
				group = row.group
				fmt.Fprintf(table, "\n%s\tsystem\truns%s\n", r.FileSystem, names)
			}
			fmt.Fprintf(table, "%s\t%s\t%d%s\n", row.name, s.name, n, values)
			if i > 0 && first != nil {
				fmt.Fprintf(table, "\t%s/%s\t%s\n", systems[0].name, s.name, ratios)
			}
		}
	}
	return table.Flush()
}
