package appcheck

import (
	"troupe/gateway/exchange"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/partitions/queues"
	"troupe/partitions/transactions"
	"troupe/simulation/timeline"
)

// observer is the broker of one connection. It records each request before the broker gets it, and
// each response before the session does.
type observer struct {
	exchange.Broker
	process *Process
}

// Observe returns the broker for the session of a new connection of the process.
func (p *Process) Observe(b exchange.Broker) exchange.Broker {
	p.checker.learn(b.Catalog())
	return &observer{b, p}
}

// checker returns the checker, with a catalog that has every topic that the session can name.
func (o *observer) checker() *Checker {
	o.process.checker.learn(o.Catalog())
	return o.process.checker
}

// Produce implements exchange.Broker.
func (o *observer) Produce(p id.Partition, q partitions.Produce, done func(partitions.ProduceAnswer)) {
	o.Broker.Produce(p, q, o.produce(p, &q, done))
}

// produce records a request, and returns done with a call that records the response.
func (o *observer) produce(p id.Partition, q *partitions.Produce,
	done func(partitions.ProduceAnswer)) func(partitions.ProduceAnswer) {
	s := o.checker().log(p).sent(o, q)
	return func(a partitions.ProduceAnswer) {
		s.answered(&a)
		done(a)
	}
}

// Fetch implements exchange.Broker.
func (o *observer) Fetch(p id.Partition, q partitions.Fetch, done func(partitions.FetchAnswer)) (giveUp func()) {
	c := o.checker()
	log := c.log(p)
	// The position counts at once, because the fetch may wait for a long time.
	if q.Offset <= log.end {
		o.process.position(log).extend(run{q.Offset, q.Offset, c.now()})
	}
	return o.Broker.Fetch(p, q, func(a partitions.FetchAnswer) {
		log.start = max(log.start, a.LogStart)
		next := max(q.Offset, a.Skip)
		if n := len(a.Batches); n > 0 {
			last, _ := batch.ParseHeader(a.Batches[n-1])
			next = max(next, last.NextOffset())
			o.process.receivedRecords()
			c.record(o.process, log, timeline.Event{
				Kind: timeline.KindFetch, Offset: int64(q.Offset), Count: int64(next - q.Offset),
			})
		}
		if a.Err == nil || a.Verified {
			o.process.position(log).extend(run{q.Offset, next, c.now()})
		}
		done(a)
	})
}

// ListOffsets implements exchange.Broker.
func (o *observer) ListOffsets(p id.Partition, q partitions.ListOffsets, done func(partitions.OffsetAnswer)) {
	if q.At == partitions.OffsetAppended { // the gateway's own question, whose answer the process does not see
		o.Broker.ListOffsets(p, q, done)
		return
	}
	c := o.checker()
	log := c.log(p)
	o.Broker.ListOffsets(p, q, func(a partitions.OffsetAnswer) {
		if a.Err == nil || a.Verified {
			log.start = max(log.start, a.LogStart)
			s := o.process.position(log)
			if s.listed = max(s.listed, a.Offset); !s.listedAt.happened() {
				s.listedAt = c.now()
			}
			if q.At == partitions.OffsetLatest {
				s.ends = append(s.ends, run{a.Offset, a.Offset, c.now()})
			}
		}
		done(a)
	})
}

// Coordinate implements exchange.Broker.
func (o *observer) Coordinate(q groups.Request, done func(groups.Answer)) (giveUp func()) {
	return o.Broker.Coordinate(q, o.coordinate(q, done))
}

// coordinate is like produce.
func (o *observer) coordinate(q groups.Request, done func(groups.Answer)) func(groups.Answer) {
	answered := o.checker().groupRequest(o.process, q)
	if answered == nil {
		return done
	}
	return func(a groups.Answer) {
		o.process.checker.learn(o.Catalog())
		answered(a)
		done(a)
	}
}

// Transact implements exchange.Broker.
func (o *observer) Transact(q transactions.Request, done func(transactions.Answer)) {
	o.Broker.Transact(q, o.transact(q, done))
}

// transact is like produce.
func (o *observer) transact(q transactions.Request, done func(transactions.Answer)) func(transactions.Answer) {
	succeeded := o.checker().transactionRequest(o.process, q)
	return func(a transactions.Answer) {
		if succeeded != nil && a.Refused() == nil {
			succeeded()
		}
		done(a)
	}
}

// Queue implements exchange.QueueBroker.
func (o *observer) Queue(p id.Partition, q queues.Request, done func(queues.Answer)) (giveUp func()) {
	answered := o.checker().queueRequest(o.process, p, &q)
	if answered == nil {
		return o.Broker.Queue(p, q, done)
	}
	return o.Broker.Queue(p, q, func(a queues.Answer) {
		answered(&a)
		done(a)
	})
}

// ProduceGuarded implements exchange.Broker.
func (o *observer) ProduceGuarded(p id.Partition, q partitions.Produce, g exchange.Guard,
	done func(partitions.ProduceAnswer)) {
	o.Broker.ProduceGuarded(p, q, g, o.produce(p, &q, done))
}

// CoordinateGuarded implements exchange.Broker.
func (o *observer) CoordinateGuarded(q groups.Request, g exchange.Guard, done func(groups.Answer)) (giveUp func()) {
	return o.Broker.CoordinateGuarded(q, g, o.coordinate(q, done))
}

// TransactGuarded implements exchange.Broker.
func (o *observer) TransactGuarded(q transactions.Request, g exchange.Guard, done func(transactions.Answer)) {
	o.Broker.TransactGuarded(q, g, o.transact(q, done))
}
