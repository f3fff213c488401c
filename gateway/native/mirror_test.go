package native

import (
	"testing"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// fullLogs is a broker whose partitions already hold every restored range.
type fullLogs struct{ *fakeBroker }

func (fullLogs) Produce(_ id.Partition, p partitions.Produce, done func(partitions.ProduceAnswer)) {
	done(partitions.ProduceAnswer{Duplicate: true, HighWatermark: p.Restore.Next})
}

// With a stale catalog, offsets that a producer wrote after the cut-over look as if they were copied.
func TestCopyIsNotAcknowledgedAfterAnUnseenCutover(t *testing.T) {
	for _, next := range []id.Offset{0, 3} {
		b := newFakeBroker(t)
		b.apply(catalog.Raise{Level: catalog.NewestLevel})
		create := topic("orders", 1)
		create.Placements, create.At = catalog.PlaceOn(1, testNode), testStart
		create.Origin = &catalog.Origin{Backup: 7, Mirror: true}
		mirror := b.apply(create).Topic.ID
		c := newSessionClient(t, fullLogs{b}, exchange.Limits{})
		req := &protocol.RestoreRecordsRequest{Topic: "orders", TopicID: mirror, Next: next}
		if next > 0 {
			req.Batches = [][]byte{batch.Hole(0, next)}
		}
		as[*protocol.RestoreRecordsResponse](t, c.roundTrip(req))
		b.unapplied = []catalog.Command{catalog.AdvanceRestore{Topic: mirror, To: catalog.RestoreLoaded}}
		if got := c.roundTrip(req); codeOf(got.err) != protocol.CodeInvalidRequest {
			t.Errorf("up to offset %d: got %+v", next, got)
		}
	}
}
