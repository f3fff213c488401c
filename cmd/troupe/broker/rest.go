package broker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"

	"troupe/gateway/rest"
)

// listenREST opens the REST port if the operator has chosen one.
func (b *service) listenREST(ctx context.Context) (err error) {
	address := b.config.REST.Address
	if address == "" {
		return nil
	}
	if b.restListener, err = listenTCP(ctx, address); err != nil {
		return cannotListen("rest", b.named("rest"), address, err)
	}
	return nil
}

// serveREST serves records and queues over HTTP in the background, and sends a failure to served. It
// returns the listener's address, or "" if there is none.
func (b *service) serveREST(served chan<- error) string {
	if b.restListener == nil {
		return ""
	}
	address := b.config.REST.Address
	server := rest.NewServer(rest.Options{
		Broker: b.http.broker(), Port: b.server.NewHTTPPort(b.policy(address), b.encryption(address).Plain),
		Hosts: b.allowedHosts(), Origins: b.config.REST.Origins(), CreateTopics: b.config.Kafka.CreateTopics,
		Connections: b.restConnections(), Rejoining: b.node.Rejoining,
	})
	b.restServer = server
	context.AfterFunc(b.unfenced, func() { server.Close() })
	listener := b.clients.certificates.shared().Listen(reservingListener{b.restListener, b.directory})
	go func() {
		if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
			served <- fmt.Errorf("REST: %w", err)
		}
	}()
	return b.restListener.Addr().String()
}

// restConnections returns the limit of the REST port. Each busy connection takes about 45 kB, which no budget counts.
func (b *service) restConnections() int {
	return min(cmp.Or(b.config.Gateway.Limits.Connections, b.sizes.Connections), b.sizes.RESTConnections)
}
