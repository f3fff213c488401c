package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"time"
)

// groupSize is the number of consumers in each client's group.
const groupSize = 2

// trial is one scenario in progress. All clients run at once, each with its own group.
type trial struct {
	options
	cluster    *cluster
	sessions   []*session
	topics     []string
	partitions int // Every topic currently has this many.
	kills      int // It counts the calls of killNextBroker.
	started    time.Time
	stops      []func() // They kill the programs that the trial has started.
	// unconfigured is set if the programs must not change any of their libraries' defaults.
	unconfigured bool
}

// withTrial calls run with a trial on a new cluster, and then kills all its processes.
func withTrial(ctx context.Context, o options, sys system, name string, run func(*trial) error) (err error) {
	t := &trial{options: o, started: time.Now()}
	dir := filepath.Join(o.logDir, name)
	if err := errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o755)); err != nil {
		return err
	}
	l := layout{dir: dir, proxied: o.proxied, racks: o.racks, addresses: make([][portsPerBroker]string, brokerCount)}
	if o.single {
		l.addresses = l.addresses[:1]
	}
	t.logf("%s: starting a %d-broker cluster; logs are in %s", name, l.size(), dir)
	if t.cluster, err = startCluster(ctx, sys, l, o.port); err != nil {
		return err
	}
	defer func() {
		for _, stop := range t.stops {
			stop()
		}
		err = errors.Join(err, t.cluster.close())
	}()
	if err := run(t); err != nil {
		return err
	}
	return errors.Join(ctx.Err(), t.cluster.checkRunning())
}

// runTrial runs a scenario and returns the outcomes in the order of the clients. An error means
// that the cluster or the runner failed, not a client.
func runTrial(ctx context.Context, o options, sys system, sc scenario) (outcomes []outcome, err error) {
	o.single, o.proxied = sc.idle, sc.idle
	err = withTrial(ctx, o, sys, sc.name, func(t *trial) (err error) {
		if sc.run != nil {
			outcomes, err = sc.run(ctx, t)
		} else {
			outcomes, err = t.runDisruption(ctx, sc)
		}
		return err
	})
	return outcomes, err
}

// runDisruption runs a scenario's disruption under the steady load.
func (t *trial) runDisruption(ctx context.Context, sc scenario) ([]outcome, error) {
	var metadataAge time.Duration
	if sc.changesTopic {
		metadataAge = t.metadataAge
	}
	if err := t.warmUp(ctx, sc.partitions, metadataAge); err != nil {
		return nil, err
	}
	if err := sc.disrupt(ctx, t); err != nil {
		return nil, err
	}
	t.awaitProgress(ctx, "after the scenario")
	return t.finish(ctx, sc)
}

// warmUp gives each client a topic, starts the steady load, and waits until the groups are stable.
func (t *trial) warmUp(ctx context.Context, partitions int, metadataAge time.Duration) error {
	t.partitions = partitions
	for _, c := range t.clients {
		t.topics = append(t.topics, c.name)
	}
	if err := t.cluster.createTopics(ctx, t.topics, t.partitions, nil); err != nil {
		return err
	}
	for _, c := range t.clients {
		s := newSession(c)
		if t.unconfigured && c.unacknowledged {
			s.command("set acks default")
		}
		if err := t.startSession(ctx, s, c.name, metadataAge); err != nil {
			return err
		}
		s.setSteady(true)
	}
	t.join()
	t.awaitStable(ctx, "warming up", 0)
	t.update(func(h *history) { h.storedFrom, h.succeedFrom = len(h.sends), len(h.sends) })
	return nil
}

// startSession starts a client's program. Its group has the client's name.
func (t *trial) startSession(ctx context.Context, s *session, topic string, metadataAge time.Duration) error {
	argv := append(s.client.command(t.dirs, s.version),
		t.cluster.bootstrap(), topic, s.name, strconv.FormatInt(metadataAge.Milliseconds(), 10))
	if s.protocol != "" {
		argv = append(argv, s.protocol)
	}
	stop, err := s.start(ctx, argv, t.file(s.name+".log"))
	if err != nil {
		return err
	}
	s.restart = func(ctx context.Context) error {
		stop()
		s.forgetFailure()
		next, err := s.start(ctx, argv, t.file(s.name+"-restarted.log"))
		if err == nil {
			stop = next
		}
		return err
	}
	t.stops, t.sessions = append(t.stops, func() { stop() }), append(t.sessions, s)
	return nil
}

// file returns the path of a file in the trial's directory.
func (t *trial) file(name string) string { return filepath.Join(t.cluster.layout.dir, name) }

func (t *trial) logf(format string, args ...any) {
	fmt.Fprintf(t.out, "%s %4.0fs  %s\n", time.Now().Format(time.TimeOnly), time.Since(t.started).Seconds(),
		fmt.Sprintf(format, args...))
}

// each calls f concurrently for all clients that have not failed, and waits for the calls.
func (t *trial) each(f func(*session)) {
	var calls sync.WaitGroup
	for _, s := range t.sessions {
		if s.failed() == nil {
			calls.Go(func() { f(s) })
		}
	}
	calls.Wait()
}

// step is each with a log line that names the slowest client, and one for each client that fails.
func (t *trial) step(name string, f func(*session)) {
	var mu sync.Mutex
	slowest := "none"
	t.each(func(s *session) {
		f(s)
		mu.Lock()
		defer mu.Unlock()
		slowest = s.name
		if o := s.failed(); o != nil {
			t.logf("%s %s: %s", s.name, o.verdict, o.detail)
		}
	})
	t.logf("%s: done (slowest client: %s)", name, slowest)
}

func (t *trial) update(f func(*history)) { t.each(func(s *session) { s.update(f) }) }

func (t *trial) join() { t.each((*session).join) }

// awaitHistory waits until check accepts each client's history.
func (t *trial) awaitHistory(ctx context.Context, step string, check func(*history) error) {
	t.step(step, func(s *session) { s.await(ctx, t.timeout, step, func() error { return inspect(s, check) }) })
}

// awaitProgress waits until each group has received, from every partition, a record that was sent
// after this call. That takes a working producer and working consumers.
func (t *trial) awaitProgress(ctx context.Context, step string) {
	t.awaitProgressWithin(ctx, step, t.timeout)
}

func (t *trial) awaitProgressWithin(ctx context.Context, step string, timeout time.Duration) {
	t.step(step, func(s *session) {
		since := inspect(s, (*history).mark)
		s.await(ctx, timeout, step, func() error {
			return inspect(s, func(h *history) error { return h.progressSince(since).checkPartitions(t.partitions) })
		})
	})
}

// awaitStable is awaitProgress that also waits until all members receive records and the group has
// committed new offsets. Until then a consumer may skip records, because most clients start at the
// end of a partition that has no valid offset. Partitions from firstReset on are in that state, and
// their delivery is checked only from here on.
func (t *trial) awaitStable(ctx context.Context, step string, firstReset int) {
	t.step(step, func(s *session) {
		since := inspect(s, (*history).mark)
		recent := func(h *history) progress { return h.progressSince(since) }
		s.await(ctx, t.timeout, step, func() error {
			p := inspect(s, recent)
			if err := p.checkPartitions(t.partitions); err != nil {
				return err
			}
			if want := min(groupSize, t.partitions); len(p.members) < want {
				return fmt.Errorf("%d of %d members receive records", len(p.members), want)
			}
			committed, err := t.cluster.committedOffsets(ctx, s.name, s.name)
			if err != nil {
				return err
			}
			return inspect(s, func(h *history) error {
				if err := recent(h).checkCommitted(committed); err != nil {
					return err
				}
				for partition := firstReset; partition < t.partitions; partition++ {
					h.deliveredFrom[partition] = len(h.sends)
				}
				h.committed, h.committedAt = committed, h.mark()
				return nil
			})
		})
	})
}

// drain stops the load, and lets the groups read to the end.
func (t *trial) drain(ctx context.Context) error {
	t.each(func(s *session) { s.setSteady(false) })
	t.awaitHistory(ctx, "waiting for acknowledgements", (*history).checkResolved)
	for _, topic := range t.topics {
		if err := t.cluster.appendRecords(ctx, topic, t.partitions, endKey, 1); err != nil {
			return err
		}
	}
	t.awaitHistory(ctx, "reading to the end", func(h *history) error { return h.checkDrained(t.partitions) })
	return nil
}

// finish drains the topics, and judges each client.
func (t *trial) finish(ctx context.Context, sc scenario) ([]outcome, error) {
	if err := t.drain(ctx); err != nil {
		return nil, err
	}
	return t.judgeEach(ctx, func(c client) guarantees {
		if sc.changesLeaders {
			return c.defaults
		}
		return allGuarantees
	})
}

// judgeEach compares each client's history with its topic, which has its end markers.
func (t *trial) judgeEach(ctx context.Context, expected func(client) guarantees) ([]outcome, error) {
	var outcomes []outcome
	for _, s := range t.sessions {
		if o := s.failed(); o != nil {
			outcomes = append(outcomes, *o)
			continue
		}
		log, err := t.cluster.readLog(ctx, s.name, t.partitions)
		if err != nil {
			return nil, fmt.Errorf("reading topic %s: %w", s.name, err)
		}
		outcomes = append(outcomes, inspect(s, func(h *history) outcome { return judge(h, log, expected(s.client)) }))
	}
	return outcomes, nil
}
