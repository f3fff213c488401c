package broker

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"syscall"

	"troupe/actors/admin"

	"troupe/actors"
	"troupe/gateway/console"
	"troupe/gateway/registry"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// clientBroker is what the broker's clients and its console use: the router and the schema registry.
type clientBroker struct {
	*actors.Router
	admin.Requests
	*registry.Registry
}

// listenRegistry opens the registry's port if the operator has chosen one.
func (b *service) listenRegistry(ctx context.Context) (err error) {
	c := b.config.Registry
	if c.IsDefault || c.Address == "" {
		return nil
	}
	if b.registryListener, err = listenTCP(ctx, c.Address); err != nil {
		return cannotListen("registry", b.named("registry"), c.Address, err)
	}
	return nil
}

// listenDefaultRegistry opens the registry's default port. A cluster that
// predates the built-in registry may use another one there, which may just be restarting. Clients
// that reached this one instead would get IDs that already stand for other schemas.
func (b *service) listenDefaultRegistry(ctx context.Context, founded id.Level) {
	c := b.config.Registry
	if !c.IsDefault {
		return
	}
	if founded < catalog.Schemas {
		b.log.Info("schema registry listener is off by default, because the cluster was created without that feature",
			"next", "to use the built-in registry, set --registry "+c.Address)
		return
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", c.Address)
	const next = "choose another address with --registry HOST:PORT, or disable the listener with --registry ''"
	switch {
	case err == nil:
		b.registryListener = listener
	case errors.Is(err, syscall.EADDRINUSE):
		b.log.Warn("schema registry listener disabled: address already in use, possibly by another registry or broker",
			"address", c.Address, "next", next)
	default:
		b.log.Warn("schema registry listener disabled: cannot listen", "address", c.Address, "error", err, "next", next)
	}
}

// serveRegistry serves the REST API in the background, and sends a failure to served. It returns
// the listener's address, or "" if there is none.
func (b *service) serveRegistry(ctx context.Context, served chan<- error) string {
	b.listenDefaultRegistry(ctx, b.node.Router().Catalog().FoundedLevel())
	if b.registryListener == nil {
		return ""
	}
	address := b.config.Registry.Address
	server := b.registry.NewServer(registry.HTTPOptions{
		Policy: b.policy(address), Plain: b.encryption(address).Plain, BeginLogin: b.clients.rates.Begin,
	})
	server.Handler = guardPlaintext(b.allowedHosts(), server.Handler)
	b.registryServer = server
	context.AfterFunc(b.unfenced, func() { server.Close() })
	go func() {
		if err := server.Serve(b.clients.certificates.shared().Listen(b.registryListener)); !errors.Is(err, http.ErrServerClosed) {
			served <- fmt.Errorf("schema registry: %w", err)
		}
	}()
	return b.registryListener.Addr().String()
}

// guardPlaintext protects a handler against DNS rebinding, as the console is. With TLS, a browser
// checks the host name against the certificate itself.
func guardPlaintext(hosts []string, next http.Handler) http.Handler {
	guarded := console.Guard(hosts, next)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.TLS != nil {
			next.ServeHTTP(w, r)
			return
		}
		guarded.ServeHTTP(w, r)
	})
}

// drainClients finishes the requests on all client listeners, until ctx is done.
func (b *service) drainClients(ctx context.Context) error {
	var draining sync.WaitGroup
	for _, server := range []*http.Server{b.registryServer, b.restServer} {
		draining.Go(func() {
			if server != nil && server.Shutdown(ctx) != nil {
				server.Close() // the clients retry on another broker
			}
		})
	}
	err := b.server.Close(ctx)
	draining.Wait()
	b.registry.Close()
	return err
}
