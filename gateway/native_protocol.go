package gateway

import (
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
)

// nativeProtocol is the exchange.Protocol of package protocol.
type nativeProtocol struct{ limits Limits }

// Begin returns a Session.
func (nativeProtocol) Begin(t exchange.ConnConfig) exchange.Conversation { return newSession(t) }

// TurnedAway returns THROTTLED, so that the client retries.
func (o nativeProtocol) TurnedAway(limit *exchange.LimitError) protocol.Frame {
	return protocol.EncodeError(0, throttled(o.limits.ThrottleMillis, limit))
}

// NeedsTLS returns TLS_REQUIRED.
func (nativeProtocol) NeedsTLS() protocol.Frame {
	return protocol.EncodeError(0, protocol.NewError(protocol.CodeTLSRequired,
		"this listener requires TLS; enable TLS in the client"))
}
