package simulation

import (
	"errors"
	"math/rand/v2"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

// Trimmer is a simulated client that periodically deletes the oldest records of a random partition.
type Trimmer struct {
	world  *World
	client *Client
	random *rand.Rand
	reader *Consumer // looks up end offsets
}

func newTrimmer(w *World) *Trimmer {
	return &Trimmer{world: w, client: w.newClient("trimmer"), random: w.streams.Named("trimmer"), reader: newConsumer(w, len(w.consumers))}
}

// Start deletes records until the load ends.
func (t *Trimmer) Start() {
	if t.world.options.TrimEvery > 0 {
		t.later()
	}
}

func (t *Trimmer) later() {
	wait := time.Duration(t.random.Int64N(int64(2 * t.world.options.TrimEvery)))
	t.world.scheduler.At(t.client.instance, wait, t.turn)
}

// turn looks up a partition's end, and deletes some of its records.
func (t *Trimmer) turn() {
	w := t.world
	if !w.load {
		return
	}
	topics := t.client.topics()
	topic := topics[t.random.IntN(len(topics))]
	p := t.reader.position(topic, t.random.Int32N(topic.Partitions))
	if !topic.Deleted && w.idle.left() == 0 && w.plan.Turn(t.client.name) {
		t.reader.list(p, func(end id.Offset) { t.trim(topic, p.number, t.upTo(end)) })
	}
	t.later()
}

// upTo draws the offset before which to delete. Sometimes it deletes everything, so that the
// producers' state is in no entry any more.
func (t *Trimmer) upTo(end id.Offset) id.Offset {
	if engine.Chance(t.random, 15) {
		return end
	}
	return id.Offset(t.random.Int64N(int64(end) + 1))
}

func (t *Trimmer) trim(topic *Topic, number int32, before id.Offset) *oracle.Trim {
	w := t.world
	trim := &oracle.Trim{Partition: id.Partition{Topic: topic.ID, Number: number}, Before: before, Invoked: w.scheduler.Now(), Completed: oracle.Never}
	w.history.Trims = append(w.history.Trims, trim)
	request := &protocol.DeleteRecordsRequest{Partitions: []protocol.DeletePartition{
		{Topic: topic.Name, TopicID: topic.ID, Partition: number, Before: before},
	}}
	t.client.Call(request, w.options.Patience, func(m protocol.Message, err error) {
		if err == nil {
			if result := &m.(*protocol.DeleteRecordsResponse).Partitions[0]; result.Err != nil {
				err = result.Err
			} else {
				trim.Completed, trim.LogStart = w.scheduler.Now(), result.LogStart
				w.trace.Event("trimmer", "deleted", "records of %v before offset %d; the log now starts at offset %d",
					trim.Partition, before, result.LogStart)
				return
			}
		}
		w.checkPartitionError(trim.Partition, topic, err)
		if errors.Is(err, protocol.CodeOffsetOutOfRange) && !topic.Deleted && !w.mayBeStale(trim.Partition, trim.Invoked) &&
			!w.damageMap.sole(trim.Partition).Outdates(trim.Invoked) {
			w.violate(oracle.NewViolation("watermark-fell",
				"%s/%d had already reached offset %d, but trimming to that offset failed: %v", topic.Name, number,
				before, err))
		}
	})
	return trim
}
