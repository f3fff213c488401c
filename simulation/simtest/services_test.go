package simtest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/gateway/client"
)

// effects runs a service through a scenario, and returns the effects that it had.
func effects(t *testing.T, scenario string, main func(p *Process, effect func(string))) (string, Result) {
	var all []string
	r := pass(t, scenario, func(s *Sim) error {
		s.Service("app", func(p *Process) {
			main(p, func(what string) { p.Effect(what, func() { all = append(all, what) }) })
		})
		s.Faults(3 * time.Second)
		return nil
	})
	return strings.Join(all, " "), r
}

func TestStoppedServiceCanFinishItsWork(t *testing.T) {
	for shutdown, want := range map[time.Duration]string{
		0: "start saved start", 5 * time.Second: "start saved start", 11 * time.Second: "start start",
	} {
		got, _ := effects(t, "topic orders\n1s stop app for 1s", func(p *Process, effect func(string)) {
			effect("start")
			<-p.Context().Done()
			time.Sleep(shutdown)
			c := connect(p)
			defer c.Close()
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			defer cancel()
			if c.ProduceSync(ctx, &client.Record{Topic: "orders"}) == nil {
				effect("saved")
			}
		})
		if got != want {
			t.Errorf("a shutdown of %v: got %q, want %q", shutdown, got, want)
		}
	}
}

func TestPanicDuringAStopIsANote(t *testing.T) {
	_, r := effects(t, "1s stop app for 1s", func(p *Process, _ func(string)) {
		<-p.Context().Done()
		panic(p.Context().Err())
	})
	if !slices.Contains(r.Notes, "after it was asked to stop, app panicked: context canceled") {
		t.Errorf("notes: %q", r.Notes)
	}
}

func TestCrashBetweenTwoEffects(t *testing.T) {
	for n, want := range map[int]string{1: "a", 2: "a b", 4: "a b c"} {
		got, r := effects(t, fmt.Sprintf("topic orders\n500ms crash app after %d effects for 1m", n), func(p *Process, effect func(string)) {
			c := connect(p)
			defer c.Close()
			time.Sleep(time.Second)
			effect("a")
			effect("b")
			effect("c")
			_ = c.ProduceSync(p.Context(), &client.Record{Topic: "orders"})
			time.Sleep(1800 * time.Millisecond)
			effect("late")
		})
		if got != want || (r.Produced == 1) != (n == 4) {
			t.Errorf("after %d effects: got %q and %d records, want %q", n, got, r.Produced, want)
		}
	}
}

func TestServerIsUnreachableWhileItIsDown(t *testing.T) {
	var got []string
	pass(t, "1500ms crash api for 1s", func(s *Sim) error {
		s.Service("api", func(p *Process) {
			l := must(p.Listen(":80"))
			if _, err := p.Listen("0.0.0.0:80"); err == nil {
				panic("the address is in use twice")
			}
			_ = http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "up") }))
		})
		s.Go("browser", func(p *Process) {
			for c := p.HTTPClient(); len(got) < 3; {
				time.Sleep(time.Second)
				if resp, err := c.Get("http://api/"); err == nil {
					got = append(got, string(must(io.ReadAll(resp.Body))))
				} else {
					got = append(got, errors.Unwrap(err).Error())
				}
			}
		})
		s.Faults(4 * time.Second)
		return nil
	})
	if want := []string{"up", "dial tcp api:80: connection refused", "up"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestCleanupRunsAfterTheGroupsHaveCaughtUp(t *testing.T) {
	var err error
	pass(t, shopSettings, func(s *Sim) error {
		l, closed := make(ledger, 40), make(chan struct{})
		go func() { <-closed }()
		s.Cleanup(func() { err = l.complete(); close(closed) })
		s.Go("shop", shop(len(l)))
		s.Sleep(3 * time.Second)
		s.Service("billing", l.biller(false))
		return s.Eventually(time.Minute, func() error {
			if slices.Max(l) == 0 {
				return errors.New("nothing is billed")
			}
			return nil
		})
	})
	if err != nil {
		t.Error(err)
	}
}

func TestIdleServicesFailOnlyIfNoSeedHasWork(t *testing.T) {
	for name, want := range map[string][]string{
		"idle":    {"violation  idle: ", `call s.Allow("idle")`, "records    0 produced"},
		"allowed": {"2 seeds passed", "note: idle: app wrote and received no record"},
		"once":    {"2 seeds passed", "records: 1 produced, 0 processed, 0 committed", "(seed 2)"},
	} {
		t.Run(name, func(t *testing.T) {
			o := testOptions(t)
			o.seeds = 2
			report, _ := explore(t, o, "topic orders", func(s *Sim) error {
				if name == "allowed" {
					s.Allow("idle")
				}
				s.Service("app", func(p *Process) {
					if name == "once" && s.Seed() == 1 {
						shop(1)(p)
					}
				})
				s.Sleep(500 * time.Millisecond)
				return nil
			})
			wantReport(t, report, want...)
		})
	}
}

func TestTraceShowsErrors(t *testing.T) {
	var trace strings.Builder
	Once(t, Config{Scenario: "1s kill a", Trace: &trace}, await(2*time.Second, func(p *Process) error {
		c := connect(p)
		defer c.Close()
		_, err := c.DescribeGroup(p.Context(), "missing")
		time.Sleep(1500 * time.Millisecond)
		_, _ = p.Dial(p.Context(), "tcp", p.Brokers()[0])
		return err
	}))
	wantReport(t, trace.String(), "at broker-a:9642: UNKNOWN_GROUP", "disconnected   broker-a:9642", "dial refused   broker-a:9092")
}

func TestSpinningOnAConnectionLetsTimePass(t *testing.T) {
	pass(t, "", await(0, func(p *Process) error {
		c, start := must(p.Dial(p.Context(), "tcp", p.Brokers()[0])), time.Now()
		for range 10_000 {
			_ = c.SetReadDeadline(time.Time{})
		}
		if time.Since(start) == 0 {
			return errors.New("the clock stood still")
		}
		return c.Close()
	}))
}
