package main

import (
	"io"
	"maps"
	"sync"

	"github.com/twmb/franz-go/pkg/kbin"
)

// trafficMeter counts the bytes that a cluster's proxies pass to clients. The zero value is ready to use.
type trafficMeter struct {
	mu    sync.Mutex
	bytes map[flow]int64
}

// flow is the responses of one broker to one client ID.
type flow struct {
	clientID string
	broker   int
}

func (m *trafficMeter) snapshot() map[flow]int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.bytes)
}

// wrap meters one connection. Each write to toBroker must be a whole request.
func (m *trafficMeter) wrap(index int, broker, client io.Writer) (toBroker, toClient io.Writer) {
	f := flow{broker: index} // m.mu guards it.
	toBroker = observedWriter{broker, func(request []byte) {
		r := kbin.Reader{Src: request}
		r.Span(4 + 2 + 2 + 4) // size, key, version and correlation ID
		if clientID := r.NullableString(); clientID != nil {
			f.clientID = *clientID
		}
	}, &m.mu}
	toClient = observedWriter{client, func(b []byte) {
		if m.bytes == nil {
			m.bytes = map[flow]int64{}
		}
		m.bytes[f] += int64(len(b))
	}, &m.mu}
	return toBroker, toClient
}

// observedWriter calls observe, under mu, before each write.
type observedWriter struct {
	to      io.Writer
	observe func([]byte)
	mu      *sync.Mutex
}

func (w observedWriter) Write(b []byte) (int, error) {
	w.mu.Lock()
	w.observe(b)
	w.mu.Unlock()
	return w.to.Write(b)
}
