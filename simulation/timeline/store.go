package timeline

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// DefaultMaxEvents is the default of Options.MaxEvents.
const DefaultMaxEvents = 200_000

const (
	// maxTextBytes limits the text of all events kept. It has the same effect as MaxEvents.
	maxTextBytes = 32 << 20
	// maxDetailBytes limits the Detail of an event that is kept. The rest is cut off.
	maxDetailBytes = 32 << 10
)

// store keeps the events of a run in bounded memory.
type store struct {
	events    []Event
	bytes     int // the sum of the events' sizes
	maxEvents int
	dropped   int
	droppedTo time.Duration // the time of the newest dropped event
	// droppedStates is set once dropping the frequent events was not enough.
	droppedStates bool
}

func newStore(maxEvents int) *store {
	if maxEvents <= 0 {
		maxEvents = DefaultMaxEvents
	}
	return &store{maxEvents: maxEvents}
}

func (e *Event) size() int {
	return len(e.Source) + len(e.What) + len(e.Partition) + len(e.Group) + len(e.Detail)
}

// frequent reports whether the number of such events grows with the load. The others determine the
// states that lanes show, so they are kept longer.
func (e *Event) frequent() bool {
	switch e.Kind {
	case KindAppend, KindProduce, KindFetch, KindProcess, KindCommit, KindTransaction, KindLog, KindInfo, KindError:
		return true
	}
	return false
}

func (s *store) add(e Event) {
	if len(e.Detail) > maxDetailBytes {
		e.Detail = strings.ToValidUTF8(e.Detail[:maxDetailBytes], "") + fmt.Sprintf("… (cut at %d bytes)", maxDetailBytes)
	}
	if len(s.events) >= s.maxEvents || s.bytes+e.size() > maxTextBytes {
		s.makeRoom()
	}
	s.events = append(s.events, e)
	s.bytes += e.size()
}

// makeRoom frees a quarter of each limit, so that its cost is constant for each event added.
func (s *store) makeRoom() {
	if s.dropOldest((*Event).frequent) {
		return
	}
	s.droppedStates = true
	if !s.dropOldest(func(e *Event) bool { return e.Kind != KindViolation }) {
		s.dropOldest(func(*Event) bool { return true })
	}
}

// dropOldest drops matching events until there is room, and reports whether there is.
func (s *store) dropOldest(matches func(*Event) bool) bool {
	left := len(s.events)
	hasRoom := func() bool { return left <= s.maxEvents*3/4 && s.bytes <= maxTextBytes*3/4 }
	s.events = slices.DeleteFunc(s.events, func(e Event) bool {
		if hasRoom() || !matches(&e) {
			return false
		}
		left--
		s.bytes -= e.size()
		s.dropped++
		s.droppedTo = max(s.droppedTo, e.At)
		return true
	})
	return hasRoom()
}

// notice says what was dropped, or is empty.
func (s *store) notice(origin time.Duration) string {
	if s.dropped == 0 {
		return ""
	}
	kept := "All faults, elections and assignments are shown."
	if s.droppedStates {
		kept = "They include faults, elections or assignments."
	}
	return fmt.Sprintf("The run exceeded the timeline's limit of %d events or %d MiB of text, so %d events up to %.3f s "+
		"are missing. %s The text trace has no limit.",
		s.maxEvents, maxTextBytes>>20, s.dropped, (s.droppedTo - origin).Seconds(), kept)
}
