package appcheck

import (
	"strings"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
	"troupe/simulation/timeline"
)

// deliveries is the history of a queue in a partition.
type deliveries struct {
	// start is an offset from which the queue must deliver every record. It is unknown without started.
	start   id.Offset
	started bool
	// accepts and rejects are the acknowledgements that finish records.
	accepts, rejects []*commit
	// exhausted has the records that the delivery limit may have ended.
	exhausted map[id.Offset]bool
}

// queueRequest records a request about a queue. It returns a function that records the response, or
// nil.
func (c *Checker) queueRequest(process *Process, partition id.Partition, q *queues.Request) func(*queues.Answer) {
	config, _ := c.catalog.QueueConfig(q.Queue)
	if config == nil || strings.HasPrefix(config.Name, catalog.RedrivePrefix) {
		return nil
	}
	p := c.group(groupKey{config.Name, q.Queue}).in(c.log(partition))
	if q.Op == queues.OpAcquire || q.Op == queues.OpAwait {
		p.group.use(process)
		p.addReader(process)
	}
	acks := make([]*commit, len(q.Acks))
	for i, ack := range q.Acks {
		acks[i] = &commit{process: process, first: ack.First, next: ack.Next, requested: c.now(), applied: c.now()}
		switch ack.Type {
		case queues.AckAccept:
			p.accepts = append(p.accepts, acks[i])
		case queues.AckReject, queues.AckGap:
			p.rejects = append(p.rejects, acks[i])
		}
	}
	return func(a *queues.Answer) {
		for i, k := range acks {
			k.refused = !a.Acked && refusal(a.Err) || i < len(a.AckErrs) && a.AckErrs[i] != nil
			if a.Acked && !k.refused && q.Acks[i].Type == queues.AckAccept {
				c.record(process, p.log, timeline.Event{
					Kind: timeline.KindInfo, What: "accepts", Group: config.Name,
					Offset: int64(k.first), Count: int64(k.next - k.first),
				})
			}
		}
		if s := a.Status; s != nil && s.Started {
			p.start, p.started, p.log.start = s.Start, true, max(p.log.start, s.LogStart)
		}
		for _, acquired := range a.Acquired {
			process.receivedRecords()
			p.delivered(acquired, config.DeliveryLimit)
			c.record(process, p.log, timeline.Event{
				Kind: timeline.KindFetch, Group: config.Name, Offset: int64(acquired.First), Count: int64(acquired.Len()),
			})
		}
	}
}

func (d *deliveries) delivered(a queues.Acquired, limit int) {
	if !d.started {
		d.start, d.started = a.First, true
	}
	// A broker can crash between the last delivery and its response.
	if int(a.Count) < limit-1 {
		return
	}
	if d.exhausted == nil {
		d.exhausted = map[id.Offset]bool{}
	}
	for offset := a.First; offset < a.Next; offset++ {
		d.exhausted[offset] = true
	}
}

// finished returns the offsets that the queue may never deliver again.
func (d *deliveries) finished() map[id.Offset]bool {
	finished := map[id.Offset]bool{}
	for offset := range d.exhausted { // any order: a union
		finished[offset] = true
	}
	for _, acks := range [][]*commit{d.accepts, d.rejects} {
		for _, k := range acks {
			for offset := k.first; !k.refused && offset < min(k.next, k.first+maxAckRecords); offset++ {
				finished[offset] = true
			}
		}
	}
	return finished
}

// maxAckRecords bounds the range of one acknowledgement, which a client chooses. A queue has no more
// unfinished records.
const maxAckRecords = queues.MaxUnfinished
