package broker

import (
	"net/http"
	"net/http/pprof"
	"runtime"
	"sync"
)

// contentionProfile serves a profile that Go records only on request. Sampling slows every lock and
// channel, so it is on only while a request runs. The rates are global to the process.
type contentionProfile struct {
	name    string
	rate    int
	setRate func(int)

	mu       sync.Mutex
	requests int
}

var (
	// mutexProfile samples one in ten contended locks.
	mutexProfile = &contentionProfile{name: "mutex", rate: 10, setRate: func(n int) { runtime.SetMutexProfileFraction(n) }}
	// blockProfile takes a sample per 100 µs of waiting.
	blockProfile = &contentionProfile{name: "block", rate: 100_000, setRate: runtime.SetBlockProfileRate}
)

// ServeHTTP samples for 30 seconds by default, like the CPU profile.
func (p *contentionProfile) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Query().Get("seconds") == "" {
		r = r.Clone(r.Context())
		r.URL.RawQuery = "seconds=30"
	}
	p.addRequests(1)
	defer p.addRequests(-1)
	pprof.Handler(p.name).ServeHTTP(w, r)
}

func (p *contentionProfile) addRequests(n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.requests += n
	p.setRate(min(p.requests, 1) * p.rate)
}
