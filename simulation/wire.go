package simulation

import (
	"math/rand/v2"
	"time"

	"troupe/simulation/internal/engine"
)

// Wire is a connection between a client and a broker. Payloads arrive in order, each after a random
// delay. When the wire is cut, payloads in flight are lost and both ends are notified.
type Wire struct {
	scheduler *engine.Scheduler
	random    *rand.Rand
	instance  *engine.Life
	client    *engine.Life
	host      *engine.Life // the broker's instance; payloads wait while it is paused
	up, down  lane
	// hungUp notifies the client that the wire was cut, and torn notifies the broker.
	hungUp, torn func()
	abandoned    bool
}

// lane is one direction of a wire.
type lane struct {
	queue   [][]byte
	arrives func(payload []byte)
}

// slowestWire bounds the delay of one payload.
const slowestWire = 5 * time.Millisecond

// Send sends a payload from the client to the broker.
func (w *Wire) Send(payload []byte) { w.put(&w.up, payload) }

// Answer sends a payload from the broker to the client.
func (w *Wire) Answer(payload []byte) { w.put(&w.down, payload) }

func (w *Wire) put(l *lane, payload []byte) {
	if w.instance.Over() {
		return
	}
	l.queue = append(l.queue, payload)
	w.scheduler.At(w.instance, w.delay(), func() { w.arrive(l) })
}

func (w *Wire) arrive(l *lane) {
	if l == &w.up && w.host.Paused() {
		w.host.Hold(w.instance, func() { w.arrive(l) })
		return
	}
	head := l.queue[0]
	l.queue = l.queue[1:]
	l.arrives(head)
}

func (w *Wire) delay() time.Duration { return time.Duration(w.random.Int64N(int64(slowestWire))) }

// Cut closes the wire. The broker is notified immediately and the client a little later, each once.
func (w *Wire) Cut() {
	if w.instance.Over() {
		return
	}
	w.instance.End()
	w.up.queue, w.down.queue = nil, nil
	if w.host.Paused() {
		w.host.Hold(w.host, w.torn)
	} else {
		w.torn()
	}
	w.scheduler.At(w.client, w.delay(), w.hungUp)
}

// abandon makes the client give up on the wire without the broker noticing. What the client has sent
// arrives after a delay, and the responses are lost.
func (w *Wire) abandon(delay time.Duration) {
	if w.abandoned {
		return
	}
	var late [][]byte
	arrives := w.up.arrives
	w.scheduler.At(w.client, w.delay(), w.hungUp)
	w.abandoned, w.hungUp, w.down.arrives = true, func() {}, func([]byte) {}
	w.up.arrives = func(payload []byte) { late = append(late, payload) }
	w.scheduler.At(w.instance, delay, func() {
		w.up.arrives = arrives
		for _, payload := range late {
			w.Send(payload)
		}
		w.scheduler.At(w.instance, time.Second, w.Cut)
	})
}
