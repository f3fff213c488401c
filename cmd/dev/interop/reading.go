package main

import (
	"fmt"
	"slices"
	"strings"
	"sync"
)

// reading is what one client did with a compacted topic. It takes the place of a session's history.
type reading struct {
	mu       sync.Mutex
	received map[stream][]entry
	sends    map[string]send // by key
}

// stream is the records that one consumer receives from one partition.
type stream struct {
	member    string
	partition int
}

func newReading() *reading {
	return &reading{received: map[stream][]entry{}, sends: map[string]send{}}
}

// apply adds one line of a client's output.
func (r *reading) apply(line string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch event, rest, _ := strings.Cut(line, " "); event {
	case "ack":
		r.sends[rest] = send{state: acked}
	case "fail":
		key, err, _ := strings.Cut(rest, " ")
		r.sends[key] = send{state: failed, err: err}
	case "record":
		var s stream
		var e entry
		if _, err := fmt.Sscan(rest, &s.member, &s.partition, &e.offset, &e.key, &e.digest); err != nil {
			return fmt.Errorf("invalid event %q: %w", line, err)
		}
		r.received[s] = append(r.received[s], e)
	default:
		return fmt.Errorf("unknown event %q", line)
	}
	return nil
}

// result returns what the client has reported about the send with a key.
func (r *reading) result(key string) send {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.sends[key]
}

// entries returns a copy of what a stream has received.
func (r *reading) entries(s stream) []entry {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.received[s])
}

// checkReached returns an error unless a member has read each partition up to the given offset.
func (r *reading) checkReached(member string, ends []int64) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for p, end := range ends {
		next := int64(0)
		if got := r.received[stream{member, p}]; len(got) > 0 {
			next = got[len(got)-1].offset + 1
		}
		if next < end {
			return fmt.Errorf("consumer %s is at offset %d of partition %d, not at %d", member, next, p, end)
		}
	}
	return nil
}

// compare returns nil if a member received exactly the log's entries from the given offsets on.
func (r *reading) compare(member string, log keyedLog, from []int64) *outcome {
	r.mu.Lock()
	defer r.mu.Unlock()
	for p, entries := range log {
		want := slices.DeleteFunc(slices.Clone(entries), func(e entry) bool { return e.offset < from[p] })
		got := slices.DeleteFunc(slices.Clone(r.received[stream{member, p}]), func(e entry) bool { return e.key == rollKey })
		failure := func(v verdict, e entry) *outcome {
			return &outcome{v, fmt.Sprintf("consumer %s, started at offset %d of partition %d: %+v", member, from[p], p, e)}
		}
		for i, e := range got {
			switch {
			case e.offset < from[p] || i > 0 && e.offset <= got[i-1].offset:
				return failure(rewound, e)
			case i < len(want) && e.offset > want[i].offset:
				return failure(skipped, want[i])
			case i >= len(want) || e != want[i]:
				return failure(misread, e)
			}
		}
		if len(got) < len(want) {
			return failure(skipped, want[len(got)])
		}
	}
	return nil
}
