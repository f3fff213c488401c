package real

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"troupe/gateway/client"
)

const (
	// firstScenarioClient numbers the clients of the scenarios apart from the others.
	firstScenarioClient = 400
	// scenarioTimeout limits each step of a scenario. The faults go on meanwhile.
	scenarioTimeout = 2 * settleTimeout
	// attemptTimeout limits one attempt at such a step, which may have reached a paused broker.
	attemptTimeout = 10 * time.Second
)

var (
	// errNotCovered means that a run has not tested something that it should have.
	errNotCovered = errors.New("not covered by the run")
	// errNotDelivered means that an acknowledged record has not reached a client that waits for it.
	errNotDelivered = errors.New("not delivered")
)

// scenario is a workload of a long run that has its own topic and its own checks.
type scenario interface {
	// name returns the name of the topic.
	name() string
	create(ctx context.Context, c *client.Client) error
	// start starts the clients. faulting ends after the last fault.
	start(ctx, faulting context.Context)
	// verify ends the workload in a healthy cluster, and checks it.
	verify(ctx context.Context) error
	// finish stops the clients, and completes the report.
	finish()
	// save writes the history to a file.
	save(path string) error
}

// createScenarios creates the scenarios and their topics.
func (r *run) createScenarios(ctx context.Context, c *client.Client) error {
	// The topic that is often deleted is the last, because a search of the topics ends at an error.
	for _, s := range []scenario{newIdleTopic(r), newScheduledQueue(r), newCounters(r, counterPace), newUndeletedTopic(r)} {
		if err := s.create(ctx, c); err != nil {
			return fmt.Errorf("topic %s: %w", s.name(), err)
		}
		r.scenarios = append(r.scenarios, s)
	}
	return nil
}

func (r *run) checkScenarios(ctx context.Context) error {
	for _, s := range r.scenarios {
		if err := s.verify(ctx); err != nil {
			return fmt.Errorf("topic %s: %w", s.name(), err)
		}
	}
	return nil
}

// gatewayList has the addresses of the brokers that stay for the whole run.
type gatewayList []string

// client returns a client that knows the brokers in a random order.
func (g gatewayList) client(options ...client.Option) *client.Client {
	shuffled := slices.Clone(g)
	rand.Shuffle(len(shuffled), func(i, j int) { shuffled[i], shuffled[j] = shuffled[j], shuffled[i] })
	c, err := client.New(append([]client.Option{client.WithBroker(shuffled...), client.WithClientName("torture"),
		client.WithRequestTimeout(attemptTimeout / 2), client.WithDeliveryTimeout(attemptTimeout / 2)}, options...)...)
	if err != nil {
		panic(err) // the options are constant
	}
	return c
}

// retry calls attempt, each time with a new client, until it succeeds. After scenarioTimeout it
// returns an error that wraps otherwise. Unlike run.until, it is safe to call during a resize.
func (g gatewayList) retry(ctx context.Context, otherwise error,
	attempt func(context.Context, *client.Client) error) error {
	for deadline := time.Now().Add(scenarioTimeout); ; sleep(ctx, 200*time.Millisecond) {
		c := g.client()
		limited, cancel := context.WithTimeout(ctx, attemptTimeout)
		err := attempt(limited, c)
		cancel()
		c.Close()
		switch {
		case err == nil || ctx.Err() != nil:
			return ctx.Err()
		case time.Now().After(deadline):
			return fmt.Errorf("%w after %v: %w", otherwise, scenarioTimeout, err)
		}
	}
}

// randomDuration returns a duration in a range.
func randomDuration(random *rand.Rand, low, high time.Duration) time.Duration {
	return low + time.Duration(random.Int64N(int64(high-low)+1))
}
