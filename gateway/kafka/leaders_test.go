package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions"
	"troupe/partitions/id"
)

// epochBroker is a broker that believes that node leads in term. Its requests complete in
// leaderTerm, or fail.
type epochBroker struct {
	*scripted
	node       id.Node
	term       id.Term
	leaderTerm id.Term
}

func (b *epochBroker) Leader(id.Partition) (id.Node, id.Term) { return b.node, b.term }

func (b *epochBroker) Fetch(_ id.Partition, _ partitions.Fetch, done func(partitions.FetchAnswer)) func() {
	done(partitions.FetchAnswer{Term: b.leaderTerm, HighWatermark: 1, Err: b.err})
	return func() {}
}

func (b *epochBroker) ListOffsets(_ id.Partition, _ partitions.ListOffsets, done func(partitions.OffsetAnswer)) {
	done(partitions.OffsetAnswer{Term: b.leaderTerm, Offset: 1, HighWatermark: 1, Err: b.err})
}

// fetchOne returns a fetch of partition 1 of the topic, with a leader epoch.
func fetchOne(version int16, epoch int32) *kmsg.FetchRequest {
	r := kmsg.NewPtrFetchRequest()
	r.Version, r.MaxBytes = version, 1<<20
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.CurrentLeaderEpoch, p.PartitionMaxBytes = 1, epoch, 1<<20
	r.Topics = []kmsg.FetchRequestTopic{{Topic: "ab", Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	return r
}

// TestLeaderEpochsAreCompared sends the current leader epoch, an older one, a newer one, and none.
func TestLeaderEpochsAreCompared(t *testing.T) {
	for name, b := range map[string]*epochBroker{
		"known here": {scripted: newScripted(t, nil), node: 1, term: 7, leaderTerm: 7},
		"not heard":  {scripted: newScripted(t, nil), leaderTerm: 7},
		"behind":     {scripted: newScripted(t, nil), node: 1, term: 5, leaderTerm: 7},
	} {
		for epoch, want := range map[int32]int16{anyEpoch: 0, 7: 0, 6: codeFencedLeaderEpoch, 0: 0, -2: codeFencedLeaderEpoch, 8: codeUnknownLeaderEpoch} {
			for version := int16(4); version <= 12; version++ {
				s, shared, frames := newTestSession(b)
				r := fetchOne(version, epoch)
				submit(t, s, shared, r)
				got := read[*kmsg.FetchResponse](t, r, (*frames)[0]).Topics[0].Partitions[0].ErrorCode
				if reported := version >= 9; reported && got != want || !reported && got != 0 {
					t.Errorf("%s: fetch version %d counts on %d: %d, want %d", name, version, epoch, got, want)
				}
			}
			for version := int16(1); version <= 8; version++ {
				s, shared, frames := newTestSession(b)
				r := kmsg.NewPtrListOffsetsRequest()
				p := kmsg.NewListOffsetsRequestTopicPartition()
				p.Partition, p.CurrentLeaderEpoch, p.Timestamp = 1, epoch, latestTime
				r.Version, r.Topics = version, []kmsg.ListOffsetsRequestTopic{{Topic: "ab", Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}}
				submit(t, s, shared, r)
				got := read[*kmsg.ListOffsetsResponse](t, r, (*frames)[0]).Topics[0].Partitions[0].ErrorCode
				if reported := version >= 4; reported && got != want || !reported && got != 0 {
					t.Errorf("%s: offsets version %d count on %d: %d, want %d", name, version, epoch, got, want)
				}
			}
		}
	}
}

// NOT_LEADER comes with a hint only if the leader is among the brokers that clients know
// individually.
func TestClientsAreSentToTheLeader(t *testing.T) {
	b := &epochBroker{scripted: newScripted(t, nil), term: 7}
	b.err = partitions.ErrNotLeader
	for _, c := range []struct {
		numbers Numbers
		leader  id.Node
		want    int32 // its number, or -1 for no hint
	}{{twoBrokers{}, 2, 1}, {twoBrokers{}, 0, -1}, {twoBrokers{}, 3, -1}, {twoBrokers{}, 9, -1}, {OneAddress{Host: "here", Port: 1}, 2, -1}} {
		b.node = c.leader
		epoch := int32(7)
		if c.want < 0 {
			epoch = -1
		}
		for version := int16(9); version <= 12; version++ {
			s, shared, frames := newTestSession(b)
			s.numbers = c.numbers
			fetch, produce := fetchOne(version, anyEpoch), kmsg.NewPtrProduceRequest()
			submit(t, s, shared, fetch)
			got := read[*kmsg.FetchResponse](t, fetch, (*frames)[0]).Topics[0].Partitions[0]
			want := [2]int32{-1, -1}
			if version >= 12 {
				want = [2]int32{c.want, epoch}
			}
			if hint := [2]int32{got.CurrentLeader.LeaderID, got.CurrentLeader.LeaderEpoch}; hint != want || got.ErrorCode != codeNotLeader {
				t.Errorf("fetch version %d, led by %v: code %d, sent to %v, want %v", version, c.leader, got.ErrorCode, hint, want)
			}
			if version > 11 {
				continue
			}
			produce.Version, produce.Acks = version, -1
			produce.Topics = []kmsg.ProduceRequestTopic{{Topic: "ab", Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: 1, Records: batchOf(t, 1)}}}}
			submit(t, s, shared, produce)
			result := read[*kmsg.ProduceResponse](t, produce, (*frames)[1])
			number := int32(-1)
			if version >= hintsFrom {
				number = c.want
			}
			if p := result.Topics[0].Partitions[0]; p.ErrorCode != codeNotLeader || p.CurrentLeader.LeaderID != number || (number >= 0) != (len(result.Brokers) == 1) ||
				number >= 0 && (result.Brokers[0].NodeID != number || result.Brokers[0].Host != "b") {
				t.Errorf("produce version %d, led by %v: %+v, %+v", version, c.leader, p, result.Brokers)
			}
		}
	}
}
