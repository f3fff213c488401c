package exchange

import (
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

func (a *audited) ChangeQueues(c catalog.QueueCommand, done func(error)) {
	switch c := c.(type) {
	case catalog.OpenQueue:
		done = a.change("queue opened", done, "queue", c.Name, "topics", a.topicNames(c.Topics...))
	case catalog.DeleteQueue:
		done = a.change("queue deleted", done, "queue", c.Name, "topics", a.topicNames(c.Topics...))
	case catalog.AwaitTopics:
		what := "queue opened"
		if c.Stop {
			what = "queue deleted"
		}
		done = a.change(what, done, "queue", c.Name, "topics", c.Topics)
	}
	a.Broker.ChangeQueues(c, done)
}

func (a *audited) Queue(p id.Partition, r queues.Request, done func(queues.Answer)) (giveUp func()) {
	if r.Op != queues.OpReset && r.Op != queues.OpRedrive || !a.by.Audited() {
		return a.Broker.Queue(p, r, done)
	}
	state := a.Catalog()
	config, _ := state.QueueConfig(r.Queue)
	topic := state.Topics.At(p.Topic)
	if config == nil || topic == nil || state.Queue(config.Name).Internal() {
		return a.Broker.Queue(p, r, done)
	}
	about := []any{"queue", config.Name, "topic", string(topic.Name), "partition", p.Number}
	if r.Op == queues.OpReset {
		a.resetQueue(p, r, about, done)
		return func() {} // a reset does not wait for other clients
	}
	return a.Broker.Queue(p, r, func(resp queues.Answer) {
		if resp.Err != nil {
			AuditChange(a.by, resp.Err, "dead letters redriven", about...)
		} else if len(resp.Redriven) > 0 {
			a.by.TellChange("dead letters redriven", append(about, "records", countOffsets(resp.Redriven))...)
		}
		done(resp)
	})
}

// resetQueue reads the lowest unfinished offset, sends a reset, and logs both positions.
func (a *audited) resetQueue(p id.Partition, r queues.Request, about []any, done func(queues.Answer)) {
	a.Broker.Queue(p, queues.Request{Op: queues.OpDescribe, Queue: r.Queue}, func(old queues.Answer) {
		if old.Err != nil {
			done(queues.Answer{Err: nothingDone(old.Err)})
			return
		}
		if old.Status.Started {
			about = append(about, "previous_offset", int64(old.Status.Start))
		}
		a.Broker.Queue(p, r, func(resp queues.Answer) {
			if resp.Err == nil {
				about = append(about, "offset", int64(resp.Status.Next))
			}
			AuditChange(a.by, resp.Err, "queue reset", about...)
			done(resp)
		})
	})
}

func (a *audited) topicNames(topics ...id.TopicID) []string {
	var names []string
	for _, topic := range topics {
		if t := a.Catalog().Topics.At(topic); t != nil {
			names = append(names, string(t.Name))
		}
	}
	return names
}

func countOffsets(spans []queues.Span) (n int) {
	for _, s := range spans {
		n += s.Len()
	}
	return n
}
