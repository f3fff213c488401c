package real

import (
	"context"
	"fmt"
)

// Action is something that the caller of Accompany does to its brokers.
type Action struct {
	Name string
	Do   func(context.Context) error
}

// Accompany writes to and reads from an existing cluster while each action runs as a stage, with a
// quiet stage before and after it, and checks the history. The cluster has three brokers, whose client
// addresses are gateways. They keep running afterwards.
func Accompany(ctx context.Context, c Config, gateways []string, actions ...Action) (*Report, error) {
	s := shape{partitions: 12, rate: 1000, filling: 500, gateways: gateways}
	stages := []stagePlan{{"before", (*run).wait}}
	for _, a := range actions {
		do := func(_ *run, ctx context.Context) error { return a.Do(ctx) }
		stages = append(stages, stagePlan{a.Name, do}, stagePlan{"after", (*run).wait})
	}
	return c.run(ctx, s, func(r *run, ctx context.Context) { r.runStages(ctx, stages) })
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
