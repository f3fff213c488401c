package scheduled

import (
	"context"
	"errors"
	"fmt"
	"time"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/gateway/tools/task"
)

// jobInterval is the time between the jobs of the row waiting.
const jobInterval = 10 * time.Millisecond

// run measures one system.
type run struct {
	system
	*outcome  // of the current row
	plan      *plan
	sizes     sizes
	cluster   *rig.Cluster
	loadLimit time.Duration // for the waiting records; 0 for none
	lead      time.Duration
}

// errShortLead means that records fell due before all were loaded.
var errShortLead = errors.New("loading took longer than -lead")

// onNewCluster runs a measurement, and repeats it up to twice if its lead was too short.
func (r *run) onNewCluster(ctx context.Context, measure func(context.Context) error) (err error) {
	for range 3 {
		if err = r.start(ctx); err == nil {
			err = measure(ctx)
		}
		r.disconnect()
		if err = errors.Join(err, r.cluster.Close()); !errors.Is(err, errShortLead) {
			break
		}
	}
	return err
}

// load sends n jobs that fall due after the lead, and returns the start of their period.
func (r *run) load(ctx context.Context, send func(context.Context, string, jobs) error, queue string, l *ledger, n int,
	spread time.Duration) (time.Time, error) {
	began := time.Now()
	from := began.Add(max(r.lead, r.plan.lead)).Truncate(time.Millisecond)
	if err := send(ctx, queue, l.scheduled(n, from, spread)); err != nil || time.Now().Before(from) {
		return from, err
	}
	r.lead = time.Since(began) * 3 / 2
	return from, errShortLead
}

// withConsumer creates a scheduled queue, and calls do once a consumer has received a second of
// plain jobs from it. It returns the bytes that the consumer received.
func (r *run) withConsumer(ctx context.Context, queue string, do func(*ledger) error) (int64, error) {
	if err := r.create(ctx, queue, true); err != nil {
		return 0, err
	}
	l := &ledger{}
	stop, err := r.consume(ctx, queue, l)
	if err != nil {
		return 0, err
	}
	if _, err = r.probe(ctx, queue, l, time.Second); err == nil {
		err = do(l)
	}
	bytes, stopErr := stop()
	return bytes, errors.Join(err, stopErr)
}

// probe sends plain jobs for about d, and waits for them.
func (r *run) probe(ctx context.Context, queue string, l *ledger, d time.Duration) (summary, error) {
	began := time.Now()
	if err := r.send(ctx, queue, l.plain(int(d/jobInterval), jobInterval)); err != nil {
		return summary{}, err
	}
	err := l.await(ctx, stallTimeout)
	return l.since(began), err
}

// drain sends n plain records to an unscheduled queue, starts a consumer, and returns its rate.
func (r *run) drain(ctx context.Context, n int) (float64, error) {
	l := &ledger{}
	if err := r.create(ctx, "plain", false); err != nil {
		return 0, err
	}
	if err := r.send(ctx, "plain", l.plain(n, 0)); err != nil {
		return 0, err
	}
	stop, err := r.consume(ctx, "plain", l)
	if err != nil {
		return 0, err
	}
	err = l.await(ctx, stallTimeout)
	_, stopErr := stop()
	s := l.since(time.Time{})
	return float64(n) / max(s.last.Sub(s.first), time.Microsecond).Seconds(), errors.Join(err, stopErr)
}

// warmWorker has the JVM compile the consumer, for both large and small responses.
func (r *run) warmWorker(ctx context.Context) error {
	if _, err := r.drain(ctx, r.sizes.burst); err != nil {
		return err
	}
	_, err := r.withConsumer(ctx, "warm", func(l *ledger) error {
		all := l.scheduled(r.plan.records/5, time.Now(), r.plan.spread/5)
		return errors.Join(r.send(ctx, "warm", all), l.await(ctx, stallTimeout))
	})
	return err
}

func (r *run) noteCounts(l *ledger) {
	missing, early, repeated, _ := l.counts()
	r.note("early", float64(early))
	r.note("missing", float64(missing))
	r.note("repeated", float64(repeated))
}

func (r *run) lateness(ctx context.Context) error {
	const queue = "lateness"
	r.lead = 0
	return r.onNewCluster(ctx, func(ctx context.Context) error {
		var records int
		bytes, err := r.withConsumer(ctx, queue, func(l *ledger) error {
			r.cluster.ResetPeakRSS()
			cpu := r.cluster.CPU()
			from, err := r.load(ctx, r.sendMixed, queue, l, r.plan.records, r.plan.spread)
			if err != nil {
				return err
			}
			err = l.await(ctx, stallTimeout)
			s := l.since(from)
			r.note("records", float64(r.plan.records))
			r.note("p50_ms", s.p50)
			r.note("p99_ms", s.p99)
			r.note("max_ms", s.worst)
			r.note("cpu_seconds", r.cluster.CPU()-cpu)
			r.note("peak_mb", float64(r.cluster.PeakRSS())/1e6)
			r.noteCounts(l)
			records = len(l.due)
			return err
		})
		if err == nil {
			r.note("bytes_ratio", float64(bytes)/float64(records*valueBytes))
		}
		return err
	})
}

func (r *run) waiting(ctx context.Context) error {
	const queue = "waiting"
	if r.loadLimit == 0 {
		if err := r.onNewCluster(ctx, r.plainGrowth); err != nil {
			return err
		}
	}
	return r.onNewCluster(ctx, func(ctx context.Context) error {
		_, err := r.withConsumer(ctx, queue, func(l *ledger) error {
			defer r.noteCounts(l)
			empty, err := r.probe(ctx, queue, l, r.plan.probe)
			if err != nil {
				return err
			}
			r.note("empty_p50_ms", empty.p50)
			r.note("empty_p99_ms", empty.p99)
			r.cluster.ResetPeakRSS()
			before := readProc(r.cluster, "status", "VmRSS")
			if err := r.loadTomorrow(ctx, queue); err != nil {
				return err
			}
			behind, err := r.probe(ctx, queue, l, r.plan.probe)
			if err != nil {
				return err
			}
			r.note("behind_p50_ms", behind.p50)
			r.note("behind_p99_ms", behind.p99)
			r.note("p99_ratio", behind.p99/empty.p99)
			resident, _ := growth(before, readProc(r.cluster, "status", "VmRSS"))
			peak, _ := growth(before, readProc(r.cluster, "status", "VmHWM"))
			r.note("growth_mb", resident)
			r.note("peak_growth_mb", peak)
			return r.failOver(ctx, queue, l)
		})
		return err
	})
}

// plainGrowth measures how much memory the writes of the row waiting take without a scheduled queue.
func (r *run) plainGrowth(ctx context.Context) error {
	if err := r.create(ctx, "plain", false); err != nil {
		return err
	}
	before := readProc(r.cluster, "status", "VmRSS")
	if err := r.send(ctx, "plain", new(ledger).plain(r.sizes.waiting, 0)); err != nil {
		return err
	}
	resident, _ := growth(before, readProc(r.cluster, "status", "VmRSS"))
	r.note("plain_growth_mb", resident)
	return nil
}

// loadTomorrow sends the records that are due tomorrow, and waits until they are admitted.
func (r *run) loadTomorrow(ctx context.Context, queue string) error {
	began, sent := time.Now(), int64(0)
	err := r.send(ctx, queue, func(yield func(uint32, time.Time) bool) {
		for sent < int64(r.sizes.waiting) && (r.loadLimit == 0 || time.Since(began) < r.loadLimit) &&
			yield(neverDue, time.Now().Add(24*time.Hour)) {
			sent++
		}
	})
	if err != nil {
		return fmt.Errorf("after %d records: %w", sent, err)
	}
	r.note("records", float64(sent))
	defer func() { r.note("load_seconds", time.Since(began).Seconds()) }()
	return rig.Await(ctx, "admit the records", func() error {
		_, waiting, err := r.inspect(ctx, queue)
		if err == nil && waiting != sent {
			err = fmt.Errorf("%d of %d records are scheduled", waiting, sent)
		}
		return err
	})
}

// failOver kills the leader while jobs fall due. They are sent first, so no producer must recover.
func (r *run) failOver(ctx context.Context, queue string, l *ledger) error {
	const lead, period = 3 * time.Second, 10 * time.Second
	from := time.Now().Add(lead)
	if err := r.send(ctx, queue, l.scheduled(int(period/jobInterval), from, period)); err != nil {
		return err
	}
	r.cluster.EvictAppended(nil) // so that reads of files reach the disk, and are counted
	if err := task.Sleep(ctx, time.Until(from.Add(time.Second))); err != nil {
		return err
	}
	leader, _, err := r.inspect(ctx, queue)
	if err != nil {
		return err
	}
	disk, all, killed := readProc(r.cluster, "io", "read_bytes"), readProc(r.cluster, "io", "rchar"), time.Now()
	r.cluster.Brokers[leader].Kill()
	dead := time.Now()
	err = l.await(ctx, stallTimeout)
	s := l.since(dead)
	if s.first.IsZero() {
		return errors.Join(errors.New("no record that was due after the kill arrived"), err)
	}
	_, fromDisk := growth(disk, readProc(r.cluster, "io", "read_bytes"))
	_, withSockets := growth(all, readProc(r.cluster, "io", "rchar"))
	r.note("resume_seconds", s.first.Sub(killed).Seconds())
	r.note("failover_max_ms", s.worst)
	r.note("read_bytes_mb", fromDisk)
	r.note("rchar_mb", withSockets)
	return err
}

func (r *run) burst(ctx context.Context) error {
	var plain, due float64
	n := r.sizes.burst
	steps := []func(context.Context) error{
		func(ctx context.Context) (err error) {
			plain, err = r.drain(ctx, n)
			return err
		},
		func(ctx context.Context) error {
			_, err := r.withConsumer(ctx, "burst", func(l *ledger) error {
				from, err := r.load(ctx, r.send, "burst", l, n, 0)
				if err == nil {
					err = l.await(ctx, stallTimeout)
					due = float64(n) / l.since(from).last.Sub(from).Seconds()
				}
				return err
			})
			return err
		},
	}
	r.lead = 0
	r.note("records", float64(n))
	for _, order := range rig.Rounds(r.plan.rounds, steps) {
		for _, step := range order {
			if err := r.onNewCluster(ctx, step); err != nil {
				return err
			}
		}
		r.note("plain_per_second", plain)
		r.note("due_per_second", due)
		r.note("rate_ratio", due/plain)
	}
	return nil
}
