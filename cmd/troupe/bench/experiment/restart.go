package experiment

import (
	"context"
	"errors"
	"sync"
	"time"

	"troupe/cmd/troupe/local"
	"troupe/gateway/client"
	"troupe/gateway/tools/task"
)

// StopAndStart stops the broker gracefully and restarts it. It returns the time from the start
// until every partition accepts writes and has all acknowledged records.
func (b *Broker) StopAndStart(ctx context.Context) (time.Duration, error) {
	if err := b.Drain(); err != nil {
		return 0, err
	}
	return b.startAgain(ctx)
}

// KillAndStart is like StopAndStart, but kills the broker under load.
func (b *Broker) KillAndStart(ctx context.Context) (time.Duration, error) {
	b.killWhileWriting(ctx)
	return b.startAgain(ctx)
}

func (b *Broker) startAgain(ctx context.Context) (time.Duration, error) {
	began := time.Now()
	if err := b.Start(ctx); err != nil {
		return 0, err
	}
	err := b.awaitRecords(ctx)
	return time.Since(began), err
}

// writeBeforeKill is long enough for every log to have writes in progress.
const writeBeforeKill = 2 * time.Second

func (b *Broker) killWhileWriting(ctx context.Context) {
	writing, stop := context.WithTimeout(ctx, writeBeforeKill)
	defer stop()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		load := b.load()
		load.Duration = local.StartTimeout // the context ends the load sooner
		_ = b.write(writing, load)
	}()
	<-writing.Done()
	b.Process.Kill()
	<-ended
}

// startAndWrite restarts the broker and returns the time until a partition accepts a record. It
// sends the record as soon as the broker responds.
func (b *Broker) startAndWrite(ctx context.Context, topic string, partition int32) (time.Duration, error) {
	began := time.Now()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var starting sync.WaitGroup
	defer starting.Wait()
	starting.Go(func() {
		if err := b.Start(ctx); err != nil {
			cancel(err)
		}
	})
	broker, err := client.New(client.WithBroker(b.Gateway), client.WithLinger(0))
	if err != nil {
		return 0, err
	}
	defer broker.Close()
	const interval = 5 * time.Millisecond
	for {
		if _, err := broker.Ping(ctx); err == nil {
			break
		} else if task.Sleep(ctx, interval) != nil {
			return 0, context.Cause(ctx)
		}
	}
	if err := broker.ProduceSync(ctx, (&client.Record{Topic: topic, Value: []byte("first")}).ToPartition(partition)); err != nil {
		return 0, errors.Join(err, context.Cause(ctx))
	}
	return time.Since(began), nil
}
