package gateway

import (
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"time"
)

// socketWriter writes to a connection's socket for as long as the client keeps reading, however
// slowly. A write fails if the client reads nothing for WriteTime, or for shortageLingers times
// LingerTime while other requests lack memory.
//
// It works below TLS, which cannot resume a write after a timeout. One goroutine at a time uses it.
type socketWriter connection

// shortageLingers leaves time for a few TCP retransmissions, or a pause of the client.
const shortageLingers = 5

// Write implements io.Writer.
func (w *socketWriter) Write(b []byte) (written int, err error) {
	err = w.retry(func() (int64, error) {
		n, err := w.conn.Write(b[written:])
		written += n
		return int64(n), err
	})
	return written, err
}

// writeAll writes the buffers, with few system calls. It overwrites the list, but not the bytes.
func (w *socketWriter) writeAll(buffers net.Buffers) error {
	if len(buffers) == 1 {
		_, err := w.Write(buffers[0])
		return err
	}
	if len(buffers) < manyParts {
		return w.writeVector(buffers)
	}
	staging := stagingBuffers.Get().(*[stagingBytes]byte)
	defer stagingBuffers.Put(staging)
	for len(buffers) > 0 {
		var joined net.Buffers
		joined, buffers = joinSmallParts(buffers, staging[:0])
		if err := w.writeVector(joined); err != nil {
			return err
		}
	}
	return nil
}

func (w *socketWriter) writeVector(buffers net.Buffers) error {
	return w.retry(func() (int64, error) { return buffers.WriteTo(w.conn) })
}

// retry calls write, with a short deadline each time, until it has written everything. The kernel
// wakes a blocked writer only when much of the socket's buffer is free, but a new attempt takes any
// free space. So the attempts detect a slow reader's progress.
//
// A stall is measured in attempts instead of by the clock, so that a pause of the broker does not
// count against the client.
func (w *socketWriter) retry(write func() (int64, error)) error {
	limits := &w.server.limits
	interval := max(min(limits.WriteTime/8, limits.LingerTime), time.Millisecond)
	var stalled time.Duration
	for first := true; ; first = false {
		// Setting a deadline is costly, so one deadline serves many writes.
		if now := time.Now(); w.writeBy.Before(now.Add(interval / 2)) {
			w.writeBy = now.Add(interval)
			if err := w.conn.SetWriteDeadline(w.writeBy); err != nil {
				return err
			}
		}
		n, err := write()
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return err
		}
		w.writeBy = time.Time{}
		stalled += interval
		if n > 0 || first {
			stalled = 0
		}
		if limit := w.exceeded(stalled); limit != "" {
			w.warn(limit, stalled)
			return fmt.Errorf("the client has read nothing for %v: %w", stalled, err)
		}
	}
}

// exceeded returns the setting that ends a write after a stall of this length, or "".
func (w *socketWriter) exceeded(stalled time.Duration) string {
	s := w.server
	switch grace := shortageLingers * s.limits.LingerTime; {
	case stalled >= s.limits.WriteTime:
		return "gateway.write_time"
	case stalled >= grace && (s.shortage.within(grace) || s.shared.Bytes.Waiting() > 0):
		return "gateway.inflight_bytes_in_all"
	}
	return ""
}

func (w *socketWriter) warn(limit string, stalled time.Duration) {
	w.server.warnRateLimited(limit, func(clients int) {
		w.server.log.Warn("connection closed: the client does not read its responses",
			"client", w.conn.RemoteAddr().String(), "stalled", stalled.String(), "clients", clients,
			"next", "check the client and its network, or raise the setting "+limit)
	})
}

// memoryShortage records when a request last found no room in the memory budget.
type memoryShortage struct {
	mu   sync.Mutex
	last time.Time
}

func (m *memoryShortage) note() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.last = time.Now()
}

// within reports whether the last shortage was at most d ago.
func (m *memoryShortage) within(d time.Duration) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return time.Since(m.last) <= d
}
