package kafka

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// A batch is rejected for the timestamps of two of its records, whatever timestamp its header has.
func TestRecordsDatedTooFarAheadAreNamed(t *testing.T) {
	b := newStubBroker(t, nil)
	machine := catalog.NewStateMachine()
	if err := machine.Restore(b.state.Snapshot()); err != nil {
		t.Fatal(err)
	}
	for _, c := range []catalog.Command{
		catalog.Raise{Level: catalog.NewestLevel}, catalog.CreateTopic{Name: "new", Partitions: 1, Placements: catalog.PlaceOn(1, 1), At: 1},
	} {
		if r := machine.Apply(machine.State().Version, catalog.Batch(c, 1)).(catalog.Result); r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	b.state = machine.State()
	const hour = 3_600_000
	builder := batch.NewBuilder(batch.None)
	for _, at := range []id.Timestamp{1, hour + 2, hour, hour + 1, 9 * hour} { // the clock shows 1
		builder.Append(at, nil, []byte("v"), nil)
	}
	data, err := builder.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	if err != nil {
		t.Fatal(err)
	}
	batch.StampNewest(data, 1) // as some clients do
	for version := int16(3); version <= 11; version++ {
		r := kmsg.NewPtrProduceRequest()
		r.Version, r.Acks = version, -1
		r.Topics = []kmsg.ProduceRequestTopic{{Topic: "new", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: data}}}}
		s, shared, frames := newTestSession(b)
		if _, err := s.Take(kmsg.NewRequestFormatter().AppendRequest(nil, r, 7)[4:], shared.Bytes.Hold(), time.Time{}); err != nil {
			t.Fatal(err)
		}
		resp, whole := kmsg.NewPtrProduceResponse(), (*frames)[0].Payload()[4:]
		resp.Version = version
		if version >= 9 {
			whole = whole[1:]
		}
		if err := resp.ReadFrom(whole); err != nil {
			t.Fatal(err)
		}
		got := resp.Topics[0].Partitions[0]
		if got.ErrorCode != codeInvalidTimestamp {
			t.Errorf("version %d: code %d", version, got.ErrorCode)
		}
		if version < 8 {
			continue
		}
		var named []int32
		for _, one := range got.ErrorRecords {
			named = append(named, one.RelativeOffset)
		}
		if d := cmp.Diff([]int32{1, 4}, named); d != "" || got.ErrorMessage == nil || !strings.Contains(*got.ErrorMessage, "message.timestamp.after.max.ms") {
			t.Errorf("version %d: %v, records (-want +got):\n%s", version, got.ErrorMessage, d)
		}
	}
}
