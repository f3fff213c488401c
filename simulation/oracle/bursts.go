package oracle

import "troupe/partitions/id"

// Burst is a series of batches that a producer without idempotence has pipelined to one partition
// on one connection. None of them was retried.
type Burst struct {
	Partition id.Partition
	Sends     []*Send // in the order in which they were sent
	// Retriable has the sends that were rejected with an error after which clients retry.
	Retriable map[*Send]bool
	// From and Until are the partition's ends before and after a burst with acks=0, as returned on
	// the same connection. Both are 0 unless the connection stayed open until the second response.
	From, Until id.Offset
}

// bursts checks that pipelined batches keep their order, and that none with acks=0 is dropped while
// its connection stays open.
func (o *Oracle) bursts() *Violation {
	for _, b := range o.history.Bursts {
		if len(b.Sends) > 0 && o.Harmed[b.Partition].Outdates(b.Sends[0].Invoked) {
			continue
		}
		if v := o.burstOrder(b); v != nil {
			return v
		}
		if v := o.burstLoss(b); v != nil {
			return v
		}
	}
	return nil
}

// burstOrder checks one burst. A batch with an unknown outcome may have been written and deleted
// before any client read it, so it counts as rejected only if every offset it could have is known.
func (o *Oracle) burstOrder(b *Burst) *Violation {
	var rejected *Send
	previous := id.Offset(-1)
	for _, s := range b.Sends {
		at := o.places[s.Values[0]]
		switch {
		case len(at) == 0:
			if b.Retriable[s] && (rejected == nil || rejected.Outcome != OutcomeFailed) {
				rejected = s
			}
		case rejected != nil && (rejected.Outcome == OutcomeFailed || o.allKnown(b.Partition, previous+1, at[0].offset)):
			return NewViolation("overtaken",
				"value %d was rejected, but the later value %d from the same connection was written at offset %d of %v",
				rejected.Values[0], s.Values[0], at[0].offset, b.Partition)
		case at[0].offset < previous:
			return NewViolation("overtaken",
				"writes on one connection were reordered: value %d is at offset %d of %v, but the value sent "+
					"before it is at offset %d",
				s.Values[0], at[0].offset, b.Partition, previous)
		default:
			rejected, previous = nil, at[0].offset
		}
	}
	return nil
}

func (o *Oracle) burstLoss(b *Burst) *Violation {
	if b.Until == 0 || !o.allKnown(b.Partition, b.From, b.Until) {
		return nil
	}
	for _, s := range b.Sends {
		if at := o.places[s.Values[0]]; len(at) == 0 || at[0].offset >= b.Until {
			return NewViolation("dropped",
				"value %d was sent with acks=0 at %s and its connection stayed open, "+
					"but it is not in offsets %d to %d of %v",
				s.Values[0], Moment(s.Invoked), b.From, b.Until, b.Partition)
		}
	}
	return nil
}

// allKnown reports whether the values at all offsets in [from, until) were read or acknowledged.
func (o *Oracle) allKnown(p id.Partition, from, until id.Offset) bool {
	for offset := from; offset < until; offset++ {
		if _, known := o.holds[place{p, offset}]; !known {
			return false
		}
	}
	return true
}
