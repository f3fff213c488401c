package simtest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/simulation/testenv"
)

func TestCorrectConsumerSurvivesDrawnFaults(t *testing.T) {
	seeds := uint64(10)
	if testenv.Reduced() {
		seeds = 1
	}
	for seed := uint64(1); seed <= seeds; seed++ {
		r := pass(t, fmt.Sprintln(shopSettings, "seed", seed), billing(false, 8*time.Second))
		if !strings.Contains(r.Scenario, " for ") {
			t.Errorf("the seed drew no fault:\n%s", r.Scenario)
		}
	}
}

func TestCrashLosesWorkThatWasCommittedEarly(t *testing.T) {
	r := Once(t, Config{Scenario: shopSettings + "1500ms crash billing for 100ms"}, billing(true, 2*time.Second))
	if r.Check != "lost" || !strings.Contains(r.Err.Error(), "orders/") {
		t.Errorf("check %q: %v", r.Check, r.Err)
	}
}

func TestCrashAndExit(t *testing.T) {
	var events []string
	pass(t, "1s crash worker for 2s", func(s *Sim) error {
		start := time.Now()
		note := func(what string) {
			events = append(events, fmt.Sprint(time.Since(start).Round(time.Second/2), " ", what))
		}
		s.Service("worker", func(p *Process) {
			p.Effect("start", func() { note("start") })
			select {
			case <-time.After(1500 * time.Millisecond):
			case <-p.Context().Done():
				if _, err := p.Dial(context.Background(), "tcp", p.Brokers()[0]); err == nil {
					note("dial after the crash")
				}
			}
			p.Effect("end", func() { note("end") })
		})
		s.Faults(6 * time.Second)
		return nil
	})
	if want := []string{"0s start", "3s start", "4.5s end", "5.5s start"}; !slices.Equal(events, want) {
		t.Errorf("got %q, want %q", events, want)
	}
}

func TestEndOfFaultsRestartsEverything(t *testing.T) {
	pass(t, "0s unplug a\n0s crash worker for 1h\n0s isolate worker for 1h", func(s *Sim) error {
		problem := errors.New("no ping")
		s.Service("worker", func(p *Process) {
			c := connect(p)
			defer c.Close()
			_, err := c.Ping(p.Context())
			p.Effect("ping", func() { problem = err })
		})
		s.Faults(time.Second)
		return s.Eventually(10*time.Second, func() error { return problem })
	})
}

func TestMovePartitionsNeedsNoSessionTimeout(t *testing.T) {
	var owned []int // by the second consumer, after each change
	pass(t, shopSettings+"6s move-partitions one for 7s", func(s *Sim) error {
		long, count := client.GroupSession(5*time.Minute), 0
		s.Service("one", ledger{}.biller(false, long))
		s.Service("two", ledger{}.biller(false, long,
			client.GroupAssigned(func(p map[string][]int32) { count += len(p["orders"]); owned = append(owned, count) }),
			client.GroupRevoked(func(p map[string][]int32, _ bool) { count -= len(p["orders"]); owned = append(owned, count) })))
		s.Sleep(time.Second)
		s.Faults(20 * time.Second)
		return nil
	})
	if len(owned) < 3 || !slices.Equal(owned[len(owned)-3:], []int{1, 2, 1}) {
		t.Errorf("the other consumer had %v partitions, want 1, 2 and 1 at the end", owned)
	}
}

func TestTransactionsCopyExactlyOnce(t *testing.T) {
	testenv.Long(t)
	copier := func(p *Process) {
		ctx, c := p.Context(), connect(p, client.WithTransactionalID(p.Name()))
		defer c.Close()
		g, err := c.Group(ctx, "copying", []string{"orders"}, client.GroupSession(6*time.Second))
		if err != nil {
			return
		}
		defer g.Close()
		for err == nil {
			err = g.Transact(ctx, func(tx *client.Tx, f client.Fetches) error {
				for r := range f.Records() {
					if err := tx.Produce(ctx, &client.Record{Topic: "invoices", Value: r.Value}); err != nil {
						return err
					}
					p.Processed(r.Topic, r.Partition, int64(r.Offset))
				}
				return nil
			})
		}
	}
	for seed := 1; seed <= 4; seed++ {
		pass(t, fmt.Sprintln(shopSettings, "topic invoices\nseed", seed), func(s *Sim) error {
			l := make(ledger, 150)
			s.ExactlyOnce()
			s.Go("shop", shop(len(l)))
			s.Service("copier-1", copier)
			s.Service("copier-2", copier)
			s.Faults(8 * time.Second)
			s.Go("audit", func(p *Process) {
				c := connect(p)
				defer c.Close()
				_ = c.Consume(p.Context(), "invoices", client.FromStart())
				for p.Context().Err() == nil {
					for r := range c.Poll(p.Context()).Records() {
						p.Effect("audit", func() { l[must(strconv.Atoi(string(r.Value)))]++ })
					}
				}
			})
			err := s.Eventually(2*time.Minute, l.complete)
			if n := slices.Max(l); n > 1 {
				return fmt.Errorf("an order has %d invoices", n)
			}
			return err
		})
	}
}

func TestQueueRedeliversAfterACrash(t *testing.T) {
	testenv.Long(t)
	pass(t, shopSettings+"1s crash worker for 1s\n1s unplug b for 1s", func(s *Sim) error {
		l := make(ledger, 40)
		s.Go("shop", shop(len(l)))
		s.Service("worker", func(p *Process) {
			c := connect(p)
			defer c.Close()
			if q, err := c.Queue(p.Context(), "bills", []string{"orders"}); err == nil {
				_ = q.Work(p.Context(), 4, func(_ context.Context, d *client.Delivery) error {
					time.Sleep(3 * orderPace)
					l.bill(p, &d.Record)
					return nil
				})
			}
		})
		s.Faults(3 * time.Second)
		return s.Eventually(2*time.Minute, l.complete)
	})
}

// compacting overwrites one key, and waits until a reader no longer sees its first value.
func compacting(create bool) func(*Process) error {
	return func(p *Process) error {
		ctx, c := p.Context(), connect(p)
		defer c.Close()
		if create {
			settings := map[string]string{"cleanup.policy": "compact", "segment.ms": "500", "max.compaction.lag.ms": "2000"}
			must(c.CreateTopic(ctx, "prices", 1, settings))
		}
		for range 150 {
			err := c.ProduceSync(ctx, &client.Record{Topic: "prices", Key: []byte("tea"), Value: []byte("1")})
			if err = errors.Join(err, c.Consume(ctx, "prices", client.FromStart())); err != nil {
				return err
			}
			for r := range c.Poll(ctx).Records() {
				if r.Offset > 0 {
					return nil
				}
				break
			}
			c.Forget("prices")
			time.Sleep(100 * time.Millisecond)
		}
		return errors.New("the topic was not compacted")
	}
}

func TestCompactedTopics(t *testing.T) {
	testenv.Long(t)
	pass(t, "brokers 3\ntopic prices compacted\n1s unplug a for 1s", await(3*time.Second, compacting(false)))
	pass(t, "disk real\n0s heal", await(0, compacting(true)))
}

func TestCompactionInMemoryIsExplained(t *testing.T) {
	r := Once(t, Config{}, await(0, compacting(true)))
	if r.Check != "test" || !strings.Contains(fmt.Sprint(r.Notes), "disk real") {
		t.Errorf("%v; notes: %q", r.Err, r.Notes)
	}
}

func TestClientsMayDeleteRecords(t *testing.T) {
	pass(t, "topic orders", await(0, func(p *Process) error {
		c := connect(p)
		defer c.Close()
		if err := c.ProduceSync(p.Context(), &client.Record{Topic: "orders"}); err != nil {
			return err
		}
		_, err := c.DeleteRecords(p.Context(), "orders", map[int32]client.Offset{0: 1})
		return err
	}))
}

func TestBrokerClocksAgreeWithTheClients(t *testing.T) {
	pass(t, "", await(0, func(p *Process) error {
		ctx, c := p.Context(), connect(p, client.WithLogin(User, Password))
		defer c.Close()
		must(c.CreateTopic(ctx, "stamped", 1, map[string]string{"message.timestamp.type": "LogAppendTime"}))
		before := time.Now().Truncate(time.Millisecond)
		err := errors.Join(c.ProduceSync(ctx, &client.Record{Topic: "stamped"}), c.Consume(ctx, "stamped", client.FromStart()))
		for r := range c.Poll(ctx).Records() {
			if r.Timestamp.Before(before) || r.Timestamp.After(time.Now()) {
				return fmt.Errorf("appended at %v, want from %v to %v", r.Timestamp, before, time.Now())
			}
			return err
		}
		return fmt.Errorf("no record: %w", err)
	}))
}

func TestFailuresAreNamed(t *testing.T) {
	idle := func(p *Process) { <-p.Context().Done() }
	faults := func(s *Sim) error { s.Go("app", idle); s.Faults(time.Second); return nil }
	leak := func(s *Sim) error { s.Go("app", func(*Process) { select {} }); return nil }
	for _, c := range []struct {
		scenario    string
		test        func(*Sim) error
		check, text string
	}{
		{"brokerz 3", faults, "invalid", "brokerz"},
		{"0s crash ap for 1s", faults, "invalid", "the processes are: app"},
		{"topic t\n0s kill leader\n0s kill leader", faults, "", ""},
		{"topic t\n0s kill leader\n0s expect holds leader t", faults, "scenario", "no leader"},
		{"2s crash app for 1s", faults, "invalid", "never ran"},
		{"", func(s *Sim) error { s.Go("app", idle); s.Go("app", idle); panic("unreachable") }, "invalid", "two processes"},
		{"", func(s *Sim) error { s.Go("my app", idle); return nil }, "invalid", "one word"},
		{"", func(s *Sim) error { s.Allow("lots"); return nil }, "invalid", "must be one of unsupported-version"},
		{"", func(s *Sim) error { s.Faults(-1); return nil }, "invalid", "negative"},
		{"", await(0, func(p *Process) error { p.Processed("nothing", 0, 0); return nil }), "invalid", "nothing"},
		{"", await(0, func(*Process) error { panic("boom") }), "panic", "app panicked: boom\ntroupe/simulation/simtest.TestF"},
		{"", func(*Sim) error { panic("boom") }, "panic", "the test function panicked: boom"},
		{"", func(s *Sim) error { return s.Eventually(time.Second, ledger{0}.complete) }, "test", "1s: order 0"},
		{"", leak, "goroutine-leak", "1 goroutine of app [select (no cases)]:\ntroupe/simulation/simtest.TestF"},
		{"", func(s *Sim) error { s.Allow("goroutine-leak"); return leak(s) }, "", ""},
	} {
		r := Once(t, Config{Scenario: c.scenario}, c.test)
		if r.Check != c.check || !strings.Contains(fmt.Sprint(r.Err), c.text) {
			t.Errorf("got %v, want %s with %q", r.Err, c.check, c.text)
		}
	}
}

func TestBlockedTestFunctionFails(t *testing.T) {
	testenv.Long(t)
	r := Once(t, Config{}, func(*Sim) error { return <-make(chan error) })
	if r.Check != "test" || !strings.Contains(r.Err.Error(), "blocked for 10m") || !strings.Contains(r.Err.Error(), t.Name()) {
		t.Error(r.Err)
	}
}

func TestOnceReportsAStoppedClock(t *testing.T) {
	testenv.Long(t)
	t.Setenv("TROUPE_SIM_STALL", "2s")
	outside := make(chan error)
	r := Once(t, Config{}, await(0, func(*Process) error { return <-outside }))
	if r.Check != "stopped-clock" || !strings.Contains(r.Err.Error(), "from outside the test function") {
		t.Error(r.Err)
	}
}

func TestObservingDoesNotChangeTheHistory(t *testing.T) {
	run := func(seed uint64, trace io.Writer) Result {
		return Once(t, Config{Seed: seed, Scenario: "brokers 3", Trace: trace}, await(3*time.Second, func(p *Process) error {
			if time.Sleep(time.Second); trace != nil {
				p.Logf("hello %d", 7)
			}
			return nil
		}))
	}
	var trace strings.Builder
	quiet, traced, other := run(5, nil), run(5, &trace), run(6, nil)
	if quiet.Hash != traced.Hash || quiet.Hash == other.Hash || quiet.Scenario == other.Scenario {
		t.Errorf("seed 5 has hashes %s and %s, and seed 6 has %s", quiet.Hash, traced.Hash, other.Hash)
	}
	if !regexp.MustCompile(`1\.000\d+ +app .*hello 7`).MatchString(trace.String()) {
		t.Errorf("the trace lacks the log line:\n%s", &trace)
	}
	replayed := Once(t, Config{Scenario: quiet.Scenario}, await(3*time.Second, func(*Process) error { time.Sleep(time.Second); return nil }))
	if replayed.Hash != quiet.Hash {
		t.Errorf("the written scenario has hash %s, want %s", replayed.Hash, quiet.Hash)
	}
}

func TestOperationsOnTheClusterAreNotMistakenForBugs(t *testing.T) {
	testenv.Long(t)
	for _, steps := range []string{
		"1s unplug all for 2s",
		"1s stop all\n3s start all",
		"1s fill all for 3s",
		"1s fill a\n2s kill a",
		"1s clock leader ahead 1h\n2s clock b behind 10m",
		"1s join d\n2s decommission a",
		"1s restart c\n3s trim orders",
		"6s wipe b\n7s start b",
		"1s pause leader\n4s expect leader orders within 5s",
	} {
		r := Once(t, Config{Scenario: shopSettings + steps}, billing(false, 8*time.Second))
		if r.Err != nil || strings.Contains(fmt.Sprint(r.Notes), "skipped") {
			t.Errorf("%q: %v; notes: %q", steps, r.Err, r.Notes)
		}
	}
}
