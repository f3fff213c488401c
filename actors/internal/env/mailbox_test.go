package env

import (
	"slices"
	"testing"

	"github.com/asynkron/protoactor-go/actor"
)

// atOnce runs an actor on the goroutine that posts to it.
type atOnce struct{}

func (atOnce) Schedule(run func()) { run() }
func (atOnce) Throughput() int     { return actorTurns }

// received records the messages that a mailbox delivers.
type received []any

func (h *received) InvokeSystemMessage(message any) { *h = append(*h, message) }
func (h *received) InvokeUserMessage(message any)   { *h = append(*h, message) }
func (h *received) EscalateFailure(reason, _ any)   { panic(reason) }
func (h *received) of(step func()) (since []any)    { before := len(*h); step(); return (*h)[before:] }

// Messages sent while an actor is being spawned are delivered after it has started. The steps are
// those of protoactor's spawn.
func TestMailboxOfAnActorBeingSpawned(t *testing.T) {
	m, h := NewMailbox(), &received{}
	started := &actor.Started{}
	for _, step := range []struct {
		name string
		do   func()
		want []any
	}{
		{"its name is known", func() { m.PostUserMessage(1) }, nil},
		{"it can be called", func() { m.RegisterHandlers(h, atOnce{}); m.PostUserMessage(2) }, nil},
		{"it starts", func() { m.PostSystemMessage(started) }, []any{started}},
		{"it has started, and not the mailbox", func() { m.PostUserMessage(3) }, nil},
		{"its mailbox starts", m.Start, []any{1, 2, 3}},
		{"it runs", func() { m.PostUserMessage(4) }, []any{4}},
	} {
		if got := h.of(step.do); !slices.Equal(got, step.want) {
			t.Errorf("%s: it heard %v, want %v", step.name, got, step.want)
		}
	}
}

// supervised is an actor that panics at its first message, and is then suspended as by a supervisor.
type supervised struct {
	received
	mailbox actor.Mailbox
}

func (s *supervised) InvokeUserMessage(message any) {
	if message == "bad" {
		panic("reason")
	}
	s.received.InvokeUserMessage(message)
}

func (s *supervised) EscalateFailure(reason, message any) {
	s.received = append(s.received, reason, message)
	s.mailbox.PostSystemMessage(&actor.SuspendMailbox{})
}

func TestMailboxIsSuspendedAfterAPanic(t *testing.T) {
	m := NewMailbox()
	s := &supervised{mailbox: m}
	m.RegisterHandlers(s, atOnce{})
	m.PostUserMessage("bad")
	m.PostUserMessage(1)
	m.Start()
	m.PostUserMessage(2)
	m.PostSystemMessage("restart")
	if n := m.UserMessageCount(); n != 2 {
		t.Errorf("%d messages wait, want 2", n)
	}
	m.PostSystemMessage(&actor.ResumeMailbox{})
	if want := []any{"reason", "bad", "restart", 1, 2}; !slices.Equal(s.received, want) {
		t.Errorf("it heard %v, want %v", s.received, want)
	}
}

// invoked passes user messages to a function.
type invoked struct {
	received
	with func(any)
}

func (i *invoked) InvokeUserMessage(message any) { i.with(message) }

func TestMailboxKeepsTheOrderOfEachSender(t *testing.T) {
	const senders, each = 4, 20_000
	m, crew, done := NewMailbox(), NewCrew(), make(chan struct{})
	defer crew.Stop()
	var next [senders]int
	left := senders * each
	m.RegisterHandlers(&invoked{with: func(message any) {
		n := message.([2]int)
		if n[1] != next[n[0]] {
			t.Errorf("got %v after %d", n, next[n[0]]-1)
		}
		next[n[0]] = n[1] + 1
		if left--; left == 0 {
			close(done)
		}
	}}, crew)
	m.Start()
	for sender := range senders {
		go func() {
			for i := range each {
				m.PostUserMessage([2]int{sender, i})
			}
		}()
	}
	<-done
}

func TestWakingAnActorAllocatesNothing(t *testing.T) {
	m := NewMailbox()
	m.RegisterHandlers(&invoked{with: func(any) {}}, atOnce{})
	m.Start()
	if n := testing.AllocsPerRun(10, func() { m.PostUserMessage(struct{}{}) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
