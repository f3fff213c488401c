package idle

import (
	"context"
	"errors"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/gateway/tools/task"
)

// maxDowntime is how long a row waits for writes after a fault.
const maxDowntime = 2 * time.Minute

// victim is the broker that a fault hits.
const victim = brokers - 1

// A fault begins to harm the victim. heal ends that.
type fault func(context.Context, *run) (heal func() error, err error)

func kill(ctx context.Context, r *run) (heal func() error, err error) {
	b := r.cluster.Brokers[victim]
	b.Signal(syscall.SIGKILL)
	return func() error {
		<-b.Exited()
		return r.cluster.StartAgain(ctx, victim)
	}, nil
}

func stop(_ context.Context, r *run) (heal func() error, err error) {
	process := r.cluster.Brokers[victim].Cmd.Process
	return func() error { return process.Signal(syscall.SIGCONT) }, process.Signal(syscall.SIGSTOP)
}

func cut(_ context.Context, r *run) (heal func() error, err error) {
	return dropInbound(r.cluster.Layout[victim])
}

// A writer connects to the brokers until ctx ends, and writes to every partition of the stage. The
// function that it returns does so again.
type writer func(context.Context, *run) (writeAll func() error, err error)

func quickClient(ctx context.Context, r *run) (writeAll func() error, err error) {
	layout, err := r.prober.layout(ctx, 0, r.topics)
	if err != nil {
		return nil, err
	}
	writeAll = func() error { return r.prober.writeAll(ctx, layout, r.topics, victim) }
	return writeAll, writeAll()
}

func defaultClient(ctx context.Context, r *run) (writeAll func() error, err error) {
	c, err := r.client()
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, c.Close) // an idempotent send in flight ignores its context
	writeAll = func() error {
		var records []*kgo.Record
		for _, to := range partitionsOf(r.topics) {
			records = append(records, &kgo.Record{Topic: to.topic, Partition: to.index, Value: []byte("x")})
		}
		return c.ProduceSync(ctx, records...).FirstErr()
	}
	// The client does not refresh metadata that is younger than this.
	minAge := c.OptValue(kgo.MetadataMinAge).(time.Duration)
	if err := writeAll(); err != nil {
		return nil, err
	}
	return writeAll, task.Sleep(ctx, minAge-r.plan.rest)
}

// downtime returns a row that measures the time from a fault until every partition has acknowledged
// a write.
func downtime(begin fault, connect writer) func(*run, context.Context) error {
	return func(r *run, ctx context.Context) error {
		writing, cancel := context.WithCancel(ctx)
		defer cancel()
		writeAll, err := connect(writing, r)
		if err == nil {
			err = task.Sleep(ctx, r.plan.rest)
		}
		if err == nil {
			err = r.settle(ctx, r.topics) // so that the victim leads its share
		}
		if err != nil {
			return err
		}
		heal, err := begin(ctx, r)
		if err != nil {
			return err
		}
		r.faulted = time.Now()
		defer time.AfterFunc(maxDowntime, cancel).Stop()
		if err = writeAll(); err == nil {
			r.add("downtime, ms", 1e3*time.Since(r.faulted).Seconds())
		}
		cancel()
		if err := errors.Join(err, heal()); err != nil {
			return err
		}
		r.written = time.Now()
		return r.settle(ctx, r.topics)
	}
}
