package kafka

import (
	"math"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// pausedBroker counts batches, and leaves its timers to the test.
type pausedBroker struct {
	instantBroker
	stored int
	timers []func()
	reject error // for the next batch
}

func (b *pausedBroker) After(_ time.Duration, f func()) { b.timers = append(b.timers, f) }

func (b *pausedBroker) Produce(p id.Partition, r partitions.Produce, done func(partitions.ProduceAnswer)) {
	if err := b.reject; err != nil {
		b.reject = nil
		done(partitions.ProduceAnswer{Err: err})
		return
	}
	b.stored++
	b.instantBroker.Produce(p, r, done)
}

func TestConnectionStaysOpenForTheRefreshAfterANameHasMoved(t *testing.T) {
	b := &pausedBroker{instantBroker: instantBroker{stubBroker: newStubBroker(t, nil)}}
	s, shared, _ := newTestSession(b)
	r := &kmsg.ProduceRequest{Version: 9, Acks: -1, Topics: []kmsg.ProduceRequestTopic{
		{Topic: "ab", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batchOf(t, 1)}}},
	}}
	for range 3 {
		payload := kmsg.NewRequestFormatter().AppendRequest(nil, r, 1)[4:]
		if _, err := s.Take(payload, shared.Bytes.Hold(), time.Time{}); err != nil || b.stored != 1 {
			t.Fatalf("%d batches were stored (%v), want only the first", b.stored, err)
		}
		b.state.Topic("ab").Reused = 1
	}
	for _, f := range b.timers {
		f()
	}
	if s.ended.Load() == nil {
		t.Error("the connection is still open")
	}
}

// BenchmarkProduceStream measures the share of produceStreams in each batch.
func BenchmarkProduceStream(b *testing.B) {
	var all produceStreams
	t, h := &catalog.Topic{Name: "orders", ID: 16}, batch.Header{Producer: 1}
	b.ReportAllocs()
	for b.Loop() {
		s := all.get(string(t.Name), 0, h.Producer)
		s.completed(t.ID, s.admit(t, &h, true))
		h.FirstSequence++
	}
}

// Java sends new batches behind a retry while those in between still wait at another broker.
func TestBatchBeyondAGapDoesNotOvertakeAFailedOne(t *testing.T) {
	topic := &catalog.Topic{Name: "orders", ID: 16, Reused: 1}
	for _, first := range []int32{331, math.MaxInt32 - 1, math.MaxInt32} {
		var s produceStream
		send := func(n int32) error {
			return s.admit(topic, &batch.Header{Producer: 1, FirstSequence: batch.NextSequence(first, n)}, false)
		}
		if err := send(0); err != nil {
			t.Fatal(err)
		}
		s.completed(topic.ID, partitions.ErrNotReady)
		if send(2) == nil {
			t.Errorf("a later batch has overtaken sequence %d", first)
		}
		if err := send(0); err != nil {
			t.Errorf("the retry of sequence %d: %v", first, err)
		}
	}
}

func TestBatchDoesNotOvertakeOneThatFoundItsTopicDeleted(t *testing.T) {
	for _, version := range []int16{9, topicIDsFrom} {
		for _, undeleted := range []bool{true, false} {
			b := &pausedBroker{instantBroker: instantBroker{stubBroker: newStubBroker(t, nil)}}
			s, shared, _ := newTestSession(b)
			topic := b.state.Topic("ab")
			apply := func(c catalog.Command) {
				var err error
				if b.state, err = b.state.Try(c); err != nil {
					t.Fatal(err)
				}
			}
			send := func() {
				r := &kmsg.ProduceRequest{Version: version, Acks: -1, Topics: []kmsg.ProduceRequestTopic{{
					Topic: "ab", TopicID: topicUUID(b.state.Cluster, topic),
					Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batchOf(t, 1)}},
				}}}
				payload := kmsg.NewRequestFormatter().AppendRequest(nil, r, 1)[4:]
				if _, err := s.Take(payload, shared.Bytes.Hold(), time.Time{}); err != nil {
					t.Fatal(err)
				}
			}
			b.state.Level = catalog.NewestLevel
			apply(catalog.KeepDeletedTopics{})
			apply(catalog.HideTopic{Topic: topic.ID, At: 1})
			send()
			if undeleted {
				apply(catalog.UndeleteTopic{Topic: topic.ID, At: 1})
				if send(); b.stored != 0 {
					t.Fatalf("version %d: the second batch has overtaken the first", version)
				}
				s, shared, _ = newTestSession(b)
			} else { // as in Kafka, a new topic takes the next batch
				apply(catalog.CreateTopic{Name: "ab", Partitions: 1, Placements: catalog.PlaceOn(1, 1), At: 1})
				topic = b.state.Topic("ab")
			}
			if send(); b.stored != 1 {
				t.Errorf("version %d, undeleted %t: %d batches were stored, want 1", version, undeleted, b.stored)
			}
		}
	}
}

// The leader learns of a deletion and its undelete before the client's broker does.
func TestBatchDoesNotOvertakeOneThatTheLeaderFoundDeleted(t *testing.T) {
	for _, keeps := range []bool{true, false} {
		b := &pausedBroker{instantBroker: instantBroker{stubBroker: newStubBroker(t, nil)}, reject: partitions.ErrUnknownTopic}
		b.state.Level = catalog.NewestLevel
		if keeps {
			var err error
			if b.state, err = b.state.Try(catalog.KeepDeletedTopics{}); err != nil {
				t.Fatal(err)
			}
		}
		s, shared, _ := newTestSession(b)
		r := &kmsg.ProduceRequest{Version: 9, Acks: -1, Topics: []kmsg.ProduceRequestTopic{
			{Topic: "ab", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batchOf(t, 1)}}},
		}}
		for range 2 {
			payload := kmsg.NewRequestFormatter().AppendRequest(nil, r, 1)[4:]
			if _, err := s.Take(payload, shared.Bytes.Hold(), time.Time{}); err != nil {
				t.Fatal(err)
			}
		}
		if closed := s.ended.Load() != nil; closed != keeps || (b.stored == 0) != keeps {
			t.Errorf("deleted topics are kept: %t; %d batches were stored, connection closed: %t", keeps, b.stored, closed)
		}
	}
}
