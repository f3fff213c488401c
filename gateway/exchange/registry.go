package exchange

import "troupe/gateway/access"

// Registry is an optional interface of a Broker that serves the schema registry's REST API. Programs
// add it by embedding a *registry.Registry, so that the gateway does not link the schema parsers.
type Registry interface {
	// CallRegistry executes a request with the client's permissions, and writes changes to the audit
	// log. It does not block, and calls done exactly once with the HTTP status and the response body.
	CallRegistry(client *access.Identity, method, path string, body []byte, done func(status int, body []byte))
}

// RegistryOf returns the broker's Registry, or nil. It looks through Audited.
func RegistryOf(b Broker) Registry {
	if a, ok := b.(*audited); ok {
		b = a.Broker
	}
	r, _ := b.(Registry)
	return r
}
