package volume

import (
	"context"
	"fmt"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/cmd/dev/peers/workload"
	"troupe/gateway/tools/task"
)

// restart measures a start after a clean stop, and another with ten times the data.
func (r *volumeRun) restart(ctx context.Context) error {
	if err := r.start(ctx, 1); err != nil {
		return err
	}
	r.topic = workload.Topic{Name: loadTopic, Partitions: r.row.partitions, Replicas: 1}
	if err := r.topic.Create(ctx, r.cluster.Seeds); err != nil {
		return err
	}
	var stored int64
	var seconds []float64
	for _, times := range []int64{1, 10} {
		records := times * r.plan.backlogMB * 1e6 / 5 / workload.BulkValueBytes
		if err := r.topic.Load(ctx, r.cluster.Seeds, records-stored); err != nil {
			return err
		}
		if err := r.stopCleanly(ctx); err != nil {
			return err
		}
		cost, err := r.timeStart(ctx)
		if err != nil {
			return err
		}
		if stored, err = r.total(ctx, logEnds); err != nil {
			return err
		}
		if want := records + int64(r.row.partitions); stored != want {
			return fmt.Errorf("the topic has %d records after the start, expected %d", stored, want)
		}
		seconds = append(seconds, cost.seconds)
		r.figures.add(fmt.Sprintf("%dx serving s", times), cost.seconds)
		r.figures.add(fmt.Sprintf("%dx kB/partition", times), cost.ReadBytes/1e3/float64(r.row.partitions))
		r.figures.add(fmt.Sprintf("%dx operations", times), cost.Operations)
	}
	r.figures.add("serving 10x/1x", seconds[1]/seconds[0])
	return nil
}

func (r *volumeRun) stopCleanly(ctx context.Context) error {
	const terminatedJVM = 128 + int(syscall.SIGTERM)
	broker := r.cluster.Brokers[0]
	broker.Signal(syscall.SIGTERM)
	select {
	case <-broker.Exited():
	case <-ctx.Done():
		return fmt.Errorf("stop the broker: %w", ctx.Err())
	}
	if state := broker.Cmd.ProcessState; !state.Success() && state.ExitCode() != terminatedJVM {
		return fmt.Errorf("the broker did not stop cleanly: %v", state)
	}
	return nil
}

// timeStart empties the kernel's caches of the volume, and starts the broker. The time ends when
// every partition has acknowledged a write. The counters cover another second, for deferred reads.
func (r *volumeRun) timeStart(ctx context.Context) (cost runCost, err error) {
	before, err := r.volume.do("remount")
	if err != nil {
		return cost, err
	}
	began := time.Now()
	if err := r.cluster.StartAgain(ctx, 0); err != nil {
		return cost, err
	}
	c, err := connect(r.cluster.Seeds)
	if err != nil {
		return cost, err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, c.Close)() // an idempotent send in flight ignores its context
	// A producer that is refused waits for new metadata, which takes longer than pollInterval.
	if _, err := logEnds.of(ctx, c, r.topic); err != nil {
		return cost, err
	}
	var records []*kgo.Record
	for p := range int32(r.topic.Partitions) {
		records = append(records, &kgo.Record{Topic: r.topic.Name, Partition: p})
	}
	if err := c.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return cost, err
	}
	cost.seconds = time.Since(began).Seconds()
	if err := task.Sleep(ctx, time.Second); err != nil {
		return cost, err
	}
	after, err := r.counters()
	cost.deviceCounters = after.since(before)
	return cost, err
}
