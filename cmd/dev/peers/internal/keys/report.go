package keys

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"troupe/cmd/internal/stats"
	"troupe/cmd/troupe/bench"
)

// report is the content of keys.json.
type report struct {
	Environment bench.Environment        `json:"environment"`
	Arguments   []string                 `json:"arguments"`
	Machine     map[string]bench.Machine `json:"machine"` // by row
	Rounds      map[string][]float64     `json:"rounds"`  // by measurement
	Figures     []figure                 `json:"figures"`
}

// figure is a line of the table.
type figure struct {
	Name     string `json:"name"`
	Result   string `json:"result"`
	Range    string `json:"range,omitempty"` // of the rounds
	Required string `json:"required,omitempty"`
	Missed   bool   `json:"missed,omitempty"`
}

// bound is a required figure. The zero value requires nothing.
type bound struct {
	relation string
	limit    float64
	holds    func(float64) bool
}

func atMost(limit float64) bound {
	return bound{"≤", limit, func(v float64) bool { return v <= limit }}
}
func atLeast(limit float64) bound {
	return bound{"≥", limit, func(v float64) bool { return v >= limit }}
}
func below(limit float64) bound { return bound{"<", limit, func(v float64) bool { return v < limit }} }

// record adds a round to a measurement.
func (r *report) record(name string, value float64) { r.Rounds[name] = append(r.Rounds[name], value) }

// show adds the median of a measurement to the table. format is for one number.
func (r *report) show(name, format string, required bound) {
	rounds := r.Rounds[name]
	f := r.showValue(name, format, stats.Median(slices.Clone(rounds)), required)
	f.Range = fmt.Sprintf(format+" to "+format, slices.Min(rounds), slices.Max(rounds))
}

// showRatio shows the quotients of two measurements, round by round.
func (r *report) showRatio(name, dividend, divisor string, required bound) {
	for i, v := range r.Rounds[dividend] {
		r.record(name, v/r.Rounds[divisor][i])
	}
	r.show(name, "%.3f", required)
}

func (r *report) showValue(name, format string, value float64, required bound) *figure {
	f := figure{Name: name, Result: fmt.Sprintf(format, value)}
	if required.holds != nil {
		f.Required, f.Missed = fmt.Sprint(required.relation, " ", required.limit), !required.holds(value)
	}
	r.Figures = append(r.Figures, f)
	return &r.Figures[len(r.Figures)-1]
}

func (r *report) showAbsent(name, why string) {
	r.Figures = append(r.Figures, figure{Name: name, Result: "not measured: " + why})
}

// print prints the table, and returns an error for each missed figure.
func (r *report) print(out io.Writer) (missed error) {
	fmt.Fprintln(out, "\n| Figure | Result | Rounds | Required | |\n|---|--:|--:|--:|---|")
	for _, f := range r.Figures {
		verdict := ""
		if f.Missed {
			verdict, missed = "MISSED", errors.Join(missed, fmt.Errorf("%s: %s, but must be %s", f.Name, f.Result, f.Required))
		} else if f.Required != "" {
			verdict = "met"
		}
		fmt.Fprintf(out, "| %s | %s | %s | %s | %s |\n", f.Name, f.Result, f.Range, f.Required, verdict)
	}
	return missed
}

// count formats a number of records.
func count(n int) string {
	if n >= 1e6 {
		return fmt.Sprintf("%g million", float64(n)/1e6)
	}
	return fmt.Sprint(n)
}
