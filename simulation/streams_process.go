package simulation

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
	"troupe/simulation/timeline"
)

// streamsProcess is one instance of the application, across its restarts. Under load it
// occasionally shuts down, crashes, pauses or stalls.
type streamsProcess struct {
	workload *streamsWorkload
	name     string
	random   *rand.Rand
	instance *engine.Life   // of all its timers and connections; it pauses, but never ends
	clients  []*KafkaClient // one for each thread
	static   bool           // its threads have instance ids
	endpoint *kmsg.Endpoint // nil if it serves no queries

	starts  int
	id      string           // changes when a restart loses the local state
	members []*streamsMember // its threads; nil while it is down
	// stalledUntil is when its threads send heartbeats again. They go on committing meanwhile.
	stalledUntil time.Duration
}

func newStreamsProcess(x *streamsWorkload, number int) *streamsProcess {
	w, name := x.world, "streams-"+engine.Letter(number)
	p := &streamsProcess{workload: x, name: name, random: w.streams.Named(name), instance: &engine.Life{}}
	p.static = engine.Chance(p.random, 35)
	if engine.Chance(p.random, 80) {
		p.endpoint = &kmsg.Endpoint{Host: name, Port: 7070}
	}
	for i := range engine.Between(p.random, 1, 2) {
		c := w.newKafkaClient(fmt.Sprintf("%s%d", name, i+1))
		c.instance, p.clients = p.instance, append(p.clients, c)
	}
	return p
}

// upTo draws a duration of at most limit.
func (p *streamsProcess) upTo(limit time.Duration) time.Duration {
	return time.Duration(p.random.Int64N(int64(limit) + 1))
}

// after calls f after a random time of up to limit, unless the workload has stopped by then.
func (p *streamsProcess) after(limit time.Duration, f func()) {
	p.workload.world.scheduler.At(p.instance, p.upTo(limit), func() {
		if !p.workload.stopped {
			f()
		}
	})
}

// start starts the threads, with new member ids.
func (p *streamsProcess) start() {
	if p.starts++; p.id == "" || engine.Chance(p.random, 30) {
		p.id = fmt.Sprintf("%s-state-%d", p.name, p.starts)
	}
	p.stalledUntil = 0
	for _, c := range p.clients {
		m := newStreamsMember(p, c)
		p.members = append(p.members, m)
		m.start()
	}
}

// kill ends the threads without a word to the group.
func (p *streamsProcess) kill() {
	for _, m := range p.members {
		m.stop()
		for _, l := range slices.Clone(m.client.links) {
			l.wire.Cut()
		}
	}
	p.members = nil
}

// crash kills a running process, and restarts it within a time.
func (p *streamsProcess) crash(within time.Duration) {
	p.kill()
	p.after(within, p.start)
}

// close makes the threads leave the group. Once all have a response, it restarts them within a
// time.
func (p *streamsProcess) close(within time.Duration) {
	members, left := p.members, 0
	p.members = nil
	for _, m := range members {
		m.leave(func() {
			if left++; left == len(members) {
				p.after(within, p.start)
			}
		})
	}
}

// pause suspends the process, which is unaware of that when it resumes.
func (p *streamsProcess) pause(lasts time.Duration) {
	w := p.workload.world
	w.trace.Event(p.name, "paused", "for %v", lasts.Round(time.Millisecond))
	w.scheduler.Pause(p.instance)
	w.scheduler.At(w.cluster.scope, lasts, func() {
		w.trace.Record(timeline.Event{Kind: timeline.KindResume, Source: p.name, What: "resumed"})
		w.scheduler.Resume(p.instance)
	})
}

// disturb periodically makes the process shut down, crash, pause or stall.
func (p *streamsProcess) disturb() {
	w := p.workload.world
	p.after(2*disturbEvery, func() {
		if !w.load {
			return
		}
		p.disturb()
		if !w.plan.Turn(p.name) || p.members == nil || w.scheduler.Now() < p.stalledUntil {
			return
		}
		switch draw := p.random.IntN(100); {
		case draw < 25: // within one heartbeat of the others
			p.close(maxAbsence / 40)
		case draw < 45:
			p.close(maxAbsence / 4)
		case draw < 65:
			w.trace.Event(p.name, "disappeared", "without leaving group %s", streamsGroup)
			p.crash(p.upTo(maxAbsence))
		case draw < 80:
			p.pause(p.upTo(maxAbsence))
		default: // for longer than a session
			p.stalledUntil = w.scheduler.Now() + maxAbsence - p.upTo(maxAbsence/2)
			w.trace.Event(p.name, "stalls", "and sends no heartbeats until %s", oracle.Moment(p.stalledUntil))
		}
	})
}
