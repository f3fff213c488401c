package troupetest

import (
	"crypto/tls"
	"net"

	"troupe/actors/admin"

	"troupe/actors"
	"troupe/gateway"
	"troupe/gateway/registry"
)

// clientBroker is what the broker's clients use: the router and the schema registry.
type clientBroker struct {
	*actors.Router
	admin.Requests
	*registry.Registry
}

// RegistryURL returns the URL of the schema registry's REST API. It is an https URL if the broker
// was started with [WithTLS]. The users of [WithUser] log in with HTTP Basic authentication.
func (b *Broker) RegistryURL() string {
	if b.options.tls {
		return "https://" + b.registryAddress
	}
	return "http://" + b.registryAddress
}

// serveRegistry serves the REST API in the background, until the broker is closed.
func (b *Broker) serveRegistry(l net.Listener) {
	server := b.inside.NewServer(registry.HTTPOptions{
		Policy: b.security.policy, Plain: !b.options.tls, BeginLogin: new(gateway.LoginRates).Begin,
	})
	if b.options.tls {
		l = tls.NewListener(l, b.security.encryption.TLS)
	}
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		_ = server.Serve(l) // it returns an error after Close
	}()
	b.closeRegistry = func() {
		b.inside.Close()
		server.Close()
		<-stopped
	}
}
