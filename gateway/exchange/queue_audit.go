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
	}
	a.FullBroker.ChangeQueues(c, done)
}

func (a *audited) Queue(p id.Partition, r queues.Request, done func(queues.Answer)) (giveUp func()) {
	if r.Op != queues.OpReset && r.Op != queues.OpRedrive {
		return a.FullBroker.Queue(p, r, done)
	}
	state := a.Catalog()
	config, _ := state.QueueConfig(r.Queue)
	if config == nil || state.Queue(config.Name).Internal() {
		return a.FullBroker.Queue(p, r, done)
	}
	return a.FullBroker.Queue(p, r, func(resp queues.Answer) {
		about := []any{"queue", config.Name, "topic", string(state.Topics.At(p.Topic).Name), "partition", p.Number}
		switch {
		case resp.Err != nil:
		case r.Op == queues.OpReset:
			a.by.TellChange("queue reset", append(about, "offset", int64(resp.Status.Next))...)
		case len(resp.Redriven) > 0:
			a.by.TellChange("dead letters redriven", append(about, "records", countOffsets(resp.Redriven))...)
		}
		done(resp)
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
