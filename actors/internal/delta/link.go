package delta

import "sync"

// Sender remembers the list that another broker was last sent. It is safe for concurrent use, and
// the zero value starts with the whole list.
type Sender[T comparable] struct {
	mu        sync.Mutex
	sent      List[T]
	requested bool
}

// Send returns the changes that give the receiver a list, and assumes that they arrive.
func (s *Sender[T]) Send(f Format[T], list List[T]) Changes[T] {
	s.mu.Lock()
	sent := s.sent
	s.sent, s.requested = list, false
	s.mu.Unlock()
	return f.diff(sent, list)
}

// SendSince is Send for a receiver that has told the digest of its list.
func (s *Sender[T]) SendSince(f Format[T], digest uint64, list List[T]) Changes[T] {
	if c := s.Send(f, list); c.From == digest {
		return c
	}
	return f.diff(List[T]{}, list)
}

// Reset makes the next Send return the whole list.
func (s *Sender[T]) Reset() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sent, s.requested = List[T]{}, false
}

// Request is Reset for a receiver that waits for the whole list.
func (s *Sender[T]) Request() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sent, s.requested = List[T]{}, true
}

// Requested reports whether Request was called since the last Send or Reset.
func (s *Sender[T]) Requested() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.requested
}

// Receiver has the copy of another broker's list. It is safe for concurrent use.
type Receiver[T comparable] struct {
	mu   sync.Mutex
	list List[T]
}

// Receive applies changes, and returns the resulting list. If they do not fit the copy, it keeps
// that and returns false.
func (r *Receiver[T]) Receive(f Format[T], c Changes[T]) (List[T], bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	list, ok := f.apply(r.list, c)
	if !ok {
		return List[T]{}, false
	}
	r.list = list
	return list, true
}

// Digest returns the digest of the copy.
func (r *Receiver[T]) Digest() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.list.Digest
}
