package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// damagedBroker responds from a replica that was quarantined in term 7.
type damagedBroker struct{ *scripted }

func (damagedBroker) ListOffsets(_ id.Partition, _ partitions.ListOffsets, done func(partitions.OffsetAnswer)) {
	done(partitions.OffsetAnswer{Term: 7, Offset: 3, Time: -1, Err: partitions.ErrDamaged, Verified: true})
}

func TestListOffsetsOfADamagedReplica(t *testing.T) {
	const sole, replicated = "ab", "replicated"
	b := damagedBroker{newScripted(t, nil)}
	b.change(t, catalog.Enlist{Node: 2, Level: catalog.NewestLevel})
	b.change(t, catalog.Enlist{Node: 3, Level: catalog.NewestLevel})
	b.change(t, catalog.CreateTopic{Name: replicated, Partitions: 1, Placements: catalog.PlaceOn(1, 1, 2, 3), At: 1})
	for _, c := range []struct {
		topic string
		time  int64
		epoch int32
		want  int16
	}{
		{sole, earliestTime, anyEpoch, codeNone},
		{sole, earliestTime, 9, codeNone}, // it may have lost its term
		{sole, latestTime, anyEpoch, codeStorageError},
		{replicated, earliestTime, anyEpoch, codeNone}, // Metadata gives no epoch while there is no leader
		{replicated, earliestTime, 7, codeStorageError},
		{replicated, earliestTime, 9, codeStorageError},
	} {
		s, shared, frames := newTestSession(b)
		r, p := kmsg.NewPtrListOffsetsRequest(), kmsg.NewListOffsetsRequestTopicPartition()
		r.Version, p.CurrentLeaderEpoch, p.Timestamp = 8, c.epoch, c.time
		r.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: c.topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}}
		submit(t, s, shared, r)
		got := read[*kmsg.ListOffsetsResponse](t, r, (*frames)[0]).Topics[0].Partitions[0]
		if got.ErrorCode != c.want || (got.Offset == 3) != (c.want == codeNone) {
			t.Errorf("%+v: got offset %d and error code %d", c, got.Offset, got.ErrorCode)
		}
	}
}
