package real

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"troupe/cmd/dev/released"
	"troupe/gateway/client"
	"troupe/simulation/testenv"
)

// mixedTime exceeds both the time after which /readyz stops waiting for brokers that it does not reach,
// and the time after which the feature level rises.
const mixedTime = 13 * time.Second

// TestRollingUpgradeAcrossPeerProtocols restarts one broker at a time, although this version cannot
// connect to the last release.
func TestRollingUpgradeAcrossPeerProtocols(t *testing.T) {
	testenv.Long(t)
	last, err := released.Last.Program(t.Context())
	if errors.Is(err, released.ErrAbsent) {
		testenv.Missing(t, "%v", err)
	} else if err != nil {
		t.Fatal(err)
	}
	upgrading := func(i int) func(*run, context.Context) error {
		return func(r *run, ctx context.Context) error { return r.restartWith(ctx, r.brokers[i], r.config.current()) }
	}
	runAndCheck(t, func(ctx context.Context, c Config) (*Report, error) {
		s := shape{places: brokers, partitions: 6, rate: 200, filling: 200, secret: true, program: Config{Binary: last}.current()}
		return c.run(ctx, s, func(r *run, ctx context.Context) {
			r.runStages(ctx, []stagePlan{
				{"released", (*run).wait},
				{"first", upgrading(0)},
				{"one new", (*run).checkNewMinority},
				{"second", upgrading(1)},
				{"two new", (*run).checkNewMajority},
				{"third", upgrading(2)},
				{"healthy", (*run).awaitHealthy},
				{"raised", (*run).raised},
			})
		})
	}, time.Second)
}

// checkNewMinority checks that the first broker is never ready and says why, and that the others serve.
func (r *run) checkNewMinority(ctx context.Context) error {
	b := r.brokers[0]
	for began := time.Now(); time.Since(began) < mixedTime && ctx.Err() == nil; sleep(ctx, 100*time.Millisecond) {
		last := time.Since(began) > mixedTime/2 // gossip has long found the others
		for _, purpose := range []string{"", "routing", "clients", "restart", "kubernetes"} {
			err := b.pollReadiness(ctx, purpose, "responding", func(status int, body string) (bool, error) {
				if status == http.StatusOK || last && !strings.Contains(body, "UPGRADING.md") {
					return false, fmt.Errorf("/readyz?for=%s after %v: %s", purpose, time.Since(began), body)
				}
				return true, nil
			})
			if err != nil {
				return err
			}
		}
	}
	if log, err := os.ReadFile(b.log); !strings.Contains(string(log), "UPGRADING.md") {
		return errors.Join(fmt.Errorf("%s has not logged the remedy: %s", b.name, b.logTail()), err)
	}
	return errors.Join(r.statusHas(ctx, b, "UPGRADING.md"), r.awaitServing(ctx))
}

// checkNewMajority checks that the first two brokers serve, and that the feature level waits for the third.
func (r *run) checkNewMajority(ctx context.Context) error {
	for began := time.Now(); time.Since(began) < mixedTime; {
		if err := r.awaitServing(ctx); err != nil {
			return err
		}
	}
	for _, b := range r.brokers[:2] {
		err := b.pollReadiness(ctx, "clients", "ready", func(status int, _ string) (bool, error) { return status == http.StatusOK, nil })
		if err != nil {
			return err
		}
	}
	return r.statusHas(ctx, r.brokers[0], "UPGRADING.md", "feature level 30;", "runs an older version")
}

// awaitServing waits until every partition has acknowledged a new write.
func (r *run) awaitServing(ctx context.Context) error {
	since := r.chronicle.now()
	return r.until(ctx, settleTimeout, errMajorityLost, func(context.Context, *client.Client) string {
		if silent := r.load.silent(since); len(silent) > 0 {
			return fmt.Sprintf("partitions %v do not acknowledge any writes", silent)
		}
		return ""
	})
}

// statusHas checks that `troupe cluster status` fails on a broker, and prints some texts.
func (r *run) statusHas(ctx context.Context, b *broker, texts ...string) error {
	output, err := exec.CommandContext(ctx, r.config.Binary, "cluster", "status", "--broker", b.gateway).CombinedOutput()
	r.tracef(b.name, "%s", output)
	for _, want := range texts {
		if err == nil || !strings.Contains(string(output), want) {
			return errors.Join(fmt.Errorf("the status on %s must fail with %q: %s", b.name, want, output), err)
		}
	}
	return nil
}
