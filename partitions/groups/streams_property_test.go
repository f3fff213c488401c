package groups

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
)

// TestThreadsNeverShareATask runs clients with lost responses, failed proposals and failovers, and checks what
// they believe they run. In the end all tasks must be running.
func TestThreadsNeverShareATask(t *testing.T) {
	for seed := range uint64(60) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			s := &threads{host: newHost(t, Limits{}), random: rand.New(rand.NewPCG(seed, 93)), standbys: 1}
			s.inFlight, s.paused = map[*thread]partitions.Request{}, true
			s.know()
			for range 600 {
				s.step()
				s.run()
				s.check()
			}
			s.paused = false
			s.run()
			s.add()
			for range 24 { // those that have crashed time out
				s.pass(2 * time.Second)
				for _, m := range s.running {
					s.receive(m, false)
					m.beat()
					s.check()
				}
			}
			settle(s.running...)
			s.wantState(Stable)
			if n := s.check(); n != 6 {
				t.Errorf("%d tasks are running: %v", n, s.running)
			}
		})
	}
}

type threads struct {
	*host
	random   *rand.Rand
	running  []*thread
	inFlight map[*thread]partitions.Request
	started  int
	standbys int
}

func (s *threads) know() {
	s.c.Know(streamsCatalog("t:6 c:6", fmt.Sprint(catalog.StreamsStandbyReplicas, "=", s.standbys)))
}

func (s *threads) add() {
	s.started++
	m := s.thread(fmt.Sprint(string(rune('a'+s.random.IntN(3))), s.started))
	m.join.Endpoint = Endpoint{Host: m.join.Process, Port: 1}
	s.running = append(s.running, m)
}

func (s *threads) step() {
	switch p := s.random.IntN(100); {
	case len(s.running) == 0 || p < 3 && len(s.running) < 6:
		s.add()
	case p < 5:
		i := s.random.IntN(len(s.running))
		if m := s.running[i]; m.epoch > 0 && s.random.IntN(4) > 0 {
			s.send(&StreamsBeat{Group: "g", Member: m.join.Member, Epoch: EpochLeaves})
		}
		s.running = slices.Delete(s.running, i, i+1)
	case p < 6:
		s.failOver()
		s.know()
	case p < 8:
		s.standbys = s.random.IntN(3)
		s.know()
	case p < 10 && len(s.taken) > 0:
		refused := s.taken[0]
		s.taken = s.taken[1:]
		s.c.Concluded(refused.Number, partitions.ProduceAnswer{Err: partitions.ErrDiskFull}, s.now)
	case p < 35 && len(s.taken) > 0:
		s.conclude()
	case p < 38:
		s.pass(500 * time.Millisecond)
	default:
		m := s.running[s.random.IntN(len(s.running))]
		if s.inFlight[m] == 0 {
			s.inFlight[m] = s.send(m.request())
		} else {
			s.receive(m, s.random.IntN(10) == 0)
		}
	}
}

// receive passes a response to its client if there is one, or loses it.
func (s *threads) receive(m *thread, lose bool) {
	a, answered := s.answers[s.inFlight[m]].(*StreamsBeaten)
	if !answered {
		return
	}
	if delete(s.inFlight, m); lose {
		a = &StreamsBeaten{Outcome: Outcome{partitions.ErrOutcomeUnknown}}
	}
	if errors.Is(a.Err, ErrInvalidRequest) || errors.Is(a.Err, ErrOtherProtocol) || errors.Is(a.Err, ErrUnknownGroup) {
		s.t.Fatalf("%s gets the fatal error %v", m.join.Member, a.Err)
	}
	m.learn(a)
}

// check returns the number of active tasks.
func (s *threads) check() int {
	active, local := map[int32]bool{}, map[string]bool{}
	for _, m := range s.running {
		if s.machine.Group("g").Member(m.join.Member) == nil {
			continue // its commits are refused
		}
		for role, tasks := range [][]NamedTasks{m.tasks.Active, m.tasks.Standby} {
			for _, named := range tasks {
				for _, p := range named.Partitions {
					key := fmt.Sprint(m.join.Process, p)
					if local[key] || role == 0 && active[p] {
						s.t.Fatalf("task %d runs twice, also at %s: %v", p, m.join.Member, s.running)
					}
					if local[key] = true; role == 0 {
						active[p] = true
					}
				}
			}
		}
	}
	return len(active)
}

// BenchmarkStreamsRebalance has a member join a group of 10,000 tasks and 200 members, and leave it again. Each
// takes an assignment and a change in the log.
func BenchmarkStreamsRebalance(b *testing.B) {
	s := streamsCatalog("t:10000 c:10000", oneStandby, catalog.StreamsInitialDelay+"=1000")
	h := newHost(b, Limits{})
	h.c.Know(s)
	member := func(n int) *StreamsBeat {
		q := h.thread("a").request()
		q.Member, q.Process = fmt.Sprint(n), fmt.Sprint(n)
		return q
	}
	for n := range 199 {
		h.send(member(n))
	}
	h.pass(time.Second)
	if n := len(h.machine.Group("g").Members[0].Thread.Active.Owned); n < 50 {
		b.Fatalf("a member has %d tasks", n)
	}
	for b.Loop() {
		for _, q := range []*StreamsBeat{member(199), {Group: "g", Member: "199", Epoch: EpochLeaves}} {
			h.request++
			h.c.Ask(h.request, q, h.now)
			for out := h.c.Outbox(); len(out.Proposals) > 0; out = h.c.Outbox() { // without the host's checks
				p := out.Proposals[0]
				h.c.Concluded(p.Number, partitions.ProduceAnswer{Result: h.machine.Apply(0, p.Batch)}, h.now)
			}
		}
	}
}
