package native

import (
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
)

// Protocol makes a listener serve the native protocol. It implements exchange.Protocol.
type Protocol struct {
	// Limits are those of the server. Zero limits take their defaults.
	Limits exchange.Limits
}

// Begin returns a Session.
func (Protocol) Begin(t exchange.ConnConfig) exchange.Conversation { return Begin(t) }

// TurnedAway returns THROTTLED, so that the client retries.
func (o Protocol) TurnedAway(limit *exchange.LimitError) protocol.Frame {
	return protocol.EncodeError(0, throttled(o.Limits.WithDefaults().ThrottleMillis, limit))
}

// NeedsTLS returns TLS_REQUIRED.
func (Protocol) NeedsTLS() protocol.Frame {
	return protocol.EncodeError(0, protocol.NewError(protocol.CodeTLSRequired,
		"this listener requires TLS; enable TLS in the client"))
}

// ExplainsRevocation returns true: a session responds with an error that gives the reason.
func (Protocol) ExplainsRevocation() bool { return true }
