package exchange

import (
	"errors"
	"slices"
	"sync"
)

// LimitError reports that a request has hit a limit on what clients hold or wait for. The request
// had no effect, and may be retried soon.
type LimitError struct {
	Limit    string // its name in the gateway's settings and in Hello
	Sentence string
}

// Error returns the message and the limit's name.
func (e *LimitError) Error() string { return e.Sentence + " (" + e.Limit + ")" }

// Errors for the limits that requests can hit.
var (
	ErrBytesInAll = &LimitError{"inflight_bytes_in_all",
		"the broker has reached its memory limit for in-flight requests"}
	errParked            = &LimitError{"parked_fetches", "too many fetches are waiting for records on this connection"}
	errParkedInAll       = &LimitError{"parked_fetches_in_all", "too many fetches are waiting for records on this broker"}
	errConnectionClosing = errors.New("gateway: connection is closing")
)

// Parking tracks the fetches of one connection that wait for records.
type Parking struct {
	shared *Shared
	limits [2]int // on parked requests: of this connection, and of all

	mu     sync.Mutex
	closed bool                // no request may wait any more
	parked map[*Fetch]struct{} // empty once closed
	// acquisitions wait for records of queues, and count as fetches. They are in order of arrival.
	acquisitions []*Acquisition
	large        largeBatches
	sets         []*FetchSet // idle, the least recently used first; empty once closed
}

// NewParking returns the Parking of one connection.
func NewParking(shared *Shared, limits Limits) *Parking {
	return &Parking{shared: shared, limits: [2]int{limits.ParkedFetches, limits.ParkedFetchesInAll}, parked: map[*Fetch]struct{}{}}
}

// park records that f waits. It fails if a limit is reached or the connection is closing.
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

// unparkAcquisition removes a request, if it is parked. It reports whether the Parking is closed.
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
		return errConnectionClosing
	case len(p.parked)+len(p.acquisitions) >= p.limits[0]:
		return errParked
	case !p.shared.park(p.limits[1]):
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

// Close ends every wait: parked requests complete with what is available. Later fetches do not
// wait. It may be called repeatedly.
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
	// Sort by arrival, so that the result does not depend on map order.
	slices.SortFunc(parked, func(a, b *Fetch) int { return a.First - b.First })
	for _, f := range parked {
		f.giveUp()
	}
	for _, a := range acquisitions {
		a.GiveUp()
	}
}
