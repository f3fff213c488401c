package exchange

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
)

// modelLeader is a broker with one partition. It responds when the test runs its events.
type modelLeader struct {
	Broker
	now         time.Duration
	reject      func() error // decides about a batch whose link holds
	log         []byte       // the first byte of each appended batch
	last        uint64
	attempts    int
	events      []func()
	maxInFlight int
}

func (m *modelLeader) Now() partitions.Moment { return partitions.Moment{Elapsed: m.now} }
func (m *modelLeader) NewStream() uint64      { return 1 }

func (m *modelLeader) After(d time.Duration, f func()) {
	m.events = append(m.events, func() { m.now += d; f() })
}

func (m *modelLeader) Produce(_ id.Partition, p partitions.Produce, done func(partitions.ProduceAnswer)) {
	m.attempts++
	err := partitions.ErrPredecessor
	if p.Link.After == 0 || p.Link.After == m.last {
		err = m.reject()
	}
	if err == nil || errors.Is(err, partitions.ErrOutcomeUnknown) {
		m.log, m.last = append(m.log, p.Batch[0]), p.Link.Number
	}
	m.events = append(m.events, func() { done(partitions.ProduceAnswer{Err: err}) })
	m.maxInFlight = max(m.maxInFlight, len(m.events))
}

// step runs the i-th pending event.
func (m *modelLeader) step(i int) {
	event := m.events[i]
	m.events = slices.Delete(m.events, i, i+1)
	event()
}

func (m *modelLeader) run() {
	for len(m.events) > 0 {
		m.step(0)
	}
}

// appendValue queues a batch like a, and records its outcome in results.
func appendValue(t *testing.T, p *Pipeline, a Append, value byte, results map[byte]error) {
	a.Produce.Batch = []byte{value}
	a.Done = func(resp partitions.ProduceAnswer) {
		if _, twice := results[value]; twice {
			t.Errorf("batch %d was completed twice", value)
		}
		results[value] = resp.Err
	}
	p.Append(a)
}

// Whatever is rejected, and in whatever order the responses come, the log is in order and has no
// batch twice, and none follows a batch that the client will retry.
func TestPipelineKeepsOrder(t *testing.T) {
	const batches = 100
	common := []error{partitions.ErrThrottled, partitions.ErrNotLeader, partitions.ErrBatchTooLarge}
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		m := &modelLeader{reject: func() error {
			switch n := random.IntN(400); {
			case n < 80:
				return common[n%len(common)]
			case n == 80:
				return partitions.ErrDiskFull
			case n == 81:
				return partitions.ErrOutcomeUnknown
			}
			return nil
		}}
		p, results := NewPipeline(m), map[byte]error{}
		for value := range byte(batches) {
			appendValue(t, p, Append{Deadline: time.Hour, LeaderWait: time.Hour, Fence: true}, value, results)
			for len(m.events) > 0 && random.IntN(3) > 0 {
				m.step(random.IntN(len(m.events)))
			}
		}
		m.run()
		if len(results) != batches || !slices.IsSorted(m.log) || len(slices.Compact(slices.Clone(m.log))) != len(m.log) {
			t.Fatalf("seed %d: %d results, log %v", seed, len(results), m.log)
		}
		missing := false
		for value := range byte(batches) {
			err, appended := results[value], slices.Contains(m.log, value)
			if appended != (err == nil || errors.Is(err, partitions.ErrOutcomeUnknown)) || appended && missing {
				t.Fatalf("seed %d: batch %d: error %v, log %v", seed, value, err, m.log)
			}
			if !missing && (errors.Is(err, partitions.ErrThrottled) || errors.Is(err, partitions.ErrNotLeader)) {
				t.Fatalf("seed %d: batch %d did not wait: %v", seed, value, err)
			}
			missing = missing || !appended && Retriable(err)
		}
	}
}

func TestPipelineSendsConcurrently(t *testing.T) {
	rejections := 1
	m := &modelLeader{reject: func() error {
		rejections--
		if rejections >= 0 {
			return partitions.ErrThrottled
		}
		return nil
	}}
	p, results := NewPipeline(m), map[byte]error{}
	for value := range byte(100) {
		appendValue(t, p, Append{Deadline: time.Hour}, value, results)
	}
	if m.attempts != 100 {
		t.Errorf("%d of 100 batches are in flight", m.attempts)
	}
	for len(m.events) > 1 {
		m.step(0)
	}
	m.maxInFlight = 0
	m.run()
	if len(m.log) != 100 || m.attempts != 200 || m.maxInFlight < 32 || len(p.lanes) != 0 {
		t.Errorf("after a refusal: %d appended in %d attempts, at most %d in flight, %d lanes left",
			len(m.log), m.attempts, m.maxInFlight, len(p.lanes))
	}
}

func TestPipelineWaitsAreBounded(t *testing.T) {
	for name, c := range map[string]struct {
		err              error
		closed, detached bool
		want             time.Duration
	}{
		"busy":                  {err: partitions.ErrThrottled, want: 10 * time.Second},
		"no leader":             {err: partitions.ErrNotLeader, want: time.Second},
		"disk full":             {err: partitions.ErrDiskFull},
		"closed":                {err: partitions.ErrThrottled, closed: true},
		"closed while detached": {err: partitions.ErrThrottled, closed: true, detached: true, want: 10 * time.Second},
	} {
		m := &modelLeader{reject: func() error { return c.err }}
		p, results := NewPipeline(m), map[byte]error{}
		a := Append{Deadline: 10 * time.Second, LeaderWait: time.Second, Detached: c.detached}
		appendValue(t, p, a, 0, results)
		appendValue(t, p, a, 1, results)
		if c.closed {
			p.Close()
		}
		m.run()
		if m.now < c.want || m.now > c.want+maxRetryPause || !errors.Is(results[0], c.err) || !errors.Is(results[1], c.err) {
			t.Errorf("%s: %v after %v, want a wait of %v", name, results, m.now, c.want)
		}
		m.reject = func() error { return nil }
		appendValue(t, p, a, 2, results)
		m.run()
		if len(m.log) != 1 {
			t.Errorf("%s: a lane without a fence must go on: %v", name, results)
		}
	}
}

// The completions of failed batches run without the lock, so the connection may queue more meanwhile.
func TestPipelineTakesBatchesWhileItFailsOthers(t *testing.T) {
	m := &modelLeader{reject: func() error { return partitions.ErrDiskFull }}
	p, results := NewPipeline(m), map[byte]error{}
	appendValue(t, p, Append{}, 0, results)
	l := p.lanes[id.Partition{}]
	l.running = true // as in advanceAndUnlock, up to where it releases the lock
	m.run()
	_, complete := p.next(l)
	appendValue(t, p, Append{}, 1, results)
	appendValue(t, p, Append{}, 2, results)
	complete()
	if len(results) != 1 || !errors.Is(results[0], partitions.ErrDiskFull) {
		t.Errorf("got results %v, want only the failure of the first batch", results)
	}
}
