package env

import (
	"runtime"
	"sync"

	"github.com/asynkron/protoactor-go/actor"
)

// mailbox is an unbounded mailbox. It differs from protoactor's in two ways.
//
// It accepts messages before its actor runs. Protoactor registers an actor's name just before its
// mailbox can invoke the actor, and a message sent in that window would panic in the sender. System
// messages do not wait for Start: the first is actor.Started, which arrives when the actor can be invoked.
//
// It is one object, and waking its actor allocates nothing. A replicated write wakes about ten actors,
// which are rarely in the CPU's cache.
//
// Invariant: while a message is deliverable, scheduled is set.
type mailbox struct {
	mu           sync.Mutex
	scheduled    bool // run is waiting for the dispatcher, or is running
	started      bool
	suspended    bool // by the actor's supervisor
	user, system fifo[any]

	invoker    actor.MessageInvoker
	dispatcher actor.Dispatcher
	run        func() // deliverAll, allocated once
}

// NewMailbox returns a mailbox that holds early messages.
func NewMailbox() actor.Mailbox { return new(mailbox) }

// RegisterHandlers implements actor.Mailbox.
func (m *mailbox) RegisterHandlers(invoker actor.MessageInvoker, dispatcher actor.Dispatcher) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.invoker, m.dispatcher, m.run = invoker, dispatcher, m.deliverAll
}

// Start implements actor.Mailbox. It is the last step of a spawn, after actor.Started.
func (m *mailbox) Start() {
	m.mu.Lock()
	m.started = true
	m.scheduleAndUnlock()
}

// PostUserMessage implements actor.Mailbox.
func (m *mailbox) PostUserMessage(message any) {
	m.mu.Lock()
	m.user.push(message)
	m.scheduleAndUnlock()
}

// PostSystemMessage implements actor.Mailbox.
func (m *mailbox) PostSystemMessage(message any) {
	m.mu.Lock()
	m.system.push(message)
	m.scheduleAndUnlock()
}

// UserMessageCount implements actor.Mailbox.
func (m *mailbox) UserMessageCount() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.user.len()
}

func (m *mailbox) deliverable() bool {
	return m.system.len() > 0 || m.user.len() > 0 && m.started && !m.suspended
}

func (m *mailbox) scheduleAndUnlock() {
	schedule := !m.scheduled && m.run != nil && m.deliverable()
	m.scheduled = m.scheduled || schedule
	m.mu.Unlock()
	if schedule {
		m.dispatcher.Schedule(m.run)
	}
}

// deliverAll delivers messages until none is deliverable, system messages first.
func (m *mailbox) deliverAll() {
	for n := 1; ; n++ {
		m.mu.Lock()
		if !m.deliverable() {
			m.scheduled = false
			m.mu.Unlock()
			return
		}
		from := &m.user
		if m.system.len() > 0 {
			from = &m.system
		}
		message, control := from.pop(), false
		switch message.(type) {
		case *actor.SuspendMailbox:
			m.suspended, control = true, true
		case *actor.ResumeMailbox:
			m.suspended, control = false, true
		}
		m.mu.Unlock()
		if !control {
			m.deliver(message, from == &m.system)
		}
		if n%actorTurns == 0 {
			runtime.Gosched()
		}
	}
}

func (m *mailbox) deliver(message any, system bool) {
	defer func() {
		if reason := recover(); reason != nil {
			m.invoker.EscalateFailure(reason, message)
		}
	}()
	if system {
		m.invoker.InvokeSystemMessage(message)
	} else {
		m.invoker.InvokeUserMessage(message)
	}
}
