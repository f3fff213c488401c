package backup

import (
	"fmt"

	"troupe/partitions/id"
)

// The causes of an OmittedRange.
const (
	// OmittedOpenTransaction means that the records follow the start of a transaction that was still open.
	OmittedOpenTransaction = "open_transaction"
	// OmittedDeleted means that the cluster deleted the records while the backup was running.
	OmittedDeleted = "deleted"
	// OmittedObjectStore means that the brokers could not read the records from tiered storage.
	OmittedObjectStore = "object_store"
)

// OmittedRange is a range of offsets, from First up to but not including Next, whose acknowledged
// records a backup had to leave out.
type OmittedRange struct {
	First id.Offset `json:"first"`
	Next  id.Offset `json:"next"`
	Cause string    `json:"cause"`
}

// Omission is an OmittedRange with its partition.
type Omission struct {
	Topic     string `json:"topic"`
	Partition int    `json:"partition"`
	OmittedRange
}

// String describes the offsets and the cause.
func (o Omission) String() string {
	cause := o.Cause
	switch o.Cause {
	case OmittedOpenTransaction:
		cause = "a transaction was still open"
	case OmittedDeleted:
		cause = "the cluster deleted them before they were copied"
	case OmittedObjectStore:
		cause = "the brokers could not read them from the object store"
	}
	return fmt.Sprintf("%s/%d lacks offsets %d to %d (%s)", o.Topic, o.Partition, o.First, o.Next-1, cause)
}

// Omissions returns the acknowledged records that the backup had to leave out. A backup that has any
// is incomplete.
func (m *Manifest) Omissions() []Omission { return omissionsOf(m.Topics) }

func omissionsOf(topics []Topic) (all []Omission) {
	for _, ref := range partitionsOf(pointers(topics)...) {
		for _, o := range ref.partition().Omitted {
			all = append(all, Omission{Topic: ref.topic.Name, Partition: ref.number, OmittedRange: o})
		}
	}
	return all
}

// omit records the part of a range that follows those already omitted. It merges ranges that touch and
// have the same cause.
func (p *Partition) omit(first, next id.Offset, cause string) {
	if n := len(p.Omitted); n > 0 && p.Omitted[n-1].Next >= first {
		last := &p.Omitted[n-1]
		if last.Cause == cause || next <= last.Next {
			last.Next = max(last.Next, next)
			return
		}
		first = last.Next
	}
	p.Omitted = append(p.Omitted, OmittedRange{First: first, Next: next, Cause: cause})
}

func (p *Partition) validOmissions() bool {
	at := p.Start
	for _, o := range p.Omitted {
		if o.First < at || o.Next <= o.First {
			return false
		}
		at = o.Next
	}
	return at <= p.logEnd()
}
