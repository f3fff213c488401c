package gateway

import (
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
)

// own is the gateway's own language, that of package protocol.
type own struct{ limits Limits }

// Begin returns a Session.
func (own) Begin(t exchange.ConnConfig) exchange.Conversation { return newSession(t) }

// TurnedAway is THROTTLED: the client may come back.
func (o own) TurnedAway(limit *exchange.LimitError) protocol.Frame {
	return protocol.EncodeError(0, throttled(o.limits.ThrottleMillis, limit))
}

// NeedsTLS is TLS_REQUIRED.
func (own) NeedsTLS() protocol.Frame {
	return protocol.EncodeError(0, protocol.NewError(protocol.CodeTLSRequired,
		"this listener requires TLS; enable TLS in the client"))
}
