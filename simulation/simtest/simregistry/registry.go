package simregistry

import (
	"log/slog"
	"net/http"

	"troupe/gateway/access"
	"troupe/gateway/registry"
	"troupe/simulation/internal/stage"
	"troupe/simulation/simtest"
)

const (
	name    = "schema-registry"
	address = name + ":8081"
)

// Start starts the registry as the process "schema-registry", and returns its URL. It ignores logins. The schemas
// are stored in the simulated cluster, so faults of the brokers delay or fail requests.
func Start(s *simtest.Sim) (url string) {
	s.Go(name, func(p *simtest.Process) {
		listener, err := p.Listen(address)
		if err != nil {
			panic(err)
		}
		broker := stage.NewSchemaBroker(p.Context())
		if broker == nil {
			return
		}
		r := registry.New(broker, nil, slog.New(slog.DiscardHandler))
		defer r.Close()
		server := r.NewServer(registry.HTTPOptions{Policy: &access.Policy{Open: true}, Plain: true})
		api := server.Handler
		server.Handler = http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
			req.Header.Del("Authorization")
			api.ServeHTTP(w, req)
		})
		defer server.Close()
		go server.Serve(listener)
		<-p.Context().Done()
	})
	return "http://" + address
}
