package remote

import (
	"sync"

	"github.com/asynkron/protoactor-go/actor"
)

// inlineMailbox is the receiver's mailbox. A frame is handled on the goroutine of the stream that
// posts it, which saves a goroutine switch and stops reading the stream while the receiver is busy.
// Other messages are posted under locks that the receiver's callbacks may take, so they are queued.
//
// Invariant: messages are handled one at a time, and a frame after all that were posted before it.
type inlineMailbox struct {
	receiver *receiver
	invoker  actor.MessageInvoker
	running  sync.Mutex // held while a message is handled

	mu     sync.Mutex
	queued []func()
}

// PostUserMessage implements actor.Mailbox. Only frames have a sender, and so an envelope.
func (m *inlineMailbox) PostUserMessage(message any) {
	if frame, ok := message.(*actor.MessageEnvelope); ok {
		m.receiver.deliver(m.run(frame))
		return
	}
	m.enqueue(func() { m.invoker.InvokeUserMessage(message) })
}

// PostSystemMessage implements actor.Mailbox.
func (m *inlineMailbox) PostSystemMessage(message any) {
	m.enqueue(func() { m.invoker.InvokeSystemMessage(message) })
}

func (m *inlineMailbox) enqueue(invoke func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.queued = append(m.queued, invoke)
	if len(m.queued) == 1 {
		go m.run(nil)
	}
}

// run handles the queued messages, and then the frame unless it is nil. The caller must deliver a
// frame's result.
func (m *inlineMailbox) run(frame *actor.MessageEnvelope) (d delivery) {
	m.running.Lock()
	defer m.running.Unlock()
	m.mu.Lock()
	queued := m.queued
	m.queued = nil
	m.mu.Unlock()
	for _, invoke := range queued {
		invoke()
	}
	if frame != nil {
		m.invoker.InvokeUserMessage(frame)
		d, m.receiver.accepted = m.receiver.accepted, delivery{}
	}
	return d
}

// RegisterHandlers implements actor.Mailbox.
func (m *inlineMailbox) RegisterHandlers(invoker actor.MessageInvoker, _ actor.Dispatcher) {
	m.invoker = invoker
}

// Start implements actor.Mailbox.
func (m *inlineMailbox) Start() {}

// UserMessageCount implements actor.Mailbox.
func (m *inlineMailbox) UserMessageCount() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.queued)
}
