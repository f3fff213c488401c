package gateway

import "troupe/gateway/exchange"

// Begin returns a session for a client without a socket, which runs in the broker's own process.
// The same logins, ACLs and limits apply as to other clients.
func Begin(t exchange.ConnConfig) *Session { return newSession(t) }
