package native

import (
	"math"

	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// isolations translates the isolation levels of the protocol.
var isolations = [...]partitions.Isolation{
	protocol.ReadCommitted:   partitions.ReadCommitted,
	protocol.ReadUncommitted: partitions.ReadUncommitted,
}

// visibleEnd returns what a response reports as the high watermark. Programs read until they have
// the record just below it, so it must not lie behind a marker or an aborted record.
func visibleEnd(i protocol.Isolation, highWatermark id.Offset, w partitions.Withheld) id.Offset {
	if i == protocol.ReadUncommitted {
		return highWatermark
	}
	return w.ReadableEnd(highWatermark)
}

// hideMarkers returns the batches with a hole in place of each marker, and with adjacent holes
// merged. Clients would take a marker for a record, and a missing batch for lost records. It does
// not modify the list, which may be the broker's.
func hideMarkers(batches [][]byte) [][]byte {
	first := 0
	for first < len(batches) && !isHidden(batches[first]) {
		first++
	}
	if first == len(batches) {
		return batches
	}
	visible := append(make([][]byte, 0, len(batches)), batches[:first]...)
	var from, until id.Offset // the hole that is not appended yet; empty if they are equal
	flush := func() {
		if from < until {
			visible = append(visible, batch.Hole(from, until))
		}
		from = until
	}
	for _, b := range batches[first:] {
		if !isHidden(b) {
			flush()
			visible = append(visible, b)
			continue
		}
		h, _ := batch.ParseHeader(b) // isHidden has parsed it
		if from == until || h.BaseOffset != until || h.NextOffset()-from > math.MaxInt32 {
			flush()
			from = h.BaseOffset
		}
		until = h.NextOffset()
	}
	flush()
	return visible
}

// isHidden reports whether a batch is a marker or has no records.
func isHidden(b []byte) bool {
	if batch.HasData(b) {
		return false
	}
	h, err := batch.ParseHeader(b)
	return err == nil && (h.Control() || h.Records == 0)
}
