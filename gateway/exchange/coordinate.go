package exchange

import (
	"maps"
	"slices"
	"sync"

	"troupe/partitions/groups"
)

// Waits tracks a connection's outstanding requests to group coordinators. Some of them wait long,
// for other members or for a change. The zero value is ready to use.
type Waits struct {
	mu     sync.Mutex
	last   int
	closed bool
	giveUp map[int]func() // by request number; nil until Broker.Coordinate has returned
}

// Coordinate sends a request to its group's coordinator. Close ends its wait.
func (w *Waits) Coordinate(b Broker, q groups.Request, done func(groups.Answer)) {
	w.mu.Lock()
	w.last++
	number := w.last
	if w.giveUp == nil {
		w.giveUp = map[int]func(){}
	}
	w.giveUp[number] = nil
	w.mu.Unlock()
	giveUp := b.Coordinate(q, func(a groups.Answer) {
		w.mu.Lock()
		delete(w.giveUp, number)
		w.mu.Unlock()
		done(a)
	})
	w.mu.Lock()
	_, waits := w.giveUp[number]
	if waits {
		w.giveUp[number] = giveUp
	}
	closed := w.closed
	w.mu.Unlock()
	if waits && closed {
		giveUp()
	}
}

// Close ends every wait, in order of arrival. Later requests do not wait.
func (w *Waits) Close() {
	w.mu.Lock()
	w.closed = true
	waiting := maps.Clone(w.giveUp)
	w.mu.Unlock()
	for _, number := range slices.Sorted(maps.Keys(waiting)) {
		if giveUp := waiting[number]; giveUp != nil {
			giveUp()
		}
	}
}
