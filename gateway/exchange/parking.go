package exchange

import (
	"errors"
	"slices"
	"sync"
)

// LimitError tells that a limit on what clients hold or wait for left no room. Nothing was done, and it may be tried again soon.
type LimitError struct {
	Limit    string // its name among the settings of the gateway, and in Hello
	Sentence string
}

// Error says which limit it was.
func (e *LimitError) Error() string { return e.Sentence + " (" + e.Limit + ")" }

// The limits that requests meet.
var (
	ErrBytesInAll = &LimitError{"inflight_bytes_in_all",
		"the broker has reached its memory limit for in-flight requests"}
	errParked        = &LimitError{"parked_fetches", "too many fetches are waiting for records on this connection"}
	errParkedInAll   = &LimitError{"parked_fetches_in_all", "too many fetches are waiting for records on this broker"}
	errNobodyToServe = errors.New("gateway: connection is closing")
)

// Parking is where the fetches of one conversation wait for records.
type Parking struct {
	shared *Shared
	most   [2]int // of this conversation, and of all

	mu     sync.Mutex
	closed bool                // nobody waits any more
	parked map[*Fetch]struct{} // empty once closed
	// acquisitions wait for records of queues, and count as fetches. They are in order of arrival.
	acquisitions []*Acquisition
	large        largeBatches
	sets         []*FetchSet // idle, the least recently used first; empty once closed
}

// NewParking returns a parking for a conversation that draws on what all share.
func NewParking(shared *Shared, limits Limits) *Parking {
	return &Parking{shared: shared, most: [2]int{limits.ParkedFetches, limits.ParkedFetchesInAll}, parked: map[*Fetch]struct{}{}}
}

// park notes that f waits, and returns nothing; or which limit is against it, or that the conversation ends.
func (p *Parking) park(f *Fetch) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	err := p.admit()
	if err == nil {
		p.parked[f] = struct{}{}
	}
	return err
}

// parkAcquisition is park for a request to a queue.
func (p *Parking) parkAcquisition(a *Acquisition) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	err := p.admit()
	if err == nil {
		p.acquisitions = append(p.acquisitions, a)
	}
	return err
}

// unparkAcquisition forgets a request, if it is parked. It reports whether the conversation has ended.
func (p *Parking) unparkAcquisition(a *Acquisition) (closed bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.Index(p.acquisitions, a); i >= 0 {
		p.acquisitions = slices.Delete(p.acquisitions, i, i+1)
		p.shared.parked.Add(-1)
	}
	return p.closed
}

// admit counts one more waiting request, unless a limit prevents it. The caller holds mu.
func (p *Parking) admit() error {
	switch {
	case p.closed:
		return errNobodyToServe
	case len(p.parked)+len(p.acquisitions) >= p.most[0]:
		return errParked
	case !p.shared.park(p.most[1]):
		return errParkedInAll
	}
	return nil
}

func (p *Parking) unpark(f *Fetch) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, parked := p.parked[f]; parked {
		delete(p.parked, f)
		p.shared.parked.Add(-1)
	}
}

// Close gives up every wait: what is parked ends with what there is. Later fetches do not wait. It may be called repeatedly.
func (p *Parking) Close() {
	p.mu.Lock()
	p.closed = true
	parked := make([]*Fetch, 0, len(p.parked))
	for f := range p.parked {
		parked = append(parked, f)
	}
	sets, acquisitions := p.sets, slices.Clone(p.acquisitions)
	p.sets = nil
	p.mu.Unlock()
	p.closeSets(sets)
	// In the order they came: what happens must not depend on the order of a map.
	slices.SortFunc(parked, func(a, b *Fetch) int { return a.First - b.First })
	for _, f := range parked {
		f.giveUp()
	}
	for _, a := range acquisitions {
		a.GiveUp()
	}
}
