package exchange

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// Queues performs the operations on queues that both protocols need. It has no state, and checks no
// permissions. Its completions follow the rules of Broker.
type Queues struct {
	broker  Broker
	start   queues.StartPolicy
	retries bool // see WithRetries
}

// NewQueues returns the operations for a client. defaultStart applies to the queues that it opens, unless
// they have share.auto.offset.reset. Both protocols pass StartEarliest, with which a new queue also reads
// only committed records by default.
func NewQueues(b Broker, defaultStart queues.StartPolicy) *Queues {
	return &Queues{broker: b, start: defaultStart}
}

// WithRetries returns the operations for a native client, whose new queues get catalog.OpenQueue.Retries.
// Kafka's clients expect a released record back at once.
func (q *Queues) WithRetries() *Queues {
	return &Queues{broker: q.broker, start: q.start, retries: true}
}

// Do sends one request to a partition, and fills in Request.Queue unless it is set. It neither opens
// nor starts the queue, and is not for requests that wait.
func (q *Queues) Do(name string, p id.Partition, r queues.Request, done func(queues.Answer)) {
	if r.Queue == 0 {
		r.Queue = q.broker.Catalog().QueueID(name, p.Topic)
	}
	if r.Queue != 0 {
		q.broker.Queue(p, r, done)
		return
	}
	q.broker.Refresh(func(err error) { // another broker may just have opened the queue
		r.Queue = q.broker.Catalog().QueueID(name, p.Topic)
		switch {
		case r.Queue != 0:
			q.broker.Queue(p, r, done)
		case err != nil:
			done(queues.Answer{Err: staleCatalog(err)})
		default:
			done(queues.Answer{Err: errNotRead})
		}
	})
}

var errNotRead = fmt.Errorf("the queue does not exist, or does not read the topic: %w", queues.ErrUnknown)

// staleCatalog returns the error for a request that did nothing, because a Refresh failed.
func staleCatalog(err error) error {
	return fmt.Errorf("this broker's metadata may be stale (%v): %w", err, partitions.ErrNotReady)
}

// OpenCommand returns the command with which this client opens a queue, without changing any setting.
func (q *Queues) OpenCommand(name string, topics []id.TopicID) catalog.OpenQueue {
	return catalog.OpenQueue{Name: name, Topics: topics, Time: q.broker.Now().Time, Earliest: q.start == queues.StartEarliest}
}

// Open creates the queue if needed, and adds the topics to it. It starts no partition. If a consumer
// group has the name, the error is groups.ErrOtherProtocol.
func (q *Queues) Open(name string, topics []id.TopicID, done func(error)) {
	state := q.broker.Catalog()
	command := q.OpenCommand(name, topics)
	exists := state.Queue(name) != nil
	command.ReadCommitted = command.Earliest
	command.Retries = q.retries && !exists && state.Level >= catalog.SafeDefaults
	if exists && len(command.Missing(state)) == 0 {
		done(nil)
		return
	}
	if err := command.Check(state); err != nil {
		done(err)
		return
	}
	// Only a restore may add a topic that it is loading, because the catalog skips the check of dead letters for it.
	for _, topic := range command.Missing(state) {
		if err := (CatalogView{}).Serves(state.Topics.At(topic), 0); err != nil {
			done(err)
			return
		}
	}
	if exists {
		q.broker.ChangeQueues(command, done)
		return
	}
	q.CheckName(name, func(err error) {
		if err != nil {
			done(err)
			return
		}
		q.broker.ChangeQueues(command, done)
	})
}

// Start is Open, and then applies the start policy in every partition of the topics. It waits for
// them at most for timeout, and ignores their errors: a partition that is left out starts when it is
// first read. See startPartition for how close that comes to the same position.
func (q *Queues) Start(name string, topics []id.TopicID, timeout time.Duration, done func(error)) {
	q.Open(name, topics, func(err error) {
		if err != nil {
			done(err)
			return
		}
		all := PartitionsOf(q.broker.Catalog(), topics)
		finish := sync.OnceFunc(func() { done(nil) })
		cancel := q.broker.Timer(timeout, finish)
		each(len(all), partitionWindow, func(i int, next func()) {
			q.startPartition(name, all[i], func(error) { next() })
		}, func() {
			cancel()
			finish()
		})
	})
}

// startPartition applies the start policy, unless the queue has started in the partition.
func (q *Queues) startPartition(name string, p id.Partition, done func(error)) {
	state := q.broker.Catalog()
	queue := state.QueueID(name, p.Topic)
	config, _ := state.QueueConfig(queue)
	if config == nil {
		done(errNotRead)
		return
	}
	startAt := func(offset id.Offset, err error) {
		if err != nil {
			done(err)
			return
		}
		r := queues.Request{Op: queues.OpStart, Queue: queue, Offset: offset}
		q.broker.Queue(p, r, func(a queues.Answer) { done(a.Err) })
	}
	policy := startPolicy(state, config, p.Topic)
	switch opened, count := state.QueueOpened(name, p.Topic); {
	case policy == queues.StartEarliest || p.Number >= count: // all records of an added partition are new
		startAt(0, nil)
	case policy == queues.StartByAge:
		from := q.startTime(config)
		if opened != 0 { // the partition may start much later
			from = min(from, max(opened-id.Timestamp(config.StartAge.Milliseconds()), 0))
		}
		q.findTime(p, config, from, func(a partitions.OffsetAnswer) { startAt(a.Offset, a.Err) })
	case opened == 0:
		startAt(queues.End, nil)
	default:
		// "Latest" means the end when the queue was opened. The partition may have had no leader then,
		// so the append times of its records decide. That is as exact as the brokers' clocks agree.
		find := partitions.ListOffsets{At: partitions.OffsetAppended, Time: opened + 1, Isolation: isolationOf(config)}
		q.broker.ListOffsets(p, find, func(a partitions.OffsetAnswer) { startAt(a.Offset, a.Err) })
	}
}

// startPolicy returns a queue's start policy in a topic. It is never StartDefault.
func startPolicy(state *catalog.State, c *queues.Config, topic id.TopicID) queues.StartPolicy {
	if c.Start == queues.StartDefault {
		return state.QueueDefaultStart(c.Name, topic)
	}
	return c.Start
}

// startTime returns the earliest timestamp that StartByAge includes now.
func (q *Queues) startTime(c *queues.Config) id.Timestamp {
	return max(q.broker.Now().Time-id.Timestamp(c.StartAge.Milliseconds()), 0)
}

// findTime finds the first record at or after a time that the queue may read, or else the end.
func (q *Queues) findTime(p id.Partition, c *queues.Config, t id.Timestamp, done func(partitions.OffsetAnswer)) {
	q.broker.ListOffsets(p, partitions.ListOffsets{At: partitions.OffsetAtTime, Time: t, Isolation: isolationOf(c)}, done)
}

func isolationOf(c *queues.Config) partitions.Isolation {
	if c.ReadCommitted {
		return partitions.ReadCommitted
	}
	return partitions.ReadUncommitted
}

// PartitionsOf returns the partitions of those of the topics that exist.
func PartitionsOf(state *catalog.State, topics []id.TopicID) []id.Partition {
	var all []id.Partition
	for _, topic := range topics {
		if t := state.Topics.At(topic); t != nil {
			for n := range t.Partitions {
				all = append(all, id.Partition{Topic: topic, Number: int32(n)})
			}
		}
	}
	return all
}

// partitionWindow is how many partitions an operation on a whole queue asks at the same time.
const partitionWindow = 256

// each calls step for 0 to n-1, with at most window of them unfinished, and then calls done. A step
// calls next once when it has finished. Steps that finish before they return do not recurse.
func each(n, window int, step func(i int, next func()), done func()) {
	var (
		mu              sync.Mutex
		begun, finished int
		stepping        bool // a goroutine is in the loop, and sees what finishes meanwhile
		advance         func(int)
	)
	next := func() { advance(1) }
	advance = func(completed int) {
		mu.Lock()
		finished += completed
		if stepping {
			mu.Unlock()
			return
		}
		for stepping = true; begun < n && begun-finished < window; {
			i := begun
			begun++
			mu.Unlock()
			step(i, next)
			mu.Lock()
		}
		stepping = false
		last := finished == n
		mu.Unlock()
		if last {
			done()
		}
	}
	advance(0)
}

// isAny reports whether err wraps one of the targets.
func isAny(err error, targets ...error) bool {
	for _, target := range targets {
		if errors.Is(err, target) {
			return true
		}
	}
	return false
}
