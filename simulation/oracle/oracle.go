package oracle

import (
	"fmt"
	"maps"
	"slices"
	"sort"
	"time"

	"troupe/partitions/id"
)

// Violation is a violated invariant with its evidence.
type Violation struct {
	Invariant string
	Evidence  string
}

// Error returns the invariant's name and the evidence.
func (v *Violation) Error() string { return v.Invariant + ": " + v.Evidence }

// NewViolation returns a violation whose evidence is formatted from format and arguments.
func NewViolation(invariant, format string, arguments ...any) *Violation {
	return &Violation{Invariant: invariant, Evidence: fmt.Sprintf(format, arguments...)}
}

// Moment formats a time of the run in seconds, as traces do.
func Moment(d time.Duration) string { return fmt.Sprintf("%12.6f", d.Seconds()) }

// Oracle checks a history. It looks for the classes of anomalies of Jepsen's Kafka workload
// (https://github.com/jepsen-io/kafka), and allows none of them.
type Oracle struct {
	// Harmed holds the damaged partitions. Judge allows what their Harm excuses.
	Harmed map[id.Partition]*Harm
	// Clocks describes the brokers' clocks. If it is nil, timestamps are not checked.
	Clocks *Clocks

	history *History
	// deleted partitions were removed during the run. Their records need not be there at the end.
	deleted map[id.Partition]bool
	values  map[Value]*Send
	// holds has the value at each place that was read or acknowledged, and places the places of each value.
	holds  map[place]Value
	places map[Value][]place
	// ends is how far each partition was read.
	ends map[id.Partition]id.Offset
}

// Never is later than any moment of a run.
const Never time.Duration = 1 << 62

type place struct {
	partition id.Partition
	offset    id.Offset
}

// New returns an oracle for a history.
func New(h *History, deleted map[id.Partition]bool) *Oracle {
	o := &Oracle{
		history: h, deleted: deleted,
		values: map[Value]*Send{}, holds: map[place]Value{}, places: map[Value][]place{}, ends: map[id.Partition]id.Offset{},
	}
	for _, s := range h.Sends {
		for _, v := range s.Values {
			o.values[v] = s
		}
	}
	return o
}

// Judge returns the first anomaly, or nil. complete means that every partition was read to its end
// after the last fault, so that an acknowledged record that was never read is lost.
func (o *Oracle) Judge(complete bool) *Violation {
	if v := o.Anomaly(complete); v != nil {
		return v
	}
	return o.linear()
}

// Anomaly is Judge without the linearizability check.
func (o *Oracle) Anomaly(complete bool) *Violation {
	checks := []func() *Violation{
		o.keyedLogs, o.reads, o.acknowledgements, o.repeats, o.order, o.bursts, o.losses, o.watermarks, o.starts, o.searches,
		o.trims, o.stamps, o.owners, o.committed, o.tables,
	}
	if complete {
		checks = append(checks, o.unseen)
	}
	for _, check := range checks {
		if v := check(); v != nil {
			return v
		}
	}
	return nil
}

// reads checks that polls are in order and skip only compacted records, and that all have the same
// value at the same place.
func (o *Oracle) reads() *Violation {
	for _, p := range o.history.Polls {
		next, log := p.Offset, o.history.Logs[p.Partition]
		for i, r := range p.Records {
			if r.Offset != next && !(i == 0 && r.Offset == p.LogStart && p.LogStart > p.Offset) &&
				!log.removed(next, r.Offset, p.Completed) {
				return NewViolation("poll-skip",
					"client %d fetched %v from offset %d at %s and received offset %d, expected %d",
					p.Client, p.Partition, p.Offset, Moment(p.Completed), r.Offset, next)
			}
			next = r.Offset + 1
			if r.Offset >= p.HighWatermark {
				return NewViolation("uncommitted-read",
					"client %d received offset %d of %v, at or above the high watermark %d of the same response",
					p.Client, r.Offset, p.Partition, p.HighWatermark)
			}
			if v := o.hold(place{p.Partition, r.Offset}, r.Value, "read", p.Completed); v != nil {
				return v
			}
		}
		if p.Next > next && !log.removed(next, p.Next, p.Completed) {
			return NewViolation("poll-skip", "client %d fetched %v at %s and the response wrongly skipped from "+
				"offset %d to %d",
				p.Client, p.Partition, Moment(p.Completed), next, p.Next)
		}
		o.ends[p.Partition] = max(o.ends[p.Partition], next)
	}
	return nil
}

func (o *Oracle) hold(at place, v Value, how string, when time.Duration) *Violation {
	send := o.values[v]
	switch {
	case send == nil:
		return NewViolation("invented", "offset %d of %v holds value %d, which was never sent",
			at.offset, at.partition, v)
	case send.Partition != at.partition:
		return NewViolation("misplaced", "offset %d of %v holds value %d, which was sent to %v", at.offset, at.partition, v, send.Partition)
	case send.Outcome == OutcomeFailed:
		return NewViolation("aborted-read", "offset %d of %v holds value %d, whose send definitely failed", at.offset, at.partition, v)
	}
	if o.Harmed[at.partition].loses(at.offset, when) {
		return nil
	}
	if before, ok := o.holds[at]; ok {
		if before != v {
			return NewViolation("inconsistent-offsets", "offset %d of %v holds value %d (%s), but held value %d earlier",
				at.offset, at.partition, v, how, before)
		}
		return nil
	}
	o.holds[at] = v
	o.places[v] = append(o.places[v], at)
	return nil
}

// acknowledgements checks that acknowledged values are at the offsets that the broker returned.
func (o *Oracle) acknowledgements() *Violation {
	for _, s := range o.history.Sends {
		if s.Outcome != OutcomeAcknowledged || s.Quiet || s.Base < 0 {
			continue
		}
		for i, v := range s.Values {
			if broken := o.hold(place{s.Partition, s.Base + id.Offset(i)}, v, "acknowledged", s.Completed); broken != nil {
				return broken
			}
		}
	}
	return nil
}

// repeats finds values that appear at two offsets.
func (o *Oracle) repeats() *Violation {
	for _, s := range o.history.Sends {
		for _, v := range s.Values {
			if at := o.places[v]; len(at) > 1 && !s.Repeats {
				return NewViolation("duplicate",
					"value %d (producer %d, sequence %d, %d attempts) is duplicated at offsets %d and %d of %v",
					v, s.Producer, s.Sequence, s.Tries, at[0].offset, at[1].offset, s.Partition)
			}
		}
	}
	return nil
}

// order checks that one producer's sends have offsets in the order of their sequences, and that all
// sends respect real-time order.
func (o *Oracle) order() *Violation {
	type stream struct {
		partition id.Partition
		producer  id.Producer
	}
	last := map[stream]*Send{}
	frontier := map[id.Partition][]*Send{}
	for _, s := range o.history.Sends {
		if s.Outcome != OutcomeAcknowledged || s.Quiet || s.Base < 0 || o.Harmed[s.Partition].loses(s.Base, s.Completed) {
			continue
		}
		if s.Producer != 0 {
			k := stream{s.Partition, s.Producer}
			if p := last[k]; p != nil && (s.Sequence > p.Sequence) != (s.Base > p.Base) {
				return NewViolation("nonmonotonic-send",
					"producer %d of %v: batches are out of order: sequence %d has offset %d, but sequence %d has "+
						"offset %d",
					s.Producer, s.Partition, p.Sequence, p.Base, s.Sequence, s.Base)
			}
			last[k] = s
		}
		frontier[s.Partition] = append(frontier[s.Partition], s)
	}
	for _, p := range slices.SortedFunc(maps.Keys(frontier), id.Partition.Compare) {
		if v := realTime(frontier[p]); v != nil {
			return v
		}
	}
	return nil
}

// realTime checks that a send has a higher offset than all that were acknowledged before it
// started. A retried send lasts from the start of its first attempt to its acknowledgement.
func realTime(sends []*Send) *Violation {
	byOffset := slices.Clone(sends)
	sort.Slice(byOffset, func(i, j int) bool { return byOffset[i].Base < byOffset[j].Base })
	// Going down from the highest offset, no send seen so far may have been acknowledged before a lower one began.
	earliest := struct {
		completed time.Duration
		send      *Send
	}{Never, nil}
	for i := len(byOffset) - 1; i >= 0; i-- {
		s := byOffset[i]
		if earliest.completed < s.Invoked {
			return NewViolation("order", "the batch at offset %d of %v was sent at %s, "+
				"after the higher offset %d had already been acknowledged at %s",
				s.Base, s.Partition, Moment(s.Invoked), earliest.send.Base, Moment(earliest.completed))
		}
		if s.Completed < earliest.completed {
			earliest.completed, earliest.send = s.Completed, s
		}
	}
	return nil
}

// losses finds acknowledged values that are missing below the highest offset that a client has
// read.
func (o *Oracle) losses() *Violation {
	seen, bound := o.seen(), o.bound()
	for _, s := range o.history.Sends {
		// A reader may have passed an offset before it was reused, so those are left to unseen.
		h := o.Harmed[s.Partition]
		if s.Outcome != OutcomeAcknowledged || s.Quiet || s.Base < 0 || h.unavailable() || h.Forgets(s.Base) {
			continue
		}
		for i, v := range s.Values {
			if at := s.Base + id.Offset(i); at >= bound[s.Partition] && at < o.ends[s.Partition] && !seen[v] {
				return NewViolation("lost-write",
					"value %d was acknowledged at offset %d of %v, but is missing although the partition was read "+
						"up to offset %d",
					v, at, s.Partition, o.ends[s.Partition])
			}
		}
	}
	return nil
}

func (o *Oracle) seen() map[Value]bool {
	seen := map[Value]bool{}
	for _, p := range o.history.Polls {
		for _, r := range p.Records {
			seen[r.Value] = true
		}
	}
	o.addCompacted(seen)
	return seen
}

// unseen finds acknowledged values that no client has read although everything was read to the end.
func (o *Oracle) unseen() *Violation {
	seen, bound := o.seen(), o.bound()
	for _, s := range o.history.Sends {
		h := o.Harmed[s.Partition]
		if s.Outcome != OutcomeAcknowledged || s.Quiet || o.deleted[s.Partition] || h.unavailable() ||
			h.loses(s.Base, s.Completed) || s.Base < 0 && (bound[s.Partition] > 0 || h.Outdates(s.Completed)) {
			continue
		}
		for i, v := range s.Values {
			if !seen[v] && (s.Base < 0 || s.Base+id.Offset(i) >= bound[s.Partition]) {
				return NewViolation("unseen",
					"value %d was acknowledged at offset %d of %v at %s, but was missing at the end of the run "+
						"(the partition was read up to offset %d)",
					v, s.Base, s.Partition, Moment(s.Completed), o.ends[s.Partition])
			}
		}
	}
	return nil
}
