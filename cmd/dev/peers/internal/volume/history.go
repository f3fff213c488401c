package volume

import (
	"fmt"
	"time"
)

const (
	// historyValueBytes is large, so that the size of a log follows from its number of records.
	historyValueBytes = 10_000
	// maxStoredBytes bounds a record's size in a log, with its key and all headers.
	maxStoredBytes = historyValueBytes + 200
)

// history is what clients have seen of a partition with retention, through all power cuts.
type history struct {
	maxAge   time.Duration // retention.ms, or 0
	maxBytes int64         // retention.bytes, or 0

	start, end int64                 // the highest log start, and the end of the acknowledged records
	records    map[int64]ackedRecord // by offset; none is below start
}

type ackedRecord struct {
	checksum  uint32
	timestamp time.Time
}

func (h *history) acknowledge(offset int64, r ackedRecord) error {
	if offset < h.end {
		return fmt.Errorf("offset %d was acknowledged after offset %d", offset, h.end-1)
	}
	if h.end = offset + 1; offset >= h.start {
		h.records[offset] = r
	}
	return nil
}

// observeStart checks a log start that a client received before now.
func (h *history) observeStart(start int64, now time.Time) error {
	if start < h.start {
		return fmt.Errorf("the log start went back from %d to %d", h.start, start)
	}
	for ; h.start < start; h.start++ {
		if r, ok := h.records[h.start]; ok && now.Sub(r.timestamp) < h.maxAge {
			return fmt.Errorf("offset %d was deleted at an age of %v", h.start, now.Sub(r.timestamp))
		}
		delete(h.records, h.start)
	}
	return nil
}

// check compares the history with the log's end, and with the checksums of the records that a
// consumer has read, by offset.
func (h *history) check(end int64, read map[int64]uint32) error {
	if end < h.end {
		return fmt.Errorf("the log ends at %d, but offset %d was acknowledged", end, h.end-1)
	}
	if h.start > 0 && (end-h.start)*maxStoredBytes < h.maxBytes {
		return fmt.Errorf("the offsets %d to %d hold less than retention.bytes", h.start, end)
	}
	for offset, r := range h.records {
		if checksum, ok := read[offset]; !ok || checksum != r.checksum {
			return fmt.Errorf("the acknowledged record at offset %d is missing or changed", offset)
		}
	}
	return nil
}
