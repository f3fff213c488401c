package gateway

import "sync"

// replySenders sends the brief replies of all connections. One fsync completes the requests of many
// clients at once, and one goroutine that writes to their sockets in turn needs less CPU than a
// wake-up per client. Senders never wait for a client.
//
// Senders start when there are replies and end when there are none. While the server has
// connections, one parks instead, because a new goroutine would have to grow its stack again for
// every reply. The zero value is ready to use.
type replySenders struct {
	limit int

	mu      sync.Mutex
	waiting []*connection // with replies to send, in turn; each is in here at most once
	working int           // running senders, at most max(limit, 1)
	parks   bool          // a sender may park
	parked  chan struct{} // wakes the parked sender, which does not count as working; nil if there is none
}

// senderShare is how many connections a sender takes at a time. If more wait for each sender, another one starts.
const senderShare = 32

// add queues a connection that has replies to send.
func (s *replySenders) add(c *connection) {
	s.mu.Lock()
	s.waiting = append(s.waiting, c)
	startSender := s.working == 0 || len(s.waiting) > s.working*senderShare && s.working < s.limit
	var wake chan struct{}
	if startSender {
		s.working++
		wake, s.parked = s.parked, nil
	}
	s.mu.Unlock()
	if wake != nil {
		wake <- struct{}{}
	} else if startSender {
		go s.work()
	}
}

// setParking sets whether a sender may park. If not, the parked one ends.
func (s *replySenders) setParking(parks bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.parks = parks
	if !parks && s.parked != nil {
		close(s.parked)
		s.parked = nil
	}
}

// work sends replies until no connection waits.
func (s *replySenders) work() {
	var turn [senderShare]*connection
	wake := make(chan struct{}, 1)
	for {
		n, parks := s.next(turn[:], wake)
		if parks {
			if _, woken := <-wake; woken {
				continue
			}
		}
		if n == 0 {
			return
		}
		for _, c := range turn[:n] {
			if c.sendBrief() {
				s.add(c) // behind the others, which have waited longer
			}
		}
		clear(turn[:n]) // a parked sender must not keep closed connections alive
	}
}

// next moves the first connections from the queue to turn. If there are none, the sender parks on wake
// or ends.
func (s *replySenders) next(turn []*connection, wake chan struct{}) (n int, parks bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n = copy(turn, s.waiting)
	rest := copy(s.waiting, s.waiting[n:])
	clear(s.waiting[rest:])
	s.waiting = s.waiting[:rest]
	if n == 0 {
		s.working--
		parks = s.parks && s.parked == nil
		if parks {
			s.parked = wake
		}
	}
	return n, parks
}
