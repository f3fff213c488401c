package troupetest_test

import (
	"errors"
	"io"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/troupetest"
	"troupe/partitions/batch"
)

// A producer that the partition does not know may start anywhere, and what lies below its start is
// not reported as stored. The same error with acks=0 closes the connection without another request.
func TestKafkaBatchBelowFirstSequence(t *testing.T) {
	line := dialKafka(t, troupetest.Start(t, troupetest.WithTopic("orders", 1)))
	produce := func(acks int16, sequence int32) *kmsg.ProduceRequest {
		b := batch.NewBuilder(batch.None)
		b.Append(1, nil, []byte("value"), nil)
		records, err := b.Build(77, 0, sequence)
		if err != nil {
			t.Fatal(err)
		}
		return produceRequest(7, acks, "orders", records)
	}
	const outOfOrder = 45
	for _, step := range []struct {
		sequence int32
		code     int16
		offset   int64
	}{{40, 0, 0}, {39, outOfOrder, -1}, {40, 0, 0}, {41, 0, 1}} {
		got := line.roundTrip(produce(-1, step.sequence)).(*kmsg.ProduceResponse).Topics[0].Partitions[0]
		if got.ErrorCode != step.code || got.BaseOffset != step.offset {
			t.Errorf("%+v: code %d, offset %d", step, got.ErrorCode, got.BaseOffset)
		}
	}
	line.send(produce(0, 39))
	if err := line.conn.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	if _, err := line.conn.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("after a failed batch with acks=0: %v, want EOF", err)
	}
}
