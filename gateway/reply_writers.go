package gateway

import "sync"

// maxParkedWriters bounds the goroutines that wait for a connection. Each keeps its stack.
const maxParkedWriters = 128

// replyWriters gives a connection a goroutine of its own while it has replies that may block, such as
// all replies over TLS. Goroutines are reused, because a new one would have to grow its stack for
// every reply. The zero value is ready to use.
type replyWriters struct {
	mu     sync.Mutex
	parks  bool               // a writer may park
	parked []chan *connection // wake the parked writers; the last one to park is woken first
}

// start runs c.write on a goroutine that does nothing else meanwhile.
func (w *replyWriters) start(c *connection) {
	w.mu.Lock()
	n := len(w.parked)
	if n == 0 {
		w.mu.Unlock()
		go w.work(c)
		return
	}
	wake := w.parked[n-1]
	w.parked = w.parked[:n-1]
	w.mu.Unlock()
	wake <- c
}

// setParking sets whether writers may park. If not, the parked ones end.
func (w *replyWriters) setParking(parks bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.parks = parks
	if !parks {
		for _, wake := range w.parked {
			close(wake)
		}
		w.parked = nil
	}
}

func (w *replyWriters) work(c *connection) {
	wake := make(chan *connection, 1)
	for ; c != nil; c = <-wake {
		c.write()
		if !w.park(wake) {
			return
		}
	}
}

// park reports whether the writer has to wait on wake.
func (w *replyWriters) park(wake chan *connection) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	parks := w.parks && len(w.parked) < maxParkedWriters
	if parks {
		w.parked = append(w.parked, wake)
	}
	return parks
}
