package engine

import (
	"log/slog"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/google/go-cmp/cmp"
)

func newTestScheduler(seed uint64) *Scheduler {
	return NewScheduler(Streams{seed}.Named("scheduler"), NewTrace(nil))
}

func forever() bool { return false }

func TestTimersWakeInOrderAndLeap(t *testing.T) {
	s, instance := newTestScheduler(1), &Life{}
	var woke []int
	for _, at := range []int{30, 10, 20} {
		s.At(instance, time.Duration(at)*time.Second, func() { woke = append(woke, at) })
	}
	s.At(instance, 15*time.Second, func() { t.Error("a canceled timer woke") })()
	s.Run(time.Minute, forever)
	if diff := cmp.Diff([]int{10, 20, 30}, woke); diff != "" {
		t.Errorf("woke (-want +got):\n%s", diff)
	}
	if s.Now() < 30*time.Second || s.Now() > time.Minute {
		t.Errorf("the clock shows %v", s.Now())
	}
}

func TestDeadLivesDoNothing(t *testing.T) {
	s, instance := newTestScheduler(1), &Life{}
	s.Ready(instance, func() { t.Error("a step of a dead life ran") })
	s.At(instance, time.Second, func() { t.Error("a timer of a dead life woke") })
	instance.End()
	s.Run(time.Minute, forever)
}

// echoActor responds to each number below 50 by sending the next one to a neighbour.
type echoActor struct {
	next **actor.PID
	log  *[]int
}

func (c echoActor) Receive(context actor.Context) {
	if n, ok := context.Message().(int); ok {
		*c.log = append(*c.log, n)
		if n < 50 {
			context.Send(*c.next, n+1)
			context.Send(*c.next, n+10)
		}
	}
}

func runEchoActors(seed uint64) (uint64, []int) {
	trace := NewTrace(nil)
	s, instance := NewScheduler(Streams{seed}.Named("scheduler"), trace), &Life{}
	system := actor.NewActorSystem(actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger { return slog.New(slog.DiscardHandler) }))
	var pids [2]*actor.PID
	var log []int
	for i := range pids {
		pids[i] = system.Root.Spawn(actor.PropsFromProducer(
			func() actor.Actor { return echoActor{next: &pids[1-i], log: &log} },
			actor.WithDispatcher(s.Dispatcher(instance)),
			actor.WithMailbox(func() actor.Mailbox { return NewMailbox(trace) })))
	}
	system.Root.Send(pids[0], 30)
	system.Root.Send(pids[1], 31)
	s.Run(time.Hour, forever)
	return trace.Hash(), log
}

func TestActorsRunInTheSameOrderForTheSameSeed(t *testing.T) {
	hashes := map[uint64]bool{}
	for seed := range uint64(10) {
		first, log := runEchoActors(seed)
		second, again := runEchoActors(seed)
		if diff := cmp.Diff(log, again); diff != "" || first != second {
			t.Fatalf("seed %d: hashes %x and %x, messages (-first +second):\n%s", seed, first, second, diff)
		}
		hashes[first] = true
	}
	if len(hashes) < 2 {
		t.Error("different seeds gave the same order")
	}
}
