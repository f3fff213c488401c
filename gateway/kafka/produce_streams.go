package kafka

import (
	"errors"
	"fmt"
	"hash/maphash"
	"math"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// A partition that does not know a producer accepts any sequence, so sequences do not keep its first
// batches in order. That is the case whenever a name passes to another topic. If batch n fails and n+1 is
// then stored, librdkafka reports n as delivered too, and its records are lost.
//
// So a connection follows each producer's batches by topic name. It rejects those that were sent behind
// a failed one, or behind one for another topic, until the client goes back and retries.

// maxProduceStreams bounds each of the two generations in produceStreams.
const maxProduceStreams = 8192

// errNameMoved makes clients refresh their metadata, and retry.
var errNameMoved = fmt.Errorf("a topic has been undeleted or created under this name; retry: %w", partitions.ErrUnknownTopic)

// refreshTime is how long a connection stays open after errNameMoved for a batch without sequences.
// librdkafka drops its refresh if its only connection closes first. It is short, because each retry
// fails meanwhile, and Sarama has only three, 100 ms apart.
const refreshTime = 150 * time.Millisecond

// produceStreams belongs to the goroutine that executes requests. When current is full, it replaces
// previous. The zero value is empty.
type produceStreams struct{ current, previous map[streamKey]*produceStream }

type streamKey struct {
	name      uint64 // a hash, so that names of missing topics take no memory
	producer  id.Producer
	partition int64
}

var streamSeed = maphash.MakeSeed()

// produceStream describes the last batch of one producer for one topic name and partition number.
type produceStream struct {
	topic   id.TopicID   // 0 if the partition did not exist
	reused  id.Timestamp // as in catalog.Topic
	next    int32        // the sequence after the batch
	epoch   int16
	used    bool // there was a batch
	closing bool // a batch without sequences was rejected, so only a new connection keeps the order

	// missedBelow is the catalog's NextTopic when a batch without sequences last found no topic, or 0.
	// A topic with a lower ID has been undeleted since, not created.
	missedBelow id.TopicID

	// Completions set these, on any goroutine.
	failed   atomic.Bool   // a batch has failed since the client last went back
	storedIn atomic.Uint64 // the ID of the topic that has stored a batch, and so checks the sequences
}

func (all *produceStreams) get(name string, partition int32, producer id.Producer) *produceStream {
	key := streamKey{maphash.String(streamSeed, name), producer, int64(partition)}
	s := all.current[key]
	if s != nil {
		return s
	}
	if s = all.previous[key]; s == nil {
		s = new(produceStream)
	}
	if all.current == nil || len(all.current) == maxProduceStreams {
		all.current, all.previous = map[streamKey]*produceStream{}, all.current
	}
	all.current[key] = s
	return s
}

// missed records a batch that has failed with err before it reached a partition.
func (all *produceStreams) missed(name string, partition int32, records []byte, err error) {
	if h, invalid := batch.ParseHeader(records); invalid == nil && h.Idempotent() && isRetried(err) {
		s := all.get(name, partition, h.Producer)
		s.topic, s.epoch, s.next, s.used = 0, h.Epoch, batch.NextSequence(h.LastSequence(), 1), true
	}
}

// missedTopic records the batches without sequences for a topic that may be deleted. Others that the
// client has sent behind them can arrive after an undelete.
func (all *produceStreams) missedTopic(state *catalog.State, req *kmsg.ProduceRequestTopic) {
	name := id.Topic(req.Topic)
	if topic, ours := topicOf(state.Cluster, req.TopicID); ours && state.Deleted.At(topic) != nil {
		name = state.Deleted.At(topic).Topic.Name
	}
	if state.Topic(name) != nil {
		return
	}
	for _, p := range req.Partitions {
		if h, invalid := batch.ParseHeader(p.Records); invalid == nil && !h.Idempotent() {
			all.get(string(name), p.Partition, h.Producer).missedBelow = state.NextTopic
		}
	}
}

func isRetried(err error) bool {
	return exchange.Retriable(err) || errors.Is(err, partitions.ErrUnknownTopic)
}

// admit records a batch for a topic, and returns an error if it must not be queued. byName is set if
// the request has no topic ID. Nothing else would tell such a client that an undeleted topic may have
// another partition count, so it would keep sending keys to the wrong partitions.
func (s *produceStream) admit(t *catalog.Topic, h *batch.Header, byName bool) error {
	moved := s.topic != t.ID || s.reused != t.Reused
	undeleted := byName && t.Reused != 0 && s.used
	// There is a gap if the batches in between went to another broker. Sequences wrap around.
	gap := (h.FirstSequence - s.next) & math.MaxInt32
	follows := h.Idempotent() && s.used && h.Epoch == s.epoch &&
		(gap == 0 || (moved || t.Reused != 0) && gap < math.MaxInt32/2)
	s.topic, s.reused, s.used = t.ID, t.Reused, true
	s.epoch, s.next = h.Epoch, batch.NextSequence(h.LastSequence(), 1)
	if moved {
		s.storedIn.Store(0)
	}
	switch {
	case s.closing, t.ID < s.missedBelow, moved && (follows || undeleted):
		return errNameMoved
	case !follows:
		s.failed.Store(false)
	case s.blocked(t.ID):
		return errBehindFailure
	}
	return nil
}

func (s *produceStream) blocked(topic id.TopicID) bool {
	return s.failed.Load() && s.storedIn.Load() != uint64(topic)
}

// protect repeats admit's check when a batch is sent, because the one before may fail in between.
func (s *produceStream) protect(a *exchange.Append) {
	if topic := a.Partition.Topic; !a.Fence && s.storedIn.Load() != uint64(topic) {
		a.Guard = func(id.Node) error {
			if s.blocked(topic) {
				return exchange.ErrRedirect
			}
			return nil
		}
	}
}

// completed records the outcome of a batch that was passed to admit.
func (s *produceStream) completed(topic id.TopicID, err error) {
	if err == nil {
		s.storedIn.Store(uint64(topic))
	} else if isRetried(err) {
		s.failed.Store(true)
	}
}
