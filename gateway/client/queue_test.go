package client

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/protocol"
)

// testWorker runs Work in the background. It needs the fake clock of synctest.
type testWorker struct {
	cancel context.CancelFunc
	done   chan error

	mu      sync.Mutex
	results []string // such as "a#1 accept confirmed"
}

func startWork(t *testing.T, q *Queue, parallel int, h Handler, options ...WorkOption) *testWorker {
	ctx, cancel := context.WithCancel(t.Context())
	w := &testWorker{cancel: cancel, done: make(chan error, 1)}
	options = append(options, WorkResults(func(r WorkResult) {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.results = append(w.results, fmt.Sprintf("%s#%d %v %s", r.Delivery.Value, r.Delivery.Count, r.Type, ackResult(r.Err)))
	}))
	go func() { w.done <- q.Work(ctx, parallel, h, options...) }()
	synctest.Wait()
	return w
}

func ackResult(err error) string {
	switch lost, unknown := errors.Is(err, ErrLockLost), errors.Is(err, ErrOutcomeUnknown); {
	case err == nil:
		return "confirmed"
	case lost && !unknown:
		return "lost"
	case unknown && !lost:
		return "unknown"
	}
	return err.Error()
}

// expect checks the results since the last call.
func (w *testWorker) expect(t *testing.T, want ...string) {
	t.Helper()
	synctest.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	if diff := cmp.Diff(want, w.results); diff != "" {
		t.Errorf("results (-want +got):\n%s", diff)
	}
	w.results = nil
}

func (w *testWorker) stop(t *testing.T, want ...string) {
	t.Helper()
	w.cancel()
	if err := <-w.done; err != nil {
		t.Errorf("Work returned %v", err)
	}
	w.expect(t, want...)
}

func acceptAll(context.Context, *Delivery) error { return nil }

func TestWorkAcknowledgesResults(t *testing.T) {
	for name, c := range map[string]struct {
		result func() error
		want   protocol.Ack
	}{
		"nil":           {func() error { return nil }, protocol.Ack{Type: AckAccept}},
		"error":         {func() error { return errors.New("busy") }, protocol.Ack{Type: AckRelease, Reason: "busy"}},
		"reject":        {func() error { return fmt.Errorf("mail: %w", Reject("bad")) }, protocol.Ack{Type: AckReject, Reason: "mail: bad"}},
		"retry":         {func() error { return RetryAfter(time.Minute) }, protocol.Ack{Type: AckRelease, DelayMillis: 60_000, Reason: "retry after 1m0s"}},
		"retry at once": {func() error { return RetryAfter(0) }, protocol.Ack{Type: AckRelease, DelayMillis: 1, Reason: "retry after 1ms"}},
		"retry late":    {func() error { return RetryAfter(1000 * time.Hour) }, protocol.Ack{Type: AckRelease, DelayMillis: 43_200_000, Reason: "retry after 1000h0m0s"}},
		"not attempted": {func() error { return ErrNotAttempted }, protocol.Ack{Type: AckReturn}},
		"panic":         {func() error { panic("oops") }, protocol.Ack{Type: AckRelease, Reason: "handler panicked: oops"}},
		"goexit":        {func() error { runtime.Goexit(); return nil }, protocol.Ack{Type: AckRelease, Reason: "handler called runtime.Goexit"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				fake, q := newFakeQueue(t, "a", "b")
				w := startWork(t, q, 4, func(context.Context, *Delivery) error { return c.result() }, WorkLimit(1))
				w.stop(t, fmt.Sprintf("a#1 %v confirmed", c.want.Type))
				last := fake.job(0, 0).last
				if diff := cmp.Diff(c.want, protocol.Ack{Type: last.Type, DelayMillis: last.DelayMillis, Reason: last.Reason}); diff != "" {
					t.Errorf("acknowledgement (-want +got):\n%s", diff)
				}
				if fake.job(0, 1).deliveries != 0 {
					t.Error("Work took a record beyond its limit")
				}
			})
		})
	}
}

func TestWorkRenewsAndDrains(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake, q := newFakeQueue(t, "a", "b")
		w := startWork(t, q, 1, func(ctx context.Context, _ *Delivery) error {
			pass(10 * fakeLockDuration)
			return ctx.Err()
		})
		w.stop(t, "a#1 accept confirmed")
		if fake.job(0, 1).deliveries != 0 {
			t.Error("Work took a record that it could not start")
		}
	})
}

func TestWorkReturnsUnstartedRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake, q := newFakeQueue(t)
		w := startWork(t, q, 1, acceptAll)
		w.cancel()
		synctest.Wait()
		fake.add(0, "a") // for the Acquire that still waits
		w.stop(t, "a#1 return confirmed")
	})
}

func TestWorkCancelsHandlerWithoutLock(t *testing.T) {
	for name, c := range map[string]struct {
		lose  func(*fakeQueue)
		after time.Duration
	}{
		"taken": {func(f *fakeQueue) { f.partitions[0][0].lock = 99 }, fakeLockDuration / renewalsPerLock},
		"no leader": {func(f *fakeQueue) {
			f.fault = func(*protocol.AcknowledgeRequest) fault { return fault{code: CodeNotLeader} }
		}, fakeLockDuration},
		"renewals disabled": {func(f *fakeQueue) {
			f.fault = func(*protocol.AcknowledgeRequest) fault { return fault{code: CodeInvalidRequest} }
		}, fakeLockDuration},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				fake, q := newFakeQueue(t, "a")
				start := time.Now()
				w := startWork(t, q, 1, func(ctx context.Context, _ *Delivery) error {
					fake.do(func() { c.lose(fake) })
					<-ctx.Done()
					if cause := context.Cause(ctx); !errors.Is(cause, ErrLockLost) || time.Since(start) != c.after {
						t.Errorf("canceled after %v by %v, want ErrLockLost after %v", time.Since(start), cause, c.after)
					}
					fake.do(func() { fake.fault = nil })
					return nil
				})
				w.stop(t, "a#1 accept lost")
			})
		})
	}
}

func TestWorkSurvivesOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake, q := newFakeQueue(t, "a")
		w := startWork(t, q, 2, func(context.Context, *Delivery) error {
			pass(time.Second)
			return nil
		})
		fake.do(func() { fake.broker.down = true })
		fake.broker.closeConnections()
		pass(fakeLockDuration / 2)
		w.expect(t)
		fake.do(func() { fake.broker.down = false })
		pass(2 * fakeLockDuration)
		w.expect(t, "a#1 accept confirmed")
		fake.add(0, "b")
		synctest.Wait()
		w.stop(t, "b#1 accept confirmed")
	})
}

func TestWorkSkipsExpiredDelivery(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake, q := newFakeQueue(t, "a")
		fake.delay, q.client.settings.requestTimeout = 2*fakeLockDuration, time.Hour
		w := startWork(t, q, 1, acceptAll, WorkLimit(1))
		pass(3 * fakeLockDuration)
		w.stop(t, "a#1 return lost")
	})
}

func TestWorkOutlastsPartitionError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake, q := newFakeQueue(t)
		fake.errCode = CodeQueueLimit
		var retries atomic.Int32
		w := startWork(t, q, 1, acceptAll, WorkRetries(func(error) { retries.Add(1) }))
		pass(time.Minute)
		fake.add(0, "a")
		pass(maxBackoff)
		w.stop(t, "a#1 accept confirmed")
		if n := retries.Load(); n < 60 || n > 150 {
			t.Errorf("%d retries in a minute, want one or two per second", n)
		}
	})
}

func TestQueueDiscoversBrokers(t *testing.T) {
	_, q := newFakeQueue(t)
	if diff := cmp.Diff([]string{"bootstrap:1", "fake:1"}, q.client.cluster.candidates("")); diff != "" {
		t.Errorf("brokers (-want +got):\n%s", diff)
	}
}

func TestWorkStops(t *testing.T) {
	hold := func(ctx context.Context, _ *Delivery) error {
		<-ctx.Done()
		return nil
	}
	t.Run("queue deleted", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			fake, q := newFakeQueue(t)
			w := startWork(t, q, 1, hold)
			fake.do(func() { fake.deleted = true })
			if err := <-w.done; !errors.Is(err, CodeUnknownQueue) {
				t.Errorf("Work returned %v", err)
			}
		})
	})
	t.Run("client closed", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			_, q := newFakeQueue(t, "a")
			w, start := startWork(t, q, 1, hold), time.Now()
			q.client.Close()
			if err := <-w.done; !errors.Is(err, ErrClosed) || time.Since(start) > 0 {
				t.Errorf("Work returned %v after %v", err, time.Since(start))
			}
		})
	})
}

// Acknowledgements are sent at once beside a waiting Acquire, and a partition without a leader delays
// no other.
func TestAcknowledgementsDoNotWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake, q := newFakeQueue(t, "a")
		fake.fault = func(r *protocol.AcknowledgeRequest) fault {
			if r.Acks[0].Partition == 0 {
				return fault{code: CodeNotLeader}
			}
			return fault{}
		}
		w := startWork(t, q, 3, acceptAll)
		fake.add(1, "b")
		w.expect(t, "b#1 accept confirmed")
		fake.do(func() { fake.fault = nil })
		w.stop(t, "a#1 accept confirmed")
	})
}

func acquireAll(t *testing.T, q *Queue) []*Delivery {
	t.Helper()
	deliveries, err := q.Acquire(t.Context(), 100, 0)
	if err != nil {
		t.Fatal(err)
	}
	return deliveries
}

func TestAcknowledgeBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake, q := newFakeQueue(t, "a", "b", "c", "d", "e")
		deliveries, held := acquireAll(t, q), make(chan struct{})
		fake.do(func() {
			fake.fault = func(*protocol.AcknowledgeRequest) fault { return fault{held: held} }
			fake.partitions[0][4].finished = true // as by retention
		})
		results := make([]string, 6)
		for i, a := range []struct {
			offset int
			t      AckType
		}{{0, AckAccept}, {2, AckRenew}, {1, AckRenew}, {1, AckAccept}, {3, AckAccept}, {4, AckAccept}} {
			go func() {
				results[i] = ackResult(q.Acknowledge(t.Context(), Ack{Delivery: deliveries[a.offset], Type: a.t})[0])
			}()
			synctest.Wait()
		}
		close(held)
		synctest.Wait()
		if diff := cmp.Diff([]string{"confirmed", "confirmed", "confirmed", "confirmed", "confirmed", "lost"}, results); diff != "" {
			t.Errorf("results (-want +got):\n%s", diff)
		}
		want := []string{"[accept 0/0+1]", "[renew 0/1+2 accept 0/3+2]", "[accept 0/1+1 accept 0/3+1 accept 0/4+1]"}
		if diff := cmp.Diff(want, fake.requests); diff != "" {
			t.Errorf("requests (-want +got):\n%s", diff)
		}
	})
}

func TestAcknowledgeRetries(t *testing.T) {
	for name, c := range map[string]struct {
		ack    AckType
		first  fault
		outage time.Duration // after the first attempt
		want   string
	}{
		"new leader":                  {AckAccept, fault{code: CodeNotLeader}, 0, "confirmed"},
		"unknown outcome":             {AckAccept, fault{code: CodeOutcomeUnknown}, 0, "confirmed"},
		"request lost":                {AckAccept, fault{dropBefore: true}, 0, "confirmed"},
		"response lost":               {AckAccept, fault{dropAfter: true}, time.Second, "confirmed"},
		"response to a release lost":  {AckRelease, fault{dropAfter: true}, 0, "confirmed"},
		"response lost, lock expired": {AckAccept, fault{dropAfter: true}, fakeLockDuration * 3 / 4, "unknown"},
		"refused, lock expired":       {AckAccept, fault{code: CodeNotLeader}, fakeLockDuration * 3 / 4, "lost"},
		"response lost, no broker":    {AckAccept, fault{dropAfter: true}, time.Hour, "unknown"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				fake, q := newFakeQueue(t, "a")
				d := acquireAll(t, q)[0]
				pass(fakeLockDuration / 2)
				start, attempts := time.Now(), 0
				fake.fault = func(*protocol.AcknowledgeRequest) fault {
					attempts++
					switch {
					case attempts == 1:
						return c.first
					case time.Since(start) < c.outage:
						return fault{code: CodeNotLeader}
					}
					return fault{}
				}
				if got := ackResult(q.Acknowledge(t.Context(), Ack{Delivery: d, Type: c.ack})[0]); got != c.want {
					t.Errorf("got %s, want %s", got, c.want)
				}
			})
		})
	}
}
