package nats

import (
	"fmt"
	"io"
	"text/tabwriter"

	"troupe/cmd/dev/peers/internal/rig"
)

// writeTable prints the medians of each system's rounds. Ratios compare with Troupe in the same
// round and over the same protocol, or over its native protocol if Troupe does not speak that one.
func (f *smallFlags) writeTable(w io.Writer, rows []*smallRow) error {
	fmt.Fprintf(w, "\n%d clients, each with one %d-byte record in flight\n\n", f.clients, f.bytes)
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintf(t, "SYSTEM\tPROTOCOL\tSETTINGS\tDURABLE\t%d PARTITIONS/s\tOURS/THEIRS\tp50 ms\tp99 ms\tSERVER µs\t%d PARTITIONS/s\tOURS/THEIRS\tCREATED s\n",
		fewPartitions, f.partitions)
	for _, r := range rows {
		baseline := rows[0]
		for _, other := range rows {
			if other.System == baseline.System && other.Protocol == r.Protocol {
				baseline = other
			}
		}
		durable := "no"
		if r.Durable {
			durable = "yes"
		}
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", r.System, r.Protocol, r.Settings, durable,
			figure(rig.MeasuredMedian(r.Few, perSecond), 0), ratio(baseline.Few, r.Few, perSecond), figure(rig.MeasuredMedian(r.Few, func(f smallFigure) float64 { return f.P50 }), 1),
			figure(rig.MeasuredMedian(r.Few, func(f smallFigure) float64 { return f.P99 }), 1), figure(rig.MeasuredMedian(r.Few, func(f smallFigure) float64 { return f.CPU }), 1),
			figure(rig.MeasuredMedian(r.Many, perSecond), 0), ratio(baseline.Many, r.Many, perSecond), figure(r.Created, 1))
	}
	if err := t.Flush(); err != nil {
		return err
	}
	for _, r := range rows {
		if r.Problem != "" {
			fmt.Fprintf(w, "%s, %s, %s: %s\n", r.System, r.Protocol, r.Settings, r.Problem)
		}
	}
	return nil
}

func perSecond(f smallFigure) float64 { return f.PerSecond }
