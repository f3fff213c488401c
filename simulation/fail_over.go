package simulation

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"troupe/partitions/id"
	"troupe/simulation/oracle"
	"troupe/simulation/timeline"
)

// Ending is the way in which the leader goes down in a failover study.
type Ending int

// The endings.
const (
	EndingKilled  Ending = iota // the process dies, and its links break immediately
	EndingPower                 // the machine dies, and its links go silent until they time out
	EndingStopped               // it hands over leadership and shuts down gracefully
	endingOneWay                // it still receives frames, but those that it sends are lost
	// The partition sleeps until the fault, and the producer starts then.
	endingKilledIdle
	endingPowerIdle
	endingOneWayIdle
	endings
)

// Endings lists all endings.
func Endings() []Ending {
	return []Ending{EndingKilled, EndingPower, EndingStopped, endingOneWay, endingKilledIdle, endingPowerIdle, endingOneWayIdle}
}

var endingNames = [endings]string{"killed", "power loss", "stopped", "one-way", "idle kill", "idle power", "idle cut"}

// String returns the ending's name.
func (e Ending) String() string { return endingNames[e] }

// FailOver is the result of a run whose only fault is the loss of a partition's leader. The
// partition has three replicas. One idempotent producer writes continuously through another broker.
type FailOver struct {
	Seed   uint64
	Ending Ending
	// Delay is how long writes were unavailable: from the leader's death until the first batch
	// created after it is acknowledged. For a graceful stop it is the highest latency of any batch
	// around that time.
	Delay     time.Duration
	Hash      string
	Violation *oracle.Violation `json:",omitempty"`
}

// The phases of a failover study.
const (
	// studySettles is how long the new cluster idles before the load starts.
	studySettles = 15 * time.Second
	// studyLoad is the minimum duration of the load before the fault. A random part of it is added.
	studyLoad = 2 * time.Second
	// studyWatches is how long to wait for writes to resume.
	studyWatches = 30 * time.Second
	studySlack   = time.Second // batches created this long before a graceful stop also count
)

// RecordFailOver runs one seed of the study. recorder, which may be nil, gets the run's events. As with Run,
// a process can run only one at a time.
func RecordFailOver(seed uint64, nodes int, ending Ending, recorder *timeline.Recorder) *FailOver {
	w := newWorld(Config{Seed: seed, Nodes: max(nodes, 3), Recorder: recorder, calm: true})
	defer w.takeRandomness()()
	s := &study{world: w, random: w.streams.Named("study"), result: &FailOver{Seed: seed, Ending: ending}}
	s.run()
	s.result.Hash, s.result.Violation = fmt.Sprintf("%016x", w.trace.Hash()), w.broken
	return s.result
}

// calm disables the options that would disturb a study. The network and disks are still sometimes
// slow.
func (o *Options) calm() {
	o.Topics, o.Partitions, o.Pace, o.Patience = 1, 1, 10*time.Millisecond, time.Second
	o.SlowDisk, o.ScrubBytes, o.TrimEvery, o.RoughBirth, o.Late, o.Earlier = 20*time.Millisecond, 0, 0, false, 0, nil
}

type study struct {
	world    *World
	random   *rand.Rand
	result   *FailOver
	topic    *Topic
	producer *Producer
}

func (s *study) run() {
	w := s.world
	w.cluster.Start()
	admin := newAdmin(w)
	admin.place("steady-0", 1, 3, func(t *Topic) { s.topic = t })
	if !w.reach("setup", func() bool { return s.topic != nil && w.cluster.Up() }) {
		return
	}
	s.pass(studySettles)
	w.load = true
	s.producer = newProducer(w, 0, producingIdempotent)
	w.producers = append(w.producers, s.producer)
	s.producer.client.home = s.otherBroker(s.leader())
	s.producer.Start()
	s.pass(studyLoad + time.Duration(s.random.Int64N(int64(studyLoad))))
	if s.result.Ending >= endingKilledIdle {
		w.load = false
		s.pass(studyLoad)
	}
	leader := s.leader()
	if w.over() || leader == nil || leader == s.producer.client.home {
		w.violate(oracle.NewViolation("study", "the leader, replica %d, is not on the expected broker",
			w.replicas.group(s.partition()).leader))
		return
	}
	leader.scope.End() // prevents its restart
	if s.result.Ending == EndingStopped {
		s.stop(leader)
		return
	}
	s.kill(leader)
}

func (s *study) pass(d time.Duration) { s.world.scheduler.Run(s.world.scheduler.Now()+d, s.world.over) }

func (s *study) partition() id.Partition { return id.Partition{Topic: s.topic.ID} }

// leader returns the broker that leads the partition, or nil if none ever did.
func (s *study) leader() *Broker {
	node := s.world.replicas.nodeOf(s.world.replicas.group(s.partition()).leader)
	i := slices.IndexFunc(s.world.cluster.brokers, func(b *Broker) bool { return b.identity == node })
	if i < 0 {
		return nil
	}
	return s.world.cluster.brokers[i]
}

// otherBroker returns a random broker other than b.
func (s *study) otherBroker(b *Broker) *Broker {
	others := slices.DeleteFunc(slices.Clone(s.world.cluster.brokers), func(other *Broker) bool { return other == b })
	return others[s.random.IntN(len(others))]
}

// kill kills the leader or cuts it off, and waits until writes succeed again.
func (s *study) kill(leader *Broker) {
	w := s.world
	died, made := w.scheduler.Now(), len(w.history.Sends)
	switch s.result.Ending {
	case EndingPower, endingPowerIdle:
		leader.losePower("for the failover study")
	case endingOneWay, endingOneWayIdle:
		for _, other := range w.cluster.brokers {
			if other != leader {
				w.cluster.network.Block([][2]int{{leader.number, other.number}})
			}
		}
	default:
		w.trace.Event(leader.name, "killed", "for the failover study")
		leader.end(false)
	}
	if !w.load {
		w.load = true
		s.producer.Start()
	}
	resumed := func() bool {
		return slices.ContainsFunc(w.history.Sends[made:], func(b *oracle.Send) bool { return b.Outcome == oracle.OutcomeAcknowledged })
	}
	w.scheduler.Run(died+studyWatches, func() bool { return w.over() || resumed() })
	s.result.Delay = w.scheduler.Now() - died
	if !resumed() {
		w.violate(oracle.NewViolation("not-live", "writes are still failing %v after the leader went down: %s",
			studyWatches, w.describe()))
	}
}

// stop shuts the leader down gracefully and measures the latency of batches meanwhile.
func (s *study) stop(leader *Broker) {
	w := s.world
	since := w.scheduler.Now() - studySlack
	leader.node.Yield(func() { leader.node.Stop(func() { leader.end(false) }) })
	s.pass(studyLoad)
	w.load = false
	if !w.reach("write", s.producer.settled) {
		return
	}
	for _, b := range w.history.Sends {
		if b.Invoked >= since {
			s.result.Delay = max(s.result.Delay, b.Completed-b.Invoked)
		}
	}
	if w.cluster.brokers[leader.number].Up() {
		w.violate(oracle.NewViolation("study", "%s has not stopped", leader.name))
	}
}

// Bar holds the limits on write unavailability. Most is the maximum.
type Bar struct{ Median, P99, Most time.Duration }

// Bar returns the limits for an ending.
func (e Ending) Bar() Bar {
	if e == EndingStopped {
		return Bar{Median: 500 * time.Millisecond, P99: 500 * time.Millisecond, Most: 500 * time.Millisecond}
	}
	if e == EndingKilled || e == endingKilledIdle {
		return Bar{Median: 500 * time.Millisecond, P99: time.Second, Most: 3 * time.Second}
	}
	return Bar{Median: 2 * time.Second, P99: 3 * time.Second, Most: 6 * time.Second}
}
