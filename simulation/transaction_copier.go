package simulation

import (
	"fmt"
	"slices"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

// copyingGroup copies the input topic to the output topic, with its offsets in its transactions.
const copyingGroup = "copying-group"

// copier is the consumer half of a member of the copying group. Its heartbeats are always native.
// Its fetches and offsets use the protocol of its producer.
type copier struct {
	producer   *transactionalProducer
	heartbeats *Client
	reader     *committedReader

	members  int
	member   string
	epoch    int32
	assigned []int32
	// next has the position in those assigned partitions for which it is known.
	next map[int32]id.Offset
}

func newCopier(p *transactionalProducer) *copier {
	kind := readsKafka
	if p.protocol == nativeTransactions {
		kind = readsNative
	}
	c := &copier{
		producer: p, heartbeats: p.workload.world.newClient(p.name + "-member"), reader: p.workload.newReader(p.name, kind),
	}
	c.rejoin()
	return c
}

// rejoin makes the copier a new member.
func (c *copier) rejoin() {
	c.members++
	c.member, c.epoch, c.assigned = fmt.Sprintf("%s-member-%d", c.producer.name, c.members), 0, nil
	c.rewind()
}

// rewind makes the copier continue from the group's committed offsets.
func (c *copier) rewind() { c.next = map[int32]id.Offset{} }

// leave gives up the partitions at once, as the end of a session timeout would.
func (c *copier) leave() {
	req := &protocol.LeaveGroupRequest{Group: copyingGroup, Members: []protocol.LeavingMember{{Member: c.member}}}
	c.heartbeats.Call(req, memberTimeout, func(protocol.Message, error) {})
	c.rejoin()
}

func (c *copier) inputs(numbers []int32) []protocol.GroupPartitions {
	if len(numbers) == 0 {
		return nil
	}
	return []protocol.GroupPartitions{{Topic: inputTopic, TopicID: c.producer.workload.input.ID, Partitions: numbers}}
}

// poll sends a heartbeat, and then copies from one assigned partition.
func (c *copier) poll(s *producerSession) {
	req := &protocol.GroupHeartbeatRequest{
		Group: copyingGroup, Member: c.member, Epoch: c.epoch, SessionMillis: 6000, RebalanceMillis: 10_000,
		Pattern: inputTopic, Reads: c.inputs(c.assigned),
	}
	c.heartbeats.Call(req, memberTimeout, func(m protocol.Message, err error) {
		if err != nil {
			s.lastError = err
			if isAny(err, protocol.CodeUnknownMember, protocol.CodeStaleMember) {
				c.leave()
			}
			c.heartbeats.moveOn()
			s.backOff(s.begin)
			return
		}
		resp, assigned := m.(*protocol.GroupHeartbeatResponse), []int32(nil)
		for _, t := range resp.Partitions {
			assigned = append(assigned, t.Partitions...)
		}
		if !slices.Equal(assigned, c.assigned) || engine.Chance(s.random, 30) {
			c.rewind()
		}
		c.epoch, c.assigned = resp.Epoch, assigned
		if len(assigned) == 0 {
			s.backOff(s.begin)
			return
		}
		c.seek(s, assigned[s.random.IntN(len(assigned))])
	})
}

// seek fetches the committed offset of a partition unless the position is known, and then copies.
func (c *copier) seek(s *producerSession, number int32) {
	if _, known := c.next[number]; known {
		c.copy(s, number)
		return
	}
	s.call(&protocol.GroupOffsetsRequest{Group: copyingGroup, Partitions: c.inputs([]int32{number})},
		func(m protocol.Message, err error) {
			if err != nil || m.(*protocol.GroupOffsetsResponse).Offsets[0].Err != nil {
				s.backOff(s.begin)
				return
			}
			c.next[number] = max(m.(*protocol.GroupOffsetsResponse).Offsets[0].Offset, 0)
			c.copy(s, number)
		})
}

// copy fetches once, and writes the copies and the new offset in one transaction.
func (c *copier) copy(s *producerSession, number int32) {
	x := s.workload
	p := &position{topic: x.input, number: number, next: c.next[number]}
	c.reader.fetch(p, 100, func(_ *protocol.FetchedPartition, records []oracle.Seen) {
		c.next[number] = p.next
		if len(records) == 0 {
			s.later(s.begin)
			return
		}
		t := s.newTransaction()
		for chunk := range slices.Chunk(records, max(len(records)/2, 4)) {
			b := s.addBatch(t, x.output, s.random.Int32N(x.output.Partitions), min(len(chunk), 8))
			for _, r := range chunk {
				b.inputs = append(b.inputs, r.Value)
			}
		}
		commit := func() { c.commitOffset(s, t, p) }
		if s.protocol == kafkaV1 {
			s.write(t, func() { s.enlist(t, nil, commit) })
		} else {
			s.write(t, commit)
		}
	})
}

func (c *copier) commitOffset(s *producerSession, t *transaction, p *position) {
	req := &protocol.CommitOffsetsRequest{
		Group: copyingGroup, Member: c.member, Epoch: c.epoch,
		TransactionalID: s.id, Producer: s.writer.Producer, ProducerEpoch: s.writer.Epoch,
		Offsets: []protocol.OffsetCommit{{Topic: p.topic.Name, TopicID: p.topic.ID, Partition: p.number, Offset: p.next}},
	}
	s.retry(t, func(finished func(error)) {
		s.call(req, func(m protocol.Message, err error) {
			if err == nil {
				if rejection := m.(*protocol.CommitOffsetsResponse).Offsets[0].Err; rejection != nil {
					err = rejection
				}
			}
			s.needsEpoch = s.needsEpoch || err != nil && s.writing == t
			finished(err)
		})
	}, func() {
		t.hasOffsets = true
		s.decide(t)
	})
}

// uncopied describes a committed input record that has no committed copy, or returns "".
func (x *transactionWorkload) uncopied() string {
	if x.world.options.Transactions.Copiers == 0 {
		return ""
	}
	for n := range x.input.Partitions {
		h := x.history(id.Partition{Topic: x.input.ID, Number: n})
		if h == nil {
			continue
		}
		if len(h.transactions.open) > 0 {
			return "the input topic has an open transaction"
		}
		for _, r := range h.Records {
			if x.copies[r.Value] == nil {
				return fmt.Sprintf("value %d at offset %d of %v was not copied", r.Value, r.Offset, h.partition)
			}
		}
	}
	return ""
}

// watchOffsets polls the copying group's offsets. The result returns "" once they are stable and
// cover the whole input.
func (x *transactionWorkload) watchOffsets() func() string {
	behind := ""
	var poll func(n int32)
	poll = func(n int32) {
		h := x.history(id.Partition{Topic: x.input.ID, Number: n})
		behind = ""
		if h == nil || x.stopped || x.world.options.Transactions.Copiers == 0 {
			return
		}
		behind = fmt.Sprintf("the group has not committed a stable offset at the end of %v", h.partition)
		req := &protocol.GroupOffsetsRequest{Group: copyingGroup, Partitions: []protocol.GroupPartitions{
			{Topic: inputTopic, TopicID: x.input.ID, Partitions: []int32{n}},
		}}
		x.admin.client.Call(req, x.timeout(), func(m protocol.Message, err error) {
			if err == nil {
				if o := m.(*protocol.GroupOffsetsResponse).Offsets[0]; o.Err == nil && max(o.Offset, 0) >= h.readableEnd() {
					n++
				}
			}
			x.after(200*time.Millisecond, func() { poll(n) })
		})
	}
	poll(0)
	return func() string { return behind }
}
