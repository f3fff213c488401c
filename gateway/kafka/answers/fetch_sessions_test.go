package answers

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/batch"
)

// sessionPartitions is the partition count of each sequence's topic.
const sessionPartitions = 3

// fetchSessionsSuite covers incremental fetch sessions, with topic names and with topic ids.
func fetchSessionsSuite() suite {
	var all []sequence
	for _, version := range []int16{7, 12, 18} {
		newClient := func(name string) *sessionClient {
			return &sessionClient{topic: fmt.Sprint("session-", name, "-", version), version: version}
		}
		all = append(all,
			sequence{fmt.Sprint("changes, version ", version), newClient("changes").changes()},
			sequence{fmt.Sprint("epochs, version ", version), newClient("epochs").epochs()},
			sequence{fmt.Sprint("topics, version ", version), newClient("topics").topics()})
		for _, q := range seeded(1, func(_ int, r *rand.Rand) []step { return newClient("random").random(r, version) }) {
			all = append(all, sequence{fmt.Sprint(q.name, ", version ", version), q.steps})
		}
	}
	return suite{name: "fetch-sessions", setUp: func(*broker) {}, concurrent: true, recordAlone: true, sequences: all}
}

// sessionClient is a client with one fetch session on one topic.
type sessionClient struct {
	topic     string
	version   int16
	topicID   [16]byte // that its requests use
	id, epoch int32    // of the next request
}

// offsets maps partitions to fetch offsets.
type offsets map[int32]int64

func (c *sessionClient) changes() []step {
	return []step{
		c.create(), c.write(0), c.full(offsets{0: 0, 1: 0}),
		c.next(nil), // the client has not moved, so it gets the records again
		c.next(offsets{0: 1}), c.next(nil), c.next(offsets{0: 1}),
		c.write(1), c.next(nil), c.next(offsets{1: 1}),
		c.write(0), c.next(offsets{0: 2}), c.next(nil), // only the high watermark is new
		c.trim(0, 1), c.next(nil), c.next(nil),
		c.next(offsets{2: 0}), c.next(nil, 1), c.write(1), c.next(nil), c.next(offsets{1: 2}), c.next(nil, 7),
		c.next(offsets{0: 0}), c.next(nil), c.next(offsets{0: 2}), c.next(nil), // an error repeats until it is over
		c.next(offsets{0: 9}), c.next(nil), c.next(nil, 0),
		c.next(offsets{7: 0}), c.next(nil), c.next(nil, 7),
		c.next(offsets{0: 1}, 0), // forgetting wins
		c.reconnect(), c.next(nil), c.write(2), c.next(nil),
		c.next(offsets{0: 1, 1: 0, 2: 0}), c.rotate(),
		c.next(nil, 0, 1, 2), c.next(offsets{0: 1}),
	}
}

func (c *sessionClient) epochs() []step {
	with := func(what string, change func(*kmsg.FetchRequest)) step {
		return c.fetch(what, offsets{0: 0}, nil, change)
	}
	var first int32
	return []step{
		c.create(), c.full(offsets{0: 0}), c.next(nil),
		with("previous epoch", func(r *kmsg.FetchRequest) { r.SessionEpoch-- }),
		with("later epoch", func(r *kmsg.FetchRequest) { r.SessionEpoch++ }),
		with("epoch -2", func(r *kmsg.FetchRequest) { r.SessionEpoch = -2 }),
		with("id 0", func(r *kmsg.FetchRequest) { r.SessionID = 0 }),
		with("another id", func(r *kmsg.FetchRequest) { r.SessionID ^= 1 }),
		with("other way to name topics", func(r *kmsg.FetchRequest) { r.Version = map[int16]int16{7: 13, 12: 13, 18: 12}[r.Version] }),
		with("another version", func(r *kmsg.FetchRequest) { r.Version = map[int16]int16{7: 12, 12: 7, 18: 13}[r.Version] }),
		with("read_committed", func(r *kmsg.FetchRequest) { r.IsolationLevel = 1 }),
		with("epoch 0", func(r *kmsg.FetchRequest) { first, r.SessionEpoch = r.SessionID, 0 }),
		with("replaced session", func(r *kmsg.FetchRequest) { r.SessionID, r.SessionEpoch = first, 4 }),
		c.next(nil),
		with("epoch -1", func(r *kmsg.FetchRequest) { r.SessionEpoch = -1 }),
		c.next(nil),
		with("closed session, epoch 0", func(r *kmsg.FetchRequest) { r.SessionEpoch = 0 }),
		c.fetch("epoch 0", offsets{0: 0}, []int32{0}, func(r *kmsg.FetchRequest) { r.SessionEpoch = 0 }), c.next(nil),
		c.full(nil), c.next(offsets{1: 0}), c.full(nil), c.next(nil), c.next(nil),
	}
}

func (c *sessionClient) topics() []step {
	useNewID := step{"Metadata: new topic id", func(b *broker) outcome { c.topicID = b.ids[c.topic]; return nil }}
	return []step{
		c.create(), c.write(0), c.full(offsets{0: 1, 1: 0}),
		{"DeleteTopics: session topic", func(b *broker) outcome { b.remove(c.topic); return nil }},
		c.next(nil), c.next(offsets{0: 0, 2: 0}),
		c.create(), c.write(1), c.next(nil), c.next(nil, 0, 2),
		useNewID, c.next(offsets{0: 0}), c.full(offsets{0: 0, 1: 1}), c.next(nil),
	}
}

func (c *sessionClient) random(r *rand.Rand, version int16) []step {
	r = rand.New(rand.NewPCG(r.Uint64(), uint64(version)))
	steps := []step{c.create(), c.full(offsets{0: 0, 1: 0})}
	var ends [sessionPartitions]int64
	for range 60 {
		p := r.Int32N(sessionPartitions)
		switch r.IntN(10) {
		case 0, 1:
			ends[p]++
			steps = append(steps, c.write(p))
		case 2:
			steps = append(steps, c.trim(p, ends[p]/2))
		case 3:
			steps = append(steps, c.next(offsets{(p + 1) % sessionPartitions: ends[(p+1)%sessionPartitions]}, p))
		case 4:
			steps = append(steps, c.next(offsets{p: r.Int64N(ends[p] + 2)}))
		case 5, 6:
			steps = append(steps, c.next(offsets{p: ends[p]}))
		case 7:
			steps = append(steps, c.reconnect())
		default:
			steps = append(steps, c.next(nil))
		}
	}
	return steps
}

func (c *sessionClient) create() step {
	return step{"CreateTopics: session topic", func(b *broker) outcome {
		b.create(topic{name: c.topic, partitions: sessionPartitions, settings: kept})
		if c.topicID == [16]byte{} {
			c.topicID = b.ids[c.topic]
		}
		return nil
	}}
}

func (c *sessionClient) write(partition int32) step {
	return step{fmt.Sprint("Produce: partition ", partition), func(b *broker) (o outcome) {
		resp := b.must(versioned(9, produce(-1, c.topic, to(partition, records("a"))))).(*kmsg.ProduceResponse)
		o.addError("ErrorCode", resp.Topics[0].Partitions[0].ErrorCode)
		return o
	}}
}

func (c *sessionClient) trim(partition int32, offset int64) step {
	return step{fmt.Sprint("DeleteRecords: partition ", partition, " before ", offset), func(b *broker) (o outcome) {
		resp := b.must(versioned(2, deleteRecords(c.topic, before(partition, offset)))).(*kmsg.DeleteRecordsResponse)
		o.addError("ErrorCode", resp.Topics[0].Partitions[0].ErrorCode)
		return o
	}}
}

func (c *sessionClient) reconnect() step {
	return step{"Connection: reconnect", func(b *broker) outcome { b.hangUp(); return nil }}
}

func (c *sessionClient) full(at offsets) step {
	return c.fetch("full", at, nil, func(r *kmsg.FetchRequest) { r.SessionEpoch = 0 })
}

func (c *sessionClient) next(at offsets, forget ...int32) step {
	return c.fetch("incremental", at, forget, func(*kmsg.FetchRequest) {})
}

// fetch sends the session's next request after change has altered it.
func (c *sessionClient) fetch(what string, at offsets, forget []int32, change func(*kmsg.FetchRequest)) step {
	name := "Fetch: session, " + what
	if len(at) > 0 {
		name += " " + strings.TrimPrefix(fmt.Sprint(at), "map")
	}
	if len(forget) > 0 {
		name += fmt.Sprint(" forget ", forget)
	}
	return step{name, func(b *broker) (o outcome) {
		r := c.request(at, forget)
		change(r)
		resp := c.send(b, r)
		o.addError("ErrorCode", resp.ErrorCode)
		if resp.SessionID != 0 {
			o.add("SessionID", map[bool]string{true: "same", false: "new"}[resp.SessionID == r.SessionID])
		}
		for _, t := range resp.Topics {
			label := "p"
			if r.Version >= 13 && t.TopicID != c.topicID {
				label = "old"
			}
			for _, p := range t.Partitions {
				o.add(fmt.Sprint(label, p.Partition), summarize(&p))
			}
		}
		slices.SortFunc(o, func(a, b fact) int { return strings.Compare(a.name, b.name) })
		return o
	}}
}

// rotate sends one request for each partition, with room for one batch and without moving. It
// returns which partitions got a turn.
func (c *sessionClient) rotate() step {
	return step{"Fetch: session, one batch at a time", func(b *broker) (o outcome) {
		var served []int32
		for range sessionPartitions {
			r := c.request(nil, nil)
			r.MaxBytes = 1
			for _, t := range c.send(b, r).Topics {
				for _, p := range t.Partitions {
					if len(p.RecordBatches) > 0 {
						served = append(served, p.Partition)
					}
				}
			}
		}
		slices.Sort(served)
		o.add("served", strings.ReplaceAll(fmt.Sprint(served), " ", ","))
		return o
	}}
}

func (c *sessionClient) request(at offsets, forget []int32) *kmsg.FetchRequest {
	r := versioned(c.version, inSession(nothingFetched(), c.id, c.epoch))
	if len(at) > 0 {
		t := kmsg.FetchRequestTopic{Topic: c.topic, TopicID: c.topicID}
		for _, p := range slices.Sorted(maps.Keys(at)) {
			t.Partitions = append(t.Partitions, from(p, at[p], 1<<20))
		}
		r.Topics = append(r.Topics, t)
	}
	if len(forget) > 0 {
		r.ForgottenTopics = []kmsg.FetchRequestForgottenTopic{{Topic: c.topic, TopicID: c.topicID, Partitions: forget}}
	}
	return r
}

// send sends a request. The client keeps its id and epoch unless the response continues a session.
func (c *sessionClient) send(b *broker, r *kmsg.FetchRequest) *kmsg.FetchResponse {
	resp := b.must(r).(*kmsg.FetchResponse)
	if resp.ErrorCode == 0 && resp.SessionID != 0 {
		c.id, c.epoch = resp.SessionID, r.SessionEpoch+1
	}
	return resp
}

// summarize returns a partition's error, or start/stable/end and the offsets of its batches.
func summarize(p *kmsg.FetchResponseTopicPartition) string {
	if p.ErrorCode != 0 {
		return errorName(p.ErrorCode)
	}
	text := fmt.Sprintf("%d/%d/%d", p.LogStartOffset, p.LastStableOffset, p.HighWatermark)
	for rest := p.RecordBatches; len(rest) > 0; {
		h, err := batch.ParseHeader(rest)
		if err != nil || h.Size() > len(rest) {
			return text + "+cut"
		}
		text, rest = fmt.Sprint(text, "+", h.BaseOffset), rest[h.Size():]
	}
	return text
}
