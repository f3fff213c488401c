package nats

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/internal/launch"
	"troupe/cmd/troupe/bench"
)

// jetStream is nats-server with JetStream, with one file-backed stream per partition. This process
// generates the load.
type jetStream struct {
	binary  string
	durable bool // sync_interval: always; otherwise the default, an fsync every two minutes
}

func (j *jetStream) name() string {
	if j.durable {
		return "nats-durable"
	}
	return "nats-default"
}

// Limits on records in flight. Higher ones do not raise throughput.
const (
	natsPending = 16 << 10 // publishes without an acknowledgement
	natsPull    = 10_000   // records that a consumer prefetches
)

func (j *jetStream) measure(ctx context.Context, p plan) (got outcome, err error) {
	got = outcome{System: "NATS JetStream", Client: "nats.go", Settings: j.settings(), Durable: j.durable}
	s, address, err := j.start(ctx, p.directory)
	if err != nil {
		return got, err
	}
	defer s.Stop()
	conn, err := nats.Connect("nats://" + address)
	if err != nil {
		return got, err
	}
	defer conn.Close()
	l := &natsLoad{plan: p}
	if l.js, err = jetstream.New(conn, jetstream.WithPublishAsyncMaxPending(natsPending)); err != nil {
		return got, err
	}
	return got, l.measure(ctx, &got)
}

func (j *jetStream) settings() string {
	if j.durable {
		return "sync_interval: always"
	}
	return "default (fsync every 2 min)"
}

// start starts a server on an empty directory.
func (j *jetStream) start(ctx context.Context, directory string) (*rig.Server, string, error) {
	if _, err := os.Stat(j.binary); err != nil {
		return nil, "", rig.Unavailablef("%s not found; run `make bench-nats` to install it", j.binary)
	}
	free, err := launch.FreeAddresses(1, 0)
	if err != nil {
		return nil, "", err
	}
	address := free[0]
	_, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, "", err
	}
	sync := ""
	if j.durable {
		sync = j.settings()
	}
	config := filepath.Join(directory, "nats.conf")
	text := fmt.Sprintf("host: 127.0.0.1\nport: %s\njetstream {\n  store_dir: %q\n  max_file_store: 32GB\n  %s\n}\n", port, directory, sync)
	if err := os.WriteFile(config, []byte(text), 0o644); err != nil {
		return nil, "", err
	}
	s, err := rig.StartServer(ctx, directory, address, exec.Command(j.binary, "-c", config))
	return s, address, err
}

// natsLoad is the load generator for one server.
type natsLoad struct {
	plan    plan
	js      jetstream.JetStream
	streams []string
}

func (l *natsLoad) measure(ctx context.Context, got *outcome) error {
	for i := range l.plan.partitions {
		name := "load" + strconv.Itoa(i)
		l.streams = append(l.streams, name)
		_, err := l.js.CreateStream(ctx, jetstream.StreamConfig{Name: name, Subjects: []string{name}, Storage: jetstream.FileStorage})
		if err != nil {
			return err
		}
	}
	// Warm up for a tenth of the run, since `troupe bench` also warms up.
	if _, err := l.produce(ctx, bench.Schedule{Duration: l.plan.duration / 10}); err != nil {
		return err
	}
	peak, err := l.produce(ctx, bench.Schedule{Duration: l.plan.duration})
	if err != nil {
		return err
	}
	got.Produce = peak.Achieved
	read, err := l.consume(ctx)
	if err != nil {
		return err
	}
	got.Consume = read.Achieved
	timed, err := l.produce(ctx, bench.Schedule{Rate: l.plan.rate, Duration: l.plan.duration})
	if err != nil {
		return err
	}
	got.Achieved, got.P50, got.P99 = timed.Achieved, timed.Produce.P50, timed.Produce.P99
	return l.keep(peak, read, timed)
}

// keep writes the raw results.
func (l *natsLoad) keep(results ...*bench.Result) error {
	return rig.WriteJSON(l.plan.directory, "results.json", results)
}

// published is a record that waits for its acknowledgement.
type published struct {
	future jetstream.PubAckFuture
	due    time.Time
}

// natsStream collects the acknowledgements of one stream, which arrive in order.
type natsStream struct {
	waiting chan published
	latency *hdrhistogram.Histogram
	failed  int64
	first   error
	last    time.Time
}

func newNatsStream() *natsStream {
	return &natsStream{waiting: make(chan published, natsPending), latency: natsHistogram()}
}

// natsHistogram keeps microseconds up to ten minutes with three digits, as `troupe bench` does.
func natsHistogram() *hdrhistogram.Histogram {
	return hdrhistogram.New(1, int64(10*time.Minute/time.Microsecond), 3)
}

func (l *natsStream) collect() {
	for p := range l.waiting {
		select {
		case <-p.future.Ok():
			l.last = time.Now()
			_ = l.latency.RecordValue(min(max(1, int64(l.last.Sub(p.due)/time.Microsecond)), l.latency.HighestTrackableValue()))
		case err := <-p.future.Err():
			l.failed++
			if l.first == nil {
				l.first = err
			}
		}
	}
}

// produce publishes to the streams in turn, on a schedule. The publisher blocks above natsPending,
// and that wait counts as latency. It stops after twice the schedule's duration if the server
// cannot keep up.
func (l *natsLoad) produce(ctx context.Context, s bench.Schedule) (*bench.Result, error) {
	payload := bench.NewPayload(l.plan.bytes, true, 0)
	streams := make([]*natsStream, len(l.streams))
	var collectors sync.WaitGroup
	for i := range streams {
		streams[i] = newNatsStream()
		collectors.Go(streams[i].collect)
	}
	began := time.Now()
	sent := int64(0)
	var failed error
	for failed == nil && ctx.Err() == nil {
		elapsed := time.Since(began)
		if s.Ended(sent, elapsed) || elapsed > 2*s.Duration {
			break
		}
		due := s.Due(elapsed)
		if due <= sent {
			time.Sleep(s.At(sent) - elapsed)
			continue
		}
		due = min(due, sent+64) // then read the clock again
		for ; sent < due && failed == nil; sent++ {
			at := s.At(sent)
			if s.Rate <= 0 {
				at = elapsed
			}
			stream := int(sent) % len(streams)
			_, value := payload.Next()
			var future jetstream.PubAckFuture
			future, failed = l.js.PublishMsgAsync(&nats.Msg{Subject: l.streams[stream], Data: value}, jetstream.WithStallWait(time.Minute))
			if failed == nil {
				streams[stream].waiting <- published{future, began.Add(at)}
			}
		}
	}
	for _, stream := range streams {
		close(stream.waiting)
	}
	collectors.Wait()
	return natsResult(streams, s, began, l.plan.bytes), errors.Join(failed, ctx.Err())
}

// natsResult combines the streams' statistics.
func natsResult(streams []*natsStream, s bench.Schedule, began time.Time, bytes int) *bench.Result {
	all, last := natsHistogram(), began
	r := &bench.Result{Kind: "produce", Note: "NATS JetStream", Partitions: int32(len(streams)), Offered: s.Rate}
	for _, stream := range streams {
		all.Merge(stream.latency)
		r.Errors += stream.failed
		if stream.first != nil {
			r.FirstError = stream.first.Error()
		}
		if stream.last.After(last) {
			last = stream.last
		}
	}
	latency := bench.Summarize(all)
	r.Produce, r.Records, r.Seconds = &latency, all.TotalCount(), last.Sub(began).Seconds()
	r.Bytes = r.Records * int64(bytes)
	r.Achieved = float64(r.Records) / max(r.Seconds, 1e-9)
	r.Megabytes = r.Achieved * float64(bytes) / 1e6
	return r
}

// consume reads every stream to its end with an ordered consumer.
func (l *natsLoad) consume(ctx context.Context) (*bench.Result, error) {
	var left atomic.Int64
	for _, name := range l.streams {
		stream, err := l.js.Stream(ctx, name)
		if err != nil {
			return nil, err
		}
		left.Add(int64(stream.CachedInfo().State.Msgs))
	}
	total := left.Load()
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	began, done := time.Now(), make(chan struct{})
	for _, name := range l.streams {
		consumer, err := l.js.OrderedConsumer(ctx, name, jetstream.OrderedConsumerConfig{})
		if err != nil {
			return nil, err
		}
		reading, err := consumer.Consume(func(jetstream.Msg) {
			if left.Add(-1) == 0 {
				close(done)
			}
		}, jetstream.PullMaxMessages(natsPull))
		if err != nil {
			return nil, err
		}
		defer reading.Stop()
	}
	select {
	case <-done:
	case <-ctx.Done():
		return nil, fmt.Errorf("%d of %d records were not read: %w", left.Load(), total, ctx.Err())
	}
	r := &bench.Result{Kind: "consume", Note: "NATS JetStream", Partitions: int32(len(l.streams)), Records: total,
		Bytes: total * int64(l.plan.bytes), Seconds: time.Since(began).Seconds()}
	r.Achieved = float64(total) / r.Seconds
	r.Megabytes = r.Achieved * float64(l.plan.bytes) / 1e6
	return r, nil
}
