package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// workHistory is what the workers of a queue have reported. A time is a line number in the event file,
// and 0 means never.
type workHistory struct {
	lines      []lineHistory  // by offset
	deliveries map[string]int // by kind of worker
	highest    int            // offset that was delivered, or -1
}

type lineHistory struct {
	logLine
	deliveries []receipt
	// These are the first times at which a worker succeeded, and at which a broker confirmed an accept.
	processedAt, confirmedAt int
}

type receipt struct {
	at, count int
	// stale is set if a later delivery was reported first. A client may hand out a record whose lock it
	// has lost.
	stale bool
}

// parseWork parses the events that doc.go describes. It ignores an incomplete last line.
func parseWork(events string, lines []logLine) (*workHistory, error) {
	h := &workHistory{lines: make([]lineHistory, len(lines)), deliveries: map[string]int{}, highest: -1}
	for i, line := range lines {
		h.lines[i].logLine = line
	}
	at := 0
	for event := range strings.Lines(events[:strings.LastIndexByte(events, '\n')+1]) {
		at++
		if err := h.apply(at, strings.TrimSuffix(event, "\n")); err != nil {
			return nil, fmt.Errorf("event %d, %q: %w", at, event, err)
		}
	}
	return h, nil
}

func (h *workHistory) apply(at int, event string) error {
	if strings.HasPrefix(event, "{") {
		var ack struct {
			Offset    int
			Outcome   string
			Confirmed bool
			Count     int `json:"delivery_count"`
		}
		if err := json.Unmarshal([]byte(event), &ack); err != nil || ack.Outcome != "accepted" || !ack.Confirmed {
			return err
		}
		event = fmt.Sprint("confirmed ", ack.Offset, ack.Count)
	}
	f := append(strings.SplitN(event, " ", 5), "", "", "", "")
	offset, offsetErr := strconv.Atoi(f[1])
	count, countErr := strconv.Atoi(f[2])
	if offsetErr != nil || countErr != nil || offset < 0 || offset >= len(h.lines) {
		return errors.New("invalid offset or delivery count")
	}
	switch line := &h.lines[offset]; f[0] {
	case "received":
		if f[4] != line.text {
			return errors.New("the delivered line differs from the line written at this offset")
		}
		stale := slices.ContainsFunc(line.deliveries, func(d receipt) bool { return d.count > count }) &&
			!slices.ContainsFunc(line.deliveries, func(d receipt) bool { return d.count == count })
		line.deliveries = append(line.deliveries, receipt{at, count, stale})
		h.deliveries[f[3]]++
		h.highest = max(h.highest, offset)
	case "processed":
		if line.processedAt == 0 {
			line.processedAt = at
		}
	case "confirmed":
		if line.confirmedAt == 0 {
			line.confirmedAt = at
		}
	default:
		return errors.New("unknown event")
	}
	return nil
}

// workRules is what a scenario's history must satisfy.
type workRules struct {
	deliveryLimit int
	keyOrder      bool
	// undisturbed is set if no process was killed. Then every delivery must reach a worker, and none
	// may be repeated without a failure.
	undisturbed bool
	// exactCounts is set if delivery counts survive a change of leader. On Kafka they do not.
	exactCounts bool
}

// check judges the history of a queue that has no lag.
func (h *workHistory) check(rules workRules) error {
	previous := map[string]int{} // offsets by address
	for offset, line := range h.lines {
		if err := line.check(rules); err != nil {
			return fmt.Errorf("offset %d %w", offset, err)
		}
		if p, ok := previous[line.address]; ok && rules.keyOrder && line.deliveries[0].at < h.lines[p].busyUntil() {
			return fmt.Errorf("offset %d was delivered in event %d, but offset %d with the same key was unfinished until event %d",
				offset, line.deliveries[0].at, p, h.lines[p].busyUntil())
		}
		previous[line.address] = offset
	}
	return nil
}

func (l *lineHistory) check(rules workRules) error {
	want := 1
	if l.notFound() {
		want = rules.deliveryLimit
	}
	switch {
	case len(l.deliveries) == 0:
		return errors.New("was never delivered")
	case !l.notFound() && l.processedAt == 0:
		return errors.New("was never processed")
	case rules.undisturbed && !l.notFound() && l.confirmedAt == 0:
		return errors.New("has no confirmed acknowledgement")
	case rules.undisturbed && len(l.deliveries) != want:
		return fmt.Errorf("was delivered %d times, want %d", len(l.deliveries), want)
	}
	for i, d := range l.deliveries {
		switch {
		case l.confirmedAt > 0 && d.at > l.confirmedAt && !d.stale:
			return fmt.Errorf("was redelivered in event %d, after its acknowledgement was confirmed in event %d",
				d.at, l.confirmedAt)
		case d.count < 1 || d.count > rules.deliveryLimit:
			return fmt.Errorf("has the out-of-range delivery count %d in event %d", d.count, d.at)
		case rules.exactCounts && slices.ContainsFunc(l.deliveries[:i], func(e receipt) bool { return e.count == d.count }):
			return fmt.Errorf("was delivered twice with delivery count %d, the second time in event %d", d.count, d.at)
		}
	}
	return nil
}

// busyUntil returns the last time at which the line was certainly unfinished.
func (l *lineHistory) busyUntil() int {
	until := l.processedAt
	for _, d := range l.deliveries {
		if !d.stale {
			until = max(until, d.at)
		}
	}
	return until
}

func (h *workHistory) summary() string {
	var processed, confirmed, repeated int
	for _, line := range h.lines {
		if line.processedAt > 0 {
			processed++
			confirmed += min(line.confirmedAt, 1)
			repeated += min(len(line.deliveries)-1, 1)
		}
	}
	var kinds []string
	for _, kind := range slices.Sorted(maps.Keys(h.deliveries)) {
		kinds = append(kinds, fmt.Sprint(h.deliveries[kind], " to ", kind))
	}
	return fmt.Sprintf("%d lines accepted (%d with a confirmation, %d delivered more than once); deliveries: %s",
		processed, confirmed, repeated, strings.Join(kinds, ", "))
}

// checkDeadLetters checks that exactly the lines with status 404 have dead letters, which are copies. A
// line may have several, because a broker may be killed after it has written one.
func checkDeadLetters(letters []*kgo.Record, lines []logLine, deliveryLimit int) error {
	dead := map[int]bool{}
	for _, letter := range letters {
		headers := map[string]string{}
		for _, h := range letter.Headers {
			headers[strings.TrimPrefix(h.Key, "__dlq.errors.")] = string(h.Value)
		}
		offset, err := strconv.Atoi(headers["offset"])
		switch {
		case err != nil || offset < 0 || offset >= len(lines) || headers["topic"] != sourceTopic || headers["group"] != queueName ||
			headers["delivery.count"] != strconv.Itoa(deliveryLimit):
			return fmt.Errorf("the dead letter at offset %d has wrong headers: %v", letter.Offset, headers)
		case !lines[offset].notFound():
			return fmt.Errorf("the line at offset %d has a dead letter, but its HTTP status is not 404", offset)
		case string(letter.Key) != lines[offset].address || string(letter.Value) != lines[offset].text:
			return fmt.Errorf("the dead letter for offset %d differs from the original record", offset)
		}
		dead[offset] = true
	}
	for offset, line := range lines {
		if line.notFound() && !dead[offset] {
			return fmt.Errorf("the line at offset %d has HTTP status 404, but no dead letter", offset)
		}
	}
	return nil
}
