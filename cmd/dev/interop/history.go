package main

import (
	"errors"
	"fmt"
	"strings"
)

// sendState is what the library has reported about a send.
type sendState int

const (
	pending sendState = iota
	acked
	failed
)

// send is one record given to a producer.
type send struct {
	producer int
	state    sendState
	err      string // This is the library's error if state is failed.
}

// delivery is one record received by a group member.
type delivery struct {
	member, partition int
	offset            int64
	key               int
}

// mark is a point in a history: the numbers of sends and deliveries before it.
type mark struct{ key, delivery int }

// history is everything that one client did in one scenario.
type history struct {
	sends      []send // The index is the key.
	deliveries []delivery
	left       bool

	// Records with lower keys are exempt from the check that the field names, because the scenario
	// deleted them or the client's defaults give them up.
	storedFrom    int         // Acknowledged records are in the log, once and in order.
	succeedFrom   int         // No send fails.
	deliveredFrom map[int]int // By partition: the group receives every record in the log.

	// committed holds the group's offsets by partition as of committedAt. No later delivery may be
	// below them.
	committed   map[int]int64
	committedAt mark
	// startsOver is set if consumers may have kept their positions in a new topic of the same name, until the broker made
	// the group start at its first records. Order counts from then on.
	startsOver bool
}

func (h *history) mark() mark { return mark{len(h.sends), len(h.deliveries)} }

// apply adds one line of a client's output.
func (h *history) apply(line string) error {
	switch event, rest, _ := strings.Cut(line, " "); event {
	case "ack", "fail":
		var key int
		if _, err := fmt.Sscan(rest, &key); err != nil || key < 0 || key >= len(h.sends) {
			return fmt.Errorf("event %q does not name a record that was sent", line)
		}
		if s := &h.sends[key]; event == "ack" {
			s.state = acked
		} else {
			s.state = failed
			_, s.err, _ = strings.Cut(rest, " ")
		}
	case "record":
		var d delivery
		if _, err := fmt.Sscan(rest, &d.member, &d.partition, &d.offset, &d.key); err != nil {
			return fmt.Errorf("invalid event %q: %w", line, err)
		}
		h.deliveries = append(h.deliveries, d)
	case "left":
		h.left = true
	default:
		return fmt.Errorf("unknown event %q", line)
	}
	return nil
}

// offsetRange is the first and the last offset that a partition delivered.
type offsetRange struct{ first, last int64 }

// progress summarizes the deliveries of records that were sent after a mark.
type progress struct {
	partitions map[int]offsetRange
	members    map[int]bool
}

func (h *history) progressSince(m mark) progress {
	p := progress{partitions: map[int]offsetRange{}, members: map[int]bool{}}
	for _, d := range h.deliveries[m.delivery:] {
		if d.key < m.key {
			continue
		}
		r, ok := p.partitions[d.partition]
		if !ok {
			r.first = d.offset
		}
		r.last = max(r.last, d.offset)
		p.partitions[d.partition], p.members[d.member] = r, true
	}
	return p
}

// checkPartitions returns an error unless each of n partitions has delivered a record.
func (p progress) checkPartitions(n int) error {
	for partition := range n {
		if _, ok := p.partitions[partition]; !ok {
			return fmt.Errorf("no new record was received from partition %d", partition)
		}
	}
	return nil
}

// checkCommitted returns an error unless the committed offsets cover new records on every partition.
// The upper bound rejects offsets that were committed for an earlier topic of the same name.
func (p progress) checkCommitted(committed map[int]int64) error {
	for partition, r := range p.partitions {
		if offset := committed[partition]; offset <= r.first || offset > r.last+1 {
			return fmt.Errorf("partition %d: committed offset is %d after offsets %d to %d were received",
				partition, offset, r.first, r.last)
		}
	}
	return nil
}

// checkResolved returns an error if a send that should succeed is neither acknowledged nor failed.
func (h *history) checkResolved() error {
	for key := h.succeedFrom; key < len(h.sends); key++ {
		if h.sends[key].state == pending {
			return fmt.Errorf("record %d was neither acknowledged nor failed", key)
		}
	}
	return nil
}

// checkLeft returns an error unless the consumers are closed.
func (h *history) checkLeft() error {
	if !h.left {
		return errors.New("the consumers are still open")
	}
	return nil
}

// pendingSends returns the number of sends that are neither acknowledged nor failed.
func (h *history) pendingSends() (n int) {
	for _, s := range h.sends {
		if s.state == pending {
			n++
		}
	}
	return n
}

// checkDrained returns an error unless the group has received the end marker of all n partitions.
func (h *history) checkDrained(n int) error {
	ended := map[int]bool{}
	for _, d := range h.deliveries {
		if d.key == endKey {
			ended[d.partition] = true
		}
	}
	if len(ended) < n {
		return fmt.Errorf("the group reached the end of only %d of %d partitions", len(ended), n)
	}
	return nil
}
