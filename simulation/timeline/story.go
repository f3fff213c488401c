package timeline

import (
	"regexp"
	"slices"
	"strconv"
)

// The limits of a story.
const (
	maxStoryEvents = 12
	maxStoryReads  = 3 // fetches of the record, and times that it was acknowledged or processed
	maxStoryFaults = 6
)

// story holds what happened to the record that the first violation names, or else the faults that
// preceded it. All its numbers are indexes of events.
type story struct {
	Violation int    `json:"violation"` // -1 if there is none
	Partition string `json:"partition"` // empty if the violation names none
	Offset    int64  `json:"offset"`    // -1 if the violation names no record
	Group     string `json:"group"`
	Events    []int  `json:"events"` // in time order
}

// The ways in which a message can name a record.
var (
	partitionFirst = regexp.MustCompile(`([\w.-]+/\d+)(?:@|,? (?:at )?offset )(\d+)`)
	offsetFirst    = regexp.MustCompile(`offsets? (\d+)(?: and \d+)? (?:of|in) (?:partition )?([\w.-]+/\d+)`)
)

// newStory finds the first violation and the events that concern its record.
func newStory(events []Event) story {
	s := story{Violation: slices.IndexFunc(events, func(e Event) bool { return e.Kind == KindViolation }), Offset: -1}
	s.Events = []int{}
	if s.Violation < 0 {
		return s
	}
	v := &events[s.Violation]
	s.Partition, s.Group = v.Partition, v.Group
	if v.Partition != "" && v.Count > 0 {
		s.Offset = v.Offset
	} else if partition, offset, ok := namedRecord(v.Detail); ok {
		s.Partition, s.Offset = partition, offset
	}
	if s.Offset >= 0 {
		s.collect(events)
	}
	if len(s.Events) == 0 {
		s.Offset = -1
		s.collectFaults(events)
	}
	return s
}

// collectFaults adds the last faults before the violation, each with the first error that followed it.
func (s *story) collectFaults(events []Event) {
	firstError := -1
	for i, faults := s.Violation-1, 0; i >= 0 && faults < maxStoryFaults; i-- {
		switch e := &events[i]; {
		case e.Kind == KindError:
			firstError = i
		case e.isFault():
			if firstError >= 0 {
				s.Events = append(s.Events, firstError)
			}
			s.Events, faults, firstError = append(s.Events, i), faults+1, -1
		}
	}
	if len(s.Events) == 0 && firstError >= 0 {
		s.Events = append(s.Events, firstError)
	}
	slices.Reverse(s.Events)
}

// namedRecord returns the record that a message names.
func namedRecord(message string) (partition string, offset int64, ok bool) {
	var digits string
	if m := partitionFirst.FindStringSubmatch(message); m != nil {
		partition, digits = m[1], m[2]
	} else if m := offsetFirst.FindStringSubmatch(message); m != nil {
		partition, digits = m[2], m[1]
	}
	offset, err := strconv.ParseInt(digits, 10, 64)
	return partition, offset, err == nil
}

// concerns reports whether an event is about the story's partition, and not about another group.
func (s *story) concerns(e *Event) bool {
	return e.Partition == s.Partition && (e.Group == "" || s.Group == "" || e.Group == s.Group)
}

// find returns the first events of a kind that include the record, or commit an offset beyond it.
func (s *story) find(events []Event, kind Kind, limit int) (found []int) {
	for i := 0; i < len(events) && len(found) < limit; i++ {
		e := &events[i]
		includes := e.Offset <= s.Offset && s.Offset < e.Offset+e.Count
		if kind == KindCommit {
			includes = e.Offset > s.Offset
		}
		if e.Kind == kind && s.concerns(e) && includes {
			found = append(found, i)
		}
	}
	return found
}

func (s *story) collect(events []Event) {
	produced := s.find(events, KindProduce, maxStoryReads)
	if produced == nil {
		produced = s.find(events, KindAppend, 1)
	}
	fetched, processed := s.find(events, KindFetch, maxStoryReads), s.find(events, KindProcess, maxStoryReads)
	committed := s.find(events, KindCommit, 1)
	all := slices.Concat(produced, fetched, processed, committed)
	for _, produce := range produced {
		if i := s.producerFault(events, produce); i >= 0 && events[produce].Kind == KindProduce {
			all = append(all, i)
		}
	}
	for _, fetch := range fetched {
		// The consumer is done with the record once it is both processed and committed.
		done := max(firstAfter(processed, fetch, len(events)), firstAfter(committed, fetch, len(events)))
		if i := s.interruption(events[:done], fetch); i >= 0 {
			all = append(all, i)
		}
	}
	slices.Sort(all)
	all = slices.Compact(all)
	s.Events = append(s.Events, all[:min(len(all), maxStoryEvents)]...)
}

// producerFault returns the event that isolated a record's producer, if the record was produced
// during that fault or first after it. Such a fault makes a producer retry. Otherwise it returns -1.
func (s *story) producerFault(events []Event, produce int) int {
	first := true
	for i := produce - 1; i >= 0; i-- {
		switch e := &events[i]; {
		case e.Source != events[produce].Source:
		case e.Kind == KindIsolate:
			return i
		case e.Kind == KindProduce && s.concerns(e):
			first = false
		case e.Kind == KindRejoin && !first:
			return -1
		}
	}
	return -1
}

// firstAfter returns the first of the sorted indexes that is above i, or otherwise.
func firstAfter(indexes []int, i, otherwise int) int {
	if at, _ := slices.BinarySearch(indexes, i+1); at < len(indexes) {
		return indexes[at]
	}
	return otherwise
}

// interruption returns the first event after a fetch at which its consumer crashes, is stopped, paused
// or isolated, or loses the partition. It returns -1 if there is none.
func (s *story) interruption(events []Event, fetch int) int {
	for i := fetch + 1; i < len(events); i++ {
		e := &events[i]
		if e.Source != events[fetch].Source {
			continue
		}
		if e.isFault() || e.Kind == KindRevoke && s.concerns(e) {
			return i
		}
	}
	return -1
}
