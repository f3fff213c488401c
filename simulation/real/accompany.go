package real

import (
	"context"
	"fmt"
)

// Accompany writes to and reads from an existing cluster while action runs as a stage with the
// given name, and checks the history. The cluster has three brokers, whose client addresses are
// gateways. They keep running afterwards.
func Accompany(ctx context.Context, c Config, gateways []string, name string, action func(context.Context) error) (*Report, error) {
	s := shape{partitions: 12, rate: 1000, filling: 500, gateways: gateways}
	return c.run(ctx, s, func(r *run, ctx context.Context) {
		r.runStages(ctx, []stagePlan{{"before", (*run).wait}, {name, func(*run, context.Context) error { return action(ctx) }}, {"after", (*run).wait}})
	})
}

// attach connects to the existing brokers and creates the topic.
func (r *run) attach(ctx context.Context) error {
	r.network = openNetwork(0, false)
	for i, gateway := range r.shape.gateways {
		b := &broker{name: fmt.Sprintf("broker-%d", i+1), gateway: gateway}
		if err := b.await(ctx); err != nil {
			return err
		}
		r.brokers = append(r.brokers, b)
	}
	return r.create(ctx)
}
