package oracle

import (
	"time"

	"troupe/partitions/id"
)

// Harm is what damage to a partition's files excuses. Damage alone excuses nothing: unless a client
// receives an error for it, the data must be present and correct.
type Harm struct {
	// Told is set once a client has received DAMAGED. From then on the partition need not serve
	// anything, but what it serves must be correct.
	Told bool
	// Lossy is set if nothing else on the disk proved that the damaged data was durable, which is
	// the limitation described in wal/doc.go. The damage looks like a torn write, so the records at
	// offset From and later may be lost and their offsets reused.
	Lossy bool
	From  id.Offset
	// At is the time of the last such damage, or 0 if it is unknown. It excuses nothing that the
	// broker acknowledged or served afterwards.
	At time.Duration
}

// Excuses reports whether the partition may have lost acknowledged records.
func (h *Harm) Excuses() bool { return h != nil && (h.Told || h.Lossy) }

// Forgets reports whether an offset may have been reused.
func (h *Harm) Forgets(at id.Offset) bool { return h != nil && h.Lossy && at >= h.From }

// Outdates reports whether the partition may have lost its tail since a time.
func (h *Harm) Outdates(t time.Duration) bool { return h != nil && h.Lossy && (h.At == 0 || t <= h.At) }

// loses reports whether the record that an offset had at a time may be lost.
func (h *Harm) loses(at id.Offset, t time.Duration) bool { return h.Forgets(at) && h.Outdates(t) }

// unavailable reports whether the partition need not serve anything.
func (h *Harm) unavailable() bool { return h != nil && h.Told }
