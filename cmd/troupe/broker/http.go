package broker

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"sync/atomic"
	"time"

	"troupe/actors"
	"troupe/actors/admin"
	"troupe/cmd/troupe/config"
	"troupe/cmd/troupe/metrics"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/access"
	"troupe/gateway/console"
	"troupe/gateway/exchange"
	"troupe/gateway/native"
	"troupe/gateway/registry"
	"troupe/gateway/tools/health"
	"troupe/membership"
)

// httpServer serves metrics, health checks and the console. It runs from before the broker opens
// its data until after it has closed it, so that slow startups and shutdowns can be observed.
type httpServer struct {
	address string // host:port; "" when the server is turned off
	metrics *metrics.Metrics
	login   string // the setting http.metrics_login
	server  *http.Server
	console *console.Console
	node    atomic.Pointer[actors.Node]   // nil until the data is open
	clients atomic.Pointer[clientBroker]  // likewise
	admits  atomic.Bool                   // the catalog is loaded, so logins can be checked
	waiting atomic.Pointer[unready]       // why clients must wait; nil if they need not
	probes  atomic.Pointer[probeState]    // nil unless the broker serves clients
	serving atomic.Bool                   // the broker has begun to serve clients
	expects atomic.Pointer[func() string] // describes the brokers that must start before this one can proceed; nil if there are none
}

// openingData is the initial reason why the broker is not ready.
const openingData = "the broker is opening its data directory"

// headerTimeout limits the time to read a request's header, so that slow clients cannot hold
// connections.
const headerTimeout = 10 * time.Second

// openHTTP opens the port and serves it in the background. An empty address disables the server.
// encrypt wraps a listener so that it also accepts TLS connections.
func openHTTP(ctx context.Context, c config.HTTP, named func(flag string) string, o console.Options, encrypt func(net.Listener) net.Listener, log *slog.Logger) (*httpServer, error) {
	s := &httpServer{metrics: metrics.New(terminal.Version(), c.PartitionSeries), login: c.MetricsLogin}
	s.wait(openingData)
	if c.Address == "" {
		return s, nil
	}
	host, _, err := net.SplitHostPort(c.Address)
	if err != nil {
		return nil, terminal.Usagef("%s: invalid address %q: must be HOST:PORT", named("http"), c.Address)
	}
	if c.Pprof && !isLoopback(host) {
		return nil, terminal.Usagef(
			"%s exposes process memory, but %s %s is not a loopback address; listen on 127.0.0.1 and use a tunnel",
			named("pprof"), named("http"), c.Address)
	}
	listener, err := listenTCP(ctx, c.Address)
	if err != nil {
		return nil, cannotListen("http", named("http"), c.Address, err)
	}
	s.address = listener.Addr().String()
	s.server = &http.Server{Handler: s.routes(c.Pprof, o), ReadHeaderTimeout: headerTimeout,
		ErrorLog: slog.NewLogLogger(log.Handler(), slog.LevelDebug)}
	sampling, stop := context.WithCancel(ctx)
	go s.console.Sample(sampling)
	go func() {
		defer stop()
		if err := s.server.Serve(encrypt(listener)); !errors.Is(err, http.ErrServerClosed) {
			log.Error("HTTP server failed; restart the broker to restore metrics, health checks and the console",
				"http", s.address, "error", err)
		}
	}()
	return s, nil
}

// routes returns the handler for the console and the machine-readable endpoints. Only the console
// checks the requested host name; see console.Guard.
func (s *httpServer) routes(profiles bool, o console.Options) http.Handler {
	routes := http.NewServeMux()
	o.Broker, o.Written = s.broker, s.metrics.Actors.Written
	own := console.New(o)
	s.console = own
	pages := own.Handler()
	routes.Handle("/", pages)
	routes.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) {
		if console.Wanted(r) {
			pages.ServeHTTP(w, r)
			return
		}
		s.index(w, r)
	})
	protect := own.PrivateMetrics
	switch s.login {
	case "true":
		protect = own.RequireMetricsLogin
	case "false":
		protect = own.PublicMetrics
	}
	routes.Handle("GET /metrics", protect(s.metrics.HandlerWithout(console.Hidden)))
	routes.HandleFunc("GET /healthz", s.alive)
	routes.HandleFunc("GET /readyz", s.ready)
	starting, cluster := console.Guard(o.Hosts, http.HandlerFunc(s.noCluster)), own.Private(s.cluster)
	routes.HandleFunc("GET /cluster", func(w http.ResponseWriter, r *http.Request) {
		if s.broker() == nil {
			starting.ServeHTTP(w, r)
			return
		}
		cluster.ServeHTTP(w, r)
	})
	if profiles {
		routes.HandleFunc("GET /debug/pprof/", pprof.Index)
		routes.HandleFunc("GET /debug/pprof/cmdline", pprof.Cmdline)
		routes.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
		routes.HandleFunc("GET /debug/pprof/symbol", pprof.Symbol)
		routes.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
		routes.Handle("GET /debug/pprof/mutex", mutexProfile)
		routes.Handle("GET /debug/pprof/block", blockProfile)
	}
	return own.RejectRevoked(routes)
}

// consoleURL returns the console's URL, or "" if HTTP is disabled. For a wildcard listener it uses
// the host that the broker advertises, which is loopback if the broker is not on a network.
func (s *httpServer) consoleURL(advertised string, insecure bool) string {
	host, port, err := net.SplitHostPort(s.address)
	if err != nil {
		return ""
	}
	scheme := "https://"
	if insecure || isLoopback(host) {
		scheme = "http://"
	}
	if isWildcard(host) {
		host = advertised
	}
	return scheme + net.JoinHostPort(host, port) + "/"
}

// broker returns the broker that clients and the console use, or nil until the catalog is loaded.
func (s *httpServer) broker() exchange.Broker {
	if b := s.clients.Load(); b != nil && s.admits.Load() {
		return b
	}
	return nil
}

// watch makes the server report on a node and its members from now on.
func (s *httpServer) watch(node *actors.Node, schemas *registry.Registry, members membership.Feed) {
	s.clients.Store(&clientBroker{node.Router(), admin.New(node.Router()), schemas})
	s.node.Store(node)
	s.metrics.Watch(node, members)
}

// expect records that the broker cannot proceed until the brokers that describe names have started.
// This lasts until wait is called. Meanwhile the broker counts as ready, because a StatefulSet
// starts the next broker only then.
func (s *httpServer) expect(describe func() string) {
	s.expects.Store(&describe)
	s.waiting.Store(nil)
}

// expected describes the brokers that must start before this one can proceed, or returns "" if
// there are none.
func (s *httpServer) expected() string {
	if describe := s.expects.Load(); describe != nil {
		return (*describe)()
	}
	return ""
}

// wait sets the reason why the broker is not ready, or clears it if reason is "".
func (s *httpServer) wait(reason string) { s.waitFor(unready{reason: reason}) }

func (s *httpServer) waitFor(u unready) {
	s.expects.Store(nil)
	if u.reason == "" {
		s.waiting.Store(nil)
		return
	}
	s.waiting.Store(&u)
}

func (s *httpServer) index(w http.ResponseWriter, _ *http.Request) {
	fmt.Fprintln(w, "/metrics  Prometheus metrics\n/healthz  liveness check\n/readyz   readiness check\n/cluster  "+
		"cluster health as seen by this broker")
}

// alive serves /healthz. It responds with 200 while the process runs.
func (s *httpServer) alive(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusOK, map[string]any{"alive": true})
}

// cluster serves the cluster's state as this broker sees it, its problems, and the age of that
// information.
func (s *httpServer) cluster(w http.ResponseWriter, client *access.Identity) {
	router := s.node.Load().Router()
	h, status := health.Assess(native.HideNames(native.DescribeCluster(router), client, router.Catalog())), http.StatusOK
	if !h.Healthy {
		status = http.StatusServiceUnavailable
	}
	writeJSON(w, status, h)
}

// noCluster serves /cluster until the catalog is loaded.
func (s *httpServer) noCluster(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusServiceUnavailable, health.Cluster{FeatureLevel: health.FeatureLevel{Behind: []string{}}, Nodes: []health.Node{},
		BrokenLinks: []health.BrokenLink{}, Notices: []string{}, Problems: []string{cmp.Or(s.expected(), openingData)}})
}

func writeJSON(w http.ResponseWriter, status int, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	encoder := json.NewEncoder(w)
	encoder.SetIndent("", "  ")
	_ = encoder.Encode(body) // fails only if the client has gone
}

// close stops the server and aborts the requests in progress.
func (s *httpServer) close() {
	if s.server != nil {
		s.server.Close()
	}
}
