package gateway

import "troupe/gateway/exchange"

// Begin begins a conversation with a client that has no socket, since it runs in the broker's own process. It is asked, refused and held to
// the limits as one that has.
func Begin(t exchange.ConnConfig) *Session { return newSession(t) }
