package simulation

import (
	"errors"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// movesConsumer reports whether the run has a movedConsumer: a quarter of those that ask for mirrors do.
func (c Config) movesConsumer() bool { return c.Mirrors == MirrorsAlways && c.Seed%4 == 3 }

// movedConsumer brings positions from the source, which may be beyond the end of the mirror. Its group
// never commits in this cluster, so until the cut-over each copy of its offset must be taken.
type movedConsumer struct {
	workload *migrationWorkload
	client   *Client
}

func (c *movedConsumer) step(p *mirroredPartition, done func()) {
	x := c.workload
	if p.topic.cutoverRequested {
		done()
		return
	}
	at := max(0, p.source.end()+id.Offset(between(x.random, 0, 10))-5)
	req := &protocol.CopyOffsetsRequest{Group: "mirror-readers", Offsets: []protocol.OffsetCommit{
		{Topic: p.topic.Name, TopicID: p.topic.ID, Partition: p.Number, Offset: at},
	}}
	c.client.Call(req, x.timeout(), func(m protocol.Message, err error) {
		if err == nil && !p.topic.cutoverRequested {
			// A delayed request may have replaced the offset, but only with another copy.
			if o := m.(*protocol.CopyOffsetsResponse).Offsets[0]; o.Err == nil && (o.Own || o.Offset < 0) {
				p.violate("mirror-offset-kept", "a copy of offset %d has left %+v", at, o)
			}
		}
		c.fetch(p, at, done)
	})
}

func (c *movedConsumer) fetch(p *mirroredPartition, at id.Offset, done func()) {
	req := &protocol.FetchRequest{MinBytes: 1, MaxBytes: 512, WaitMillis: 20, Partitions: []protocol.FetchPartition{
		{Topic: p.topic.Name, TopicID: p.topic.ID, Partition: p.Number, Offset: at},
	}}
	c.client.Call(req, c.workload.timeout(), func(m protocol.Message, err error) {
		if err == nil && !p.topic.cutoverRequested {
			e := m.(*protocol.FetchResponse).Partitions[0].Err
			if e != nil && errors.Is(e, protocol.CodeOffsetOutOfRange) && at >= e.Details.LogStart {
				p.violate("mirror-resets-consumer", "a fetch from offset %d before the cut-over failed: %v", at, e)
			}
		}
		done()
	})
}
