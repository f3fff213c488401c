package timeline

import (
	"io"
	"slices"
	"sync"
	"time"
)

// Options configure a Recorder.
type Options struct {
	// Text, if set, receives a legend and then a line for each event that matches Filter.
	Text io.Writer
	// JSON, if set, receives a JSON object on one line for each event that matches Filter.
	JSON io.Writer
	// Filter selects the events for Text and JSON. It does not affect the page.
	Filter Filter
	// Keep makes the recorder keep events in memory, for Events and WriteHTML.
	Keep bool
	// MaxEvents limits the events kept. 0 means DefaultMaxEvents. At the limit the oldest events
	// about records are dropped first, and the page says so.
	MaxEvents int
}

// maxDelayedEvents limits the events whose output waits for the origin. At the limit they are
// printed with the times that they have.
const maxDelayedEvents = 10_000

// Recorder receives the events of one run. It is safe for concurrent use. A nil *Recorder discards
// all events.
type Recorder struct {
	mu       sync.Mutex
	printer  printer
	store    *store // nil unless events are kept
	origin   time.Duration
	awaiting bool    // the origin is not known yet
	delayed  []Event // not printed yet; empty unless awaiting is set
}

// NewRecorder returns a recorder for one run.
func NewRecorder(o Options) *Recorder {
	r := &Recorder{printer: printer{text: o.Text, json: o.JSON, filter: o.Filter}}
	if o.Keep {
		r.store = newStore(o.MaxEvents)
	}
	return r
}

// Add records an event. Events should be added in time order.
func (r *Recorder) Add(e Event) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.store != nil {
		r.store.add(e)
	}
	if !r.awaiting {
		r.print(e)
		return
	}
	if r.delayed = append(r.delayed, e); len(r.delayed) >= maxDelayedEvents {
		r.printDelayed()
	}
}

func (r *Recorder) print(e Event) {
	e.At -= r.origin
	r.printer.print(&e)
}

func (r *Recorder) printDelayed() {
	for _, e := range r.delayed {
		r.print(e)
	}
	r.awaiting, r.delayed = false, nil
}

// AwaitOrigin delays output until SetOrigin or Flush.
func (r *Recorder) AwaitOrigin() {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.awaiting = true
}

// SetOrigin makes at the time 0 of all output. Earlier events get negative times.
func (r *Recorder) SetOrigin(at time.Duration) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.origin = at
	r.printDelayed()
}

// Flush prints delayed events, and returns the first error of writing to Text or JSON.
func (r *Recorder) Flush() error {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.printDelayed()
	return r.printer.err
}

// Events returns the events kept, in the order in which they were added, with times relative to the
// origin.
func (r *Recorder) Events() []Event {
	events, _ := r.snapshot()
	return events
}

// Notice says which events were dropped at a limit, or is empty if none were. A page has its own
// recorder's notice. If events are copied to another recorder, pass it on as Page.Notice.
func (r *Recorder) Notice() string {
	if r == nil || r.store == nil {
		return ""
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.store.notice(r.origin)
}

// snapshot returns the events kept, and the notice about dropped ones if there are any.
func (r *Recorder) snapshot() (events []Event, notice string) {
	if r == nil || r.store == nil {
		return nil, ""
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	events = slices.Clone(r.store.events)
	for i := range events {
		events[i].At -= r.origin
	}
	return events, r.store.notice(r.origin)
}
