package simulation

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

func (w *words) producing() (action, error) {
	to, err := w.partition()
	if err = cmp.Or(w.builtInClients(), err); err != nil {
		return nil, err
	}
	w.outline.produced = append(w.outline.produced, to)
	if !w.word("every") {
		return nil, errors.New("missing \"every DURATION\"")
	}
	every, err := w.duration("interval", time.Millisecond)
	lasts, through := maxTime, brokerSelector(nil)
	for range 2 { // in either order
		if err == nil && w.word("for") {
			lasts, err = w.duration("duration", 0)
		} else if err == nil && w.word("through") {
			through, err = w.broker()
		}
	}
	return func(p *script) error {
		producer := newProducer(p.world, len(p.world.producers), producingIdempotent)
		p.world.producers = append(p.world.producers, producer)
		if through != nil {
			at, err := through(p)
			if err != nil {
				return err
			}
			producer.client.home = at[0]
		}
		// The duration starts once the producer has its ID. Otherwise an election could use it up.
		producer.ready(func() { producer.produceEvery(p.streams(producer, to), every, p.world.scheduler.Now()+lasts) })
		return nil
	}, err
}

// streams returns a producer's streams to the given partitions.
func (p *script) streams(producer *Producer, to partition) []*stream {
	var all []*stream
	for _, at := range to.in(p) {
		all = append(all, producer.stream(p.topics[to.topic], at.Number))
	}
	return all
}

func (w *words) consuming() (action, error) {
	from, err := w.partition()
	err = cmp.Or(w.builtInClients(), err)
	w.outline.consumed = append(w.outline.consumed, from)
	return func(p *script) error {
		c := newConsumer(p.world, len(p.world.consumers))
		p.world.consumers = append(p.world.consumers, c)
		c.follow(p.topics[from.topic], from.in(p))
		return nil
	}, err
}

// scenarioTimeout is how long a line waits for something that it requires.
const scenarioTimeout = 30 * time.Second

// trimming parses a line that deletes all current records and waits until a broker confirms that.
func (w *words) trimming() (action, error) {
	what, err := w.partition()
	return func(p *script) error {
		t := newTrimmer(p.world)
		for _, at := range what.in(p) {
			topic, known := p.topics[what.topic], len(p.world.history.Trims)
			trimmed := func() bool {
				return slices.ContainsFunc(p.world.history.Trims[known:], func(h *oracle.Trim) bool { return h.Completed != oracle.Never })
			}
			var send func()
			send = func() {
				if !trimmed() {
					t.reader.list(t.reader.position(topic, at.Number), func(end id.Offset) { t.trim(topic, at.Number, end) })
					p.world.scheduler.At(t.client.instance, p.world.options.Patience, send)
				}
			}
			send()
			if !p.wait(scenarioTimeout, trimmed) {
				return p.stuck("trim " + p.called(at))
			}
		}
		return nil
	}, err
}

// produceEvery sends a batch to each of the streams periodically.
func (p *Producer) produceEvery(to []*stream, every, until time.Duration) {
	if !p.world.load || p.world.scheduler.Now() > until {
		return
	}
	for _, s := range to {
		if len(s.window) < p.inFlight() {
			s.send()
		}
	}
	p.world.scheduler.At(p.client.instance, every, func() { p.produceEvery(to, every, until) })
}

// follow reads partitions from their start, and then follows their tail.
func (c *Consumer) follow(t *Topic, all []id.Partition) {
	if !c.world.load {
		return
	}
	var positions []*position
	for _, at := range all {
		positions = append(positions, c.position(t, at.Number))
	}
	c.fetch(positions, 200, func() { c.later(func() { c.follow(t, all) }) })
}
