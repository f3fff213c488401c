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

// An unknown producer may start at any sequence number. A batch below that number is rejected, not
// reported as a duplicate. With acks=0, the same error closes the connection at once.
func TestKafkaBatchBelowFirstSequence(t *testing.T) {
	conn := dialKafka(t, troupetest.Start(t, troupetest.WithTopic("orders", 1)))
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
		got := conn.roundTrip(produce(-1, step.sequence)).(*kmsg.ProduceResponse).Topics[0].Partitions[0]
		if got.ErrorCode != step.code || got.BaseOffset != step.offset {
			t.Errorf("%+v: code %d, offset %d", step, got.ErrorCode, got.BaseOffset)
		}
	}
	conn.send(produce(0, 39))
	if err := conn.conn.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	if _, err := conn.conn.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("after a failed batch with acks=0: %v, want EOF", err)
	}
}
