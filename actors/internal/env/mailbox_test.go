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
