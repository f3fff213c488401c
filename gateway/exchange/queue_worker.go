package exchange

import (
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// OpenForWorker is Open for a worker, which has named the queue but has not asked to create it.
func (q *Queues) OpenForWorker(name string, topics []id.TopicID, done func(error)) {
	q.admitWorker(name, topics, done, func() { q.Open(name, topics, done) })
}

// StartForWorker is Start for a worker.
func (q *Queues) StartForWorker(name string, topics []id.TopicID, timeout time.Duration, done func(error)) {
	q.admitWorker(name, topics, done, func() { q.Start(name, topics, timeout, done) })
}

// admitWorker calls proceed, unless catalog.State.CheckWorkerOpen objects.
func (q *Queues) admitWorker(name string, topics []id.TopicID, refuse func(error), proceed func()) {
	state, command := q.broker.Catalog(), catalog.OpenQueue{Name: name, Topics: topics}
	if len(command.Missing(state)) == 0 {
		proceed()
		return
	}
	q.broker.Refresh(func(err error) { // another broker may just have scheduled a queue
		if err != nil {
			refuse(staleCatalog(err))
		} else if err := q.broker.Catalog().CheckWorkerOpen(name, topics...); err != nil {
			refuse(err)
		} else {
			proceed()
		}
	})
}
