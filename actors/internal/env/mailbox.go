package env

import (
	"sync"
	"sync/atomic"

	"github.com/asynkron/protoactor-go/actor"
)

// mailbox wraps protoactor's mailbox so that it accepts messages before its actor runs. Protoactor
// registers an actor's name just before its mailbox can invoke the actor. A message sent in that
// window panics in the sender, and leaves the mailbox stuck forever. System messages are not held:
// the first is actor.Started, which arrives when the actor can be invoked.
//
// Invariant: once open is set, early is empty.
type mailbox struct {
	actor.Mailbox
	open atomic.Bool

	mu    sync.Mutex
	early []any // messages that arrived before Start, in order
}

// NewMailbox returns a mailbox that holds early messages.
func NewMailbox() actor.Mailbox { return &mailbox{Mailbox: actor.Unbounded()()} }

// PostUserMessage implements actor.Mailbox.
func (m *mailbox) PostUserMessage(message any) {
	if !m.open.Load() && m.hold(message) {
		return
	}
	m.Mailbox.PostUserMessage(message)
}

// hold keeps a message until Start. It returns false if Start has already run.
func (m *mailbox) hold(message any) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.open.Load() {
		return false
	}
	m.early = append(m.early, message)
	return true
}

// Start implements actor.Mailbox. It is the last step of a spawn, after actor.Started.
func (m *mailbox) Start() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.Mailbox.Start()
	for _, message := range m.early {
		m.Mailbox.PostUserMessage(message)
	}
	m.early = nil
	m.open.Store(true)
}
