package experiment

import (
	"context"
	"errors"
	"fmt"
	"io"
	"text/tabwriter"
	"time"

	"troupe/cmd/internal/stats"
	"troupe/cmd/troupe/bench"
	"troupe/gateway/tools/display"
)

// RequestFigures hold the results for clients with one request in flight, as medians of all rounds.
type RequestFigures struct {
	Clients     int         `json:"clients"`
	Partitions  int32       `json:"partitions"`
	RecordBytes int         `json:"record_bytes"`
	Records     RequestCost `json:"records"` // one record and its acknowledgement at a time
	Pings       RequestCost `json:"pings"`
	Ratio       float64     `json:"records_to_pings"` // of their rates, in the same round
}

// RequestCost is the rate, latency and CPU cost of one kind of request.
type RequestCost struct {
	PerSecond float64 `json:"per_second"`
	P50       float64 `json:"p50_ms"`
	P99       float64 `json:"p99_ms"`
	CPU       float64 `json:"broker_cpu_us"` // per request
}

// Write prints the figures as text.
func (f *RequestFigures) Write(w io.Writer) {
	fmt.Fprintf(w, "  %s, each with one request in flight, producing %d-byte records to %s\n",
		display.Plural(int64(f.Clients), "connection"), f.RecordBytes,
		display.Plural(int64(f.Partitions), "partition"))
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintf(t, "  \trequests/s\tp50 ms\tp99 ms\tbroker CPU µs/request\t\n")
	for _, r := range []struct {
		name string
		of   RequestCost
	}{{"records", f.Records}, {"pings", f.Pings}} {
		fmt.Fprintf(t, "  %s\t%.0f\t%.1f\t%.1f\t%.1f\t\n", r.name, r.of.PerSecond, r.of.P50, r.of.P99, r.of.CPU)
	}
	t.Flush()
	fmt.Fprintf(w, "  the rate of Produce requests is %.2f times that of Ping requests\n", f.Ratio)
}

func measureRequests(ctx context.Context, m *Many) (_ Figures, err error) {
	f := &RequestFigures{Clients: m.Clients, Partitions: m.partitionsOr(6), RecordBytes: m.RecordBytes}
	b, err := StartBroker(ctx, m.In, f.Partitions)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, b.Remove()) }()
	if err := errors.Join(b.createTopic(ctx), b.awaitLeaders(ctx, int64(f.Partitions))); err != nil {
		return nil, err
	}
	batch, err := bench.BatchOf(bench.NewPayload(m.RecordBytes, true, 0), 1)
	if err != nil {
		return nil, err
	}
	connections, err := bench.Connect(ctx, bench.Protocols()[0], b.Gateway, m.Clients)
	if err != nil {
		return nil, err
	}
	defer connections.Close()
	kinds := [2][]bench.Request{connections.Writes(measuredTopic, f.Partitions, batch), connections.Ping()}
	var costs [2]requestCosts
	err = interleave(1, m.Pairs, func(round, which int) error {
		one, err := b.requestCost(ctx, connections, kinds[which], m.Duration)
		if round >= 0 {
			costs[which] = append(costs[which], one)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	f.Records, f.Pings = costs[0].median(), costs[1].median()
	f.Ratio = stats.Median(ratios(costs[0].each(perSecond), costs[1].each(perSecond), 1))
	return f, nil
}

// requestCost measures one kind of request once.
func (b *Broker) requestCost(ctx context.Context, c *bench.Connections, kind []bench.Request, duration time.Duration) (cost RequestCost, err error) {
	cost.CPU, err = b.costOf(ctx, func() (int64, error) {
		got, err := c.Run(ctx, kind, duration)
		if err != nil {
			return 0, err
		}
		cost.PerSecond, cost.P50, cost.P99 = got.PerSecond, got.Latency.P50, got.Latency.P99
		return got.Requests, nil
	})
	return cost, err
}

// requestCosts holds one RequestCost per round.
type requestCosts []RequestCost

func perSecond(c RequestCost) float64 { return c.PerSecond }

func (all requestCosts) each(figure func(RequestCost) float64) (figures []float64) {
	for _, c := range all {
		figures = append(figures, figure(c))
	}
	return figures
}

// median returns the median of each figure.
func (all requestCosts) median() RequestCost {
	return RequestCost{
		PerSecond: stats.Median(all.each(perSecond)),
		P50:       stats.Median(all.each(func(c RequestCost) float64 { return c.P50 })),
		P99:       stats.Median(all.each(func(c RequestCost) float64 { return c.P99 })),
		CPU:       stats.Median(all.each(func(c RequestCost) float64 { return c.CPU })),
	}
}
