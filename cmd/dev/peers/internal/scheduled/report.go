package scheduled

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"troupe/cmd/internal/stats"
	"troupe/cmd/troupe/bench"
)

// report is the content of scheduled.json.
type report struct {
	Environment bench.Environment              `json:"environment"`
	Arguments   []string                       `json:"arguments"`
	Systems     map[string]map[string]*outcome `json:"systems"` // by system and row
}

// outcome is one row's result on one system.
type outcome struct {
	Figures map[string][]float64 `json:"figures"` // round by round
	Problem string               `json:"problem,omitempty"`
	Machine bench.Machine        `json:"machine"`
}

func (o *outcome) note(figure string, v float64) { o.Figures[figure] = append(o.Figures[figure], v) }

// lines are the table's lines. A target has the operator =, <, <= or >=, and applies to Troupe.
var lines = []struct {
	row, figure, label string
	decimals           int
	operator           string
	target             float64
}{
	{"lateness", "records", "records", 0, "", 0},
	{"lateness", "early", "early", 0, "=", 0},
	{"lateness", "missing", "missing", 0, "=", 0},
	{"lateness", "repeated", "repeated", 0, "", 0},
	{"lateness", "p50_ms", "p50, ms", 1, "", 0},
	{"lateness", "p99_ms", "p99, ms", 1, "<=", 100},
	{"lateness", "max_ms", "max, ms", 1, "", 0},
	{"lateness", "bytes_ratio", "bytes to the consumer / bytes of values", 2, "<=", 3},
	{"lateness", "cpu_seconds", "CPU of all brokers, s", 1, "", 0},
	{"lateness", "peak_mb", "peak memory of a broker, MB", 0, "", 0},
	{"waiting", "records", "records due tomorrow", 0, "", 0},
	{"waiting", "load_seconds", "time to load and admit them, s", 1, "", 0},
	{"waiting", "empty_p50_ms", "job in the empty queue, p50, ms", 1, "", 0},
	{"waiting", "empty_p99_ms", "job in the empty queue, p99, ms", 1, "", 0},
	{"waiting", "behind_p50_ms", "job behind them, p50, ms", 1, "", 0},
	{"waiting", "behind_p99_ms", "job behind them, p99, ms", 1, "", 0},
	{"waiting", "p99_ratio", "p99 behind / p99 empty", 2, "<=", 2},
	{"waiting", "growth_mb", "growth of a broker's memory, MB", 0, "<", 100},
	{"waiting", "peak_growth_mb", "the same at its peak, MB", 0, "", 0},
	{"waiting", "plain_growth_mb", "the same from plain writes alone, MB", 0, "", 0},
	{"waiting", "resume_seconds", "kill -9 to the next delivery, s", 2, "<=", 5},
	{"waiting", "failover_max_ms", "max lateness after the kill, ms", 0, "", 0},
	{"waiting", "read_bytes_mb", "survivors' disk reads (read_bytes), MB", 1, "<=", 20},
	{"waiting", "rchar_mb", "their reads with sockets (rchar), MB", 1, "", 0},
	{"waiting", "early", "early", 0, "=", 0},
	{"waiting", "missing", "missing", 0, "=", 0},
	{"waiting", "repeated", "repeated", 0, "", 0},
	{"burst", "records", "records", 0, "", 0},
	{"burst", "plain_per_second", "plain, records/s", 0, "", 0},
	{"burst", "due_per_second", "due at once, records/s", 0, "", 0},
	{"burst", "rate_ratio", "due at once / plain", 2, ">=", 0.5},
}

func (r *report) median(system, row, figure string) (float64, bool) {
	if o := r.Systems[system][row]; o != nil && len(o.Figures[figure]) > 0 {
		return stats.Median(o.Figures[figure]), true
	}
	return 0, false
}

// write prints the table, without the lines that no system has a figure for.
func (r *report) write(out io.Writer, systems []string) error {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintf(table, "ROW\tFIGURE\t%s\tTARGET\n", strings.ToUpper(strings.Join(systems, "\t")))
	for _, l := range lines {
		cells, measured, target := "", false, ""
		for _, system := range systems {
			if v, ok := r.median(system, l.row, l.figure); ok {
				cells, measured = cells+fmt.Sprintf("%.*f\t", l.decimals, v), true
			} else {
				cells += "-\t"
			}
		}
		if v, ok := r.median("troupe", l.row, l.figure); ok && l.operator != "" {
			target = fmt.Sprint(l.operator, " ", l.target)
			met := v == l.target && strings.HasSuffix(l.operator, "=") ||
				v < l.target && l.operator[0] == '<' || v > l.target && l.operator[0] == '>'
			if peer, ok := r.median("nats", l.row, l.figure); ok && l.figure == "p99_ms" {
				target, met = target+" and <= NATS", met && v <= peer
			}
			target += map[bool]string{true: ": met", false: ": MISSED"}[met]
		}
		if measured {
			fmt.Fprintf(table, "%s\t%s\t%s%s\n", l.row, l.label, cells, target)
		}
	}
	return table.Flush()
}
