package nats

import (
	"fmt"
	"io"
	"text/tabwriter"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/internal/stats"
)

// writeTable prints the medians of each system's rounds. A ratio is the median, over the rounds, of
// Troupe's rate divided by the row's. Troupe is the first system.
func writeTable(w io.Writer, systems [][]outcome, rate float64) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintf(t, "SYSTEM\tCLIENT\tSETTINGS\tDURABLE\tPRODUCED/s\tOURS/THEIRS\tCONSUMED/s\tOURS/THEIRS\tAT %.0f/s\tp50 ms\tp99 ms\n", rate)
	for _, rounds := range systems {
		o, baseline := rounds[0], systems[0]
		durable := "no"
		if o.Durable {
			durable = "yes"
		}
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", o.System, o.Client, o.Settings, durable,
			figure(rig.MeasuredMedian(rounds, produced), 0), ratio(baseline, rounds, produced),
			figure(rig.MeasuredMedian(rounds, consumed), 0), ratio(baseline, rounds, consumed),
			figure(rig.MeasuredMedian(rounds, func(o outcome) float64 { return o.Achieved }), 0),
			figure(rig.MeasuredMedian(rounds, func(o outcome) float64 { return o.P50 }), 2), figure(rig.MeasuredMedian(rounds, func(o outcome) float64 { return o.P99 }), 2))
	}
	if err := t.Flush(); err != nil {
		return err
	}
	for _, rounds := range systems {
		for _, o := range rounds {
			if o.Problem != "" {
				fmt.Fprintf(w, "%s, %s, %s: %s\n", o.System, o.Client, o.Settings, o.Problem)
			}
		}
	}
	return nil
}

func produced(o outcome) float64 { return o.Produce }
func consumed(o outcome) float64 { return o.Consume }

// figure formats a number, or a dash if it was not measured.
func figure(v float64, digits int) string {
	if v == 0 {
		return "-"
	}
	return fmt.Sprintf("%.*f", digits, v)
}

// ratio formats the median ratio of two systems' results in the same round.
func ratio[T any](baseline, theirs []T, of func(T) float64) string {
	var all []float64
	for i := range min(len(baseline), len(theirs)) {
		if a, b := of(baseline[i]), of(theirs[i]); a > 0 && b > 0 {
			all = append(all, a/b)
		}
	}
	v := stats.Median(all)
	switch {
	case v == 0:
		return "-"
	case v >= 20:
		return fmt.Sprintf("%.0f", v)
	}
	return fmt.Sprintf("%.2f", v)
}
