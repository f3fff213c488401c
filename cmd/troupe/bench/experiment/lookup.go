package experiment

import (
	"context"
	"fmt"
	"time"

	"troupe/cmd/troupe/bench"
	"troupe/gateway/client"
)

// Lookup is the cost of the first lookup by time after a restart. The byte counts include reads from the
// page cache, and are -1 where the operating system does not report them.
type Lookup struct {
	Killed       bool    `json:"killed"` // instead of stopped gracefully
	StartSeconds float64 `json:"start_seconds"`
	StartBytes   int64   `json:"start_read_bytes"`
	Seconds      float64 `json:"lookup_seconds"`
	Bytes        int64   `json:"lookup_read_bytes"`
}

// Mark is a time, and the offset in partition 0 of the first record that is not older.
type Mark struct {
	Time   time.Time
	Offset client.Offset
}

// Mark writes a record to partition 0 that is newer than all before it.
func (b *Broker) Mark(ctx context.Context) (Mark, error) {
	broker, err := client.New(client.WithBroker(b.Gateway), client.WithLinger(0))
	if err != nil {
		return Mark{}, err
	}
	defer broker.Close()
	at := time.Now().Truncate(time.Millisecond).Add(time.Millisecond)
	record := (&client.Record{Topic: measuredTopic, Value: []byte("mark"), Timestamp: at}).ToPartition(0)
	if err := broker.ProduceSync(ctx, record); err != nil {
		return Mark{}, err
	}
	b.Written++
	return Mark{Time: at, Offset: record.Offset}, nil
}

// RestartAndLookUp stops the broker or kills it during writes, restarts it, and looks up the time
// of a mark.
func (b *Broker) RestartAndLookUp(ctx context.Context, mark Mark, kill bool) (Lookup, error) {
	restart := b.StopAndStart
	if kill {
		restart = b.KillAndStart
	}
	started, err := restart(ctx)
	if err != nil {
		return Lookup{}, err
	}
	broker, err := client.New(client.WithBroker(b.Gateway))
	if err != nil {
		return Lookup{}, err
	}
	defer broker.Close()
	before, began := bench.BytesRead(b.Process.PID()), time.Now()
	listed, err := broker.ListOffsets(ctx, measuredTopic, client.FromTime(mark.Time), 0)
	if err != nil {
		return Lookup{}, err
	}
	l := Lookup{
		Killed: kill, StartSeconds: started.Seconds(), StartBytes: before, Seconds: time.Since(began).Seconds(), Bytes: -1,
	}
	if before >= 0 {
		l.Bytes = bench.BytesRead(b.Process.PID()) - before
	}
	if listed[0].Offset != mark.Offset {
		return l, fmt.Errorf("the lookup returned offset %d, expected %d", listed[0].Offset, mark.Offset)
	}
	return l, nil
}
