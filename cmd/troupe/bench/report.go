package bench

import (
	"fmt"
	"io"
	"text/tabwriter"

	"github.com/dustin/go-humanize"
)

// Report is the output of one command: the load, the machine and the results.
type Report struct {
	Version     string      `json:"version"`
	Environment Environment `json:"environment"`
	Load        Load        `json:"load"`
	Results     []*Result   `json:"results"`
	// Found is the result of FindRate.
	Found *Found `json:"found,omitempty"`
	// MedianFsyncs is the median produce latency of the first result as a multiple of the measured fsync.
	MedianFsyncs float64 `json:"median_in_fsyncs,omitempty"`
}

// Found is the result of a rate search.
type Found struct {
	BoundMS float64 `json:"p99_bound_ms"`
	Rate    float64 `json:"rate_per_second"` // 0 if no tested rate stayed within the bound
}

// Finish computes the derived fields.
func (r *Report) Finish() {
	fsync := r.Environment.Fsync
	if len(r.Results) > 0 && r.Results[0].Produce != nil && fsync != nil && fsync.MedianMS > 0 {
		r.MedianFsyncs = r.Results[0].Produce.P50 / fsync.MedianMS
	}
}

// WriteHead prints the machine and the load as text.
func (r *Report) WriteHead(w io.Writer) {
	l := &r.Load
	r.Environment.Write(w)
	payload := "zero"
	if l.Random {
		payload = "random"
	}
	keys := "no keys"
	if l.Keys > 0 {
		keys = count(int64(l.Keys), "key")
	}
	fmt.Fprintf(w, "records   %d bytes, %s, %s, compression %s\n", l.RecordBytes, payload, keys, l.Compression)
	fmt.Fprintf(w, "client    %s, acks %s, batches of %s, linger %v; warm-up %v\n\n", count(int64(l.Clients), "connection"), l.Acks,
		humanize.IBytes(uint64(l.BatchBytes)), l.Linger, l.Warmup)
}

// Write prints the machine's description as text.
func (e *Environment) Write(w io.Writer) {
	fmt.Fprintf(w, "machine   %s, %s, kernel %s, %s, load average %.1f\n", e.CPU, count(int64(e.Cores), "core"), e.Kernel, e.Go, e.LoadAverage)
	if e.Fsync != nil {
		fmt.Fprintf(w, "fsync     median %.3f ms, p99 %.3f ms, appends of %d bytes in %s\n", e.Fsync.MedianMS, e.Fsync.P99MS, probeBytes,
			e.Fsync.Directory)
	}
	if e.Filesystem != "" {
		fmt.Fprintf(w, "data      %s on %s\n", e.FilesystemOf, e.Filesystem)
	}
}

// row is the format of one line of the results table.
const row = "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n"

// WriteResults prints a table with a line for each result and kind of latency.
func (r *Report) WriteResults(w io.Writer) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintf(t, "partitions\toffered/s\tachieved/s\tMB/s\terrors\tp50 ms\tp90\tp99\tp99.9\tp99.99\tmax\t \n")
	for _, one := range r.Results {
		offered := "max"
		if one.Offered > 0 {
			offered = humanize.Comma(int64(one.Offered))
		}
		if one.Kind == consume {
			offered = "-"
		}
		fmt.Fprintf(t, row, fmt.Sprint(one.Partitions), offered, humanize.Comma(int64(one.Achieved)), fmt.Sprintf("%.1f", one.Megabytes),
			humanize.Comma(one.Errors), ms(one.Produce, p50), ms(one.Produce, p90), ms(one.Produce, p99), ms(one.Produce, p999),
			ms(one.Produce, p9999), ms(one.Produce, pMax), "  "+one.Kind+note(one.Note))
		if e := one.EndToEnd; e != nil {
			fmt.Fprintf(t, row, "", "", "", "", "", ms(e, p50), ms(e, p90), ms(e, p99), ms(e, p999), ms(e, p9999), ms(e, pMax),
				"  end-to-end latency")
		}
	}
	if err := t.Flush(); err != nil {
		return err
	}
	r.writeRest(w)
	return nil
}

func (r *Report) writeRest(w io.Writer) {
	for _, one := range r.Results {
		if one.FirstError != "" {
			fmt.Fprintf(w, "%s; the first was: %s\n", count(one.Errors, "error"), one.FirstError)
		}
	}
	if len(r.Results) > 0 && r.Results[0].Late != nil {
		late := r.Results[0].Late
		fmt.Fprintf(w, "delay between scheduled and actual send time: median %.3f ms, p99 %.3f ms\n",
			late.P50, late.P99)
	}
	if stolen := r.stolen(); stolen >= stealWarning {
		fmt.Fprintf(w, "CPU steal was %.0f %%: other virtual machines on this host slowed down the benchmark\n",
			100*stolen)
	}
	if r.MedianFsyncs > 0 && r.Results[0].Offered > 0 {
		fmt.Fprintf(w, "median produce latency is %.1f times the median fsync latency\n", r.MedianFsyncs)
	}
	if f := r.Found; f != nil {
		fmt.Fprintf(w, "highest tested rate that kept p99 latency within %g ms: %s records/s\n",
			f.BoundMS, humanize.Comma(int64(f.Rate)))
	}
}

// stealWarning is the share of CPU steal that triggers a warning. Pauses of 15 ms that add up to 2
// % of the time affect every p99.
const stealWarning = 0.02

// stolen returns the highest CPU steal of all results.
func (r *Report) stolen() float64 {
	worst := 0.0
	for _, one := range r.Results {
		if one.Machine != nil {
			worst = max(worst, one.Machine.Stolen)
		}
	}
	return worst
}

func p50(l *Latency) float64   { return l.P50 }
func p90(l *Latency) float64   { return l.P90 }
func p99(l *Latency) float64   { return l.P99 }
func p999(l *Latency) float64  { return l.P999 }
func p9999(l *Latency) float64 { return l.P9999 }
func pMax(l *Latency) float64  { return l.Max }

// ms formats one percentile with about three digits.
func ms(l *Latency, pick func(*Latency) float64) string {
	switch {
	case l == nil:
		return "-"
	case pick(l) < 10:
		return fmt.Sprintf("%.2f", pick(l))
	}
	return fmt.Sprintf("%.0f", pick(l))
}

func note(text string) string {
	if text == "" {
		return ""
	}
	return ": " + text
}

// count formats a number with a singular or plural noun.
func count(n int64, thing string) string {
	if n == 1 {
		return "1 " + thing
	}
	return humanize.Comma(n) + " " + thing + "s"
}
