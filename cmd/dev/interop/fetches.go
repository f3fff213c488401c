package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A consumer spins if it fetches one offset more than spinBurst times plus spinRate times per
// second. By default, the libraries let the broker hold a fetch for at least 500 ms.
const (
	spinBurst = 20
	spinRate  = 10
)

// maxRequestBytes is Kafka's default for socket.request.max.bytes.
const maxRequestBytes = 100 << 20

// fetchMonitor follows the Fetch requests that pass through a cluster's proxies. It shows a
// consumer's position and request rate, which most libraries do not expose. It assumes that each
// client ID reads a single partition. The zero value is ready to use.
type fetchMonitor struct {
	mu        sync.Mutex
	positions map[string]fetchPosition // by client ID
}

// fetchPosition is the offset that a consumer requested last.
type fetchPosition struct {
	offset   int64
	since    time.Time // The consumer has requested no other offset since then.
	requests int       // It counts the requests since then.
}

func (p fetchPosition) spins() bool {
	return float64(p.requests) > spinBurst+spinRate*time.Since(p.since).Seconds()
}

func (p fetchPosition) String() string {
	return fmt.Sprintf("%d fetches of offset %d in %v", p.requests, p.offset, time.Since(p.since).Round(time.Second))
}

// position returns a client's position, and reports whether the client has fetched.
func (m *fetchMonitor) position(clientID string) (fetchPosition, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	p, ok := m.positions[clientID]
	return p, ok
}

// copyRequests copies requests from a client to a broker until either fails.
func (m *fetchMonitor) copyRequests(broker io.Writer, client io.Reader) error {
	for {
		frame := make([]byte, 4)
		if _, err := io.ReadFull(client, frame); err != nil {
			return err
		}
		size := binary.BigEndian.Uint32(frame)
		if size > maxRequestBytes {
			return errors.New("the request is too large")
		}
		frame = append(frame, make([]byte, size)...)
		if _, err := io.ReadFull(client, frame[4:]); err != nil {
			return err
		}
		m.observe(frame[4:])
		if _, err := broker.Write(frame); err != nil {
			return err
		}
	}
}

// observe records a request if it is a valid Fetch request.
func (m *fetchMonitor) observe(request []byte) {
	r := kbin.Reader{Src: request}
	if r.Int16() != kmsg.Fetch.Int16() {
		return
	}
	fetch := kmsg.FetchRequest{Version: r.Int16()}
	r.Int32() // correlation ID
	clientID := r.NullableString()
	if fetch.IsFlexible() {
		kmsg.SkipTags(&r)
	}
	if clientID == nil || !r.Ok() || fetch.ReadFrom(r.Src) != nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	p, known := m.positions[*clientID]
	// In a fetch session, a request lists a partition only if its offset has changed.
	for _, topic := range fetch.Topics {
		for _, partition := range topic.Partitions {
			if !known || partition.FetchOffset != p.offset {
				p, known = fetchPosition{offset: partition.FetchOffset, since: time.Now()}, true
			}
		}
	}
	if !known {
		return
	}
	if m.positions == nil {
		m.positions = map[string]fetchPosition{}
	}
	p.requests++
	m.positions[*clientID] = p
}
