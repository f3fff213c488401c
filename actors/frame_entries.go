package actors

import (
	"encoding/binary"
	"fmt"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// A request for entries, and its response:
//
//	7 entries    lo u64 | hi u64, exclusive
//	             count u32, count × { term u64 | type u8 | append time u64 | payload: length u32, bytes }, from lo on
const (
	reqEntries = 7
	entryFixed = 8 + 1 + 8 + 4
)

var entriesKind = requestKind{
	number: reqEntries, largeResponse: true,
	decode: func(in inbound, r frameReader) (forwarded, error) {
		lo, hi, err := r.entryRange()
		done := func(entries []partitions.Entry, err error) { in.respond(in.supplied(entries, err)) }
		return &entriesRequest{lo: lo, hi: hi, done: done}, err
	},
	encodeError: func(head peerRequest, err error) []byte { return head.supplied(nil, err) },
}

// entriesRequest asks a specific broker for the entries of its replica in [lo, hi) that it knows to
// be committed.
type entriesRequest struct {
	lo, hi  id.Index
	done    resultCompletion[[]partitions.Entry]
	request partitions.Request
}

func (q *entriesRequest) number() partitions.Request                 { return q.request }
func (q *entriesRequest) renumber(n partitions.Request)              { q.request = n }
func (q *entriesRequest) passTo(*replica.Replica, partitions.Moment) {}
func (q *entriesRequest) attach(*routedRequest)                      {}
func (q *entriesRequest) reject(err error)                           { q.respond(nil, err) }
func (q *entriesRequest) kindNumber() byte                           { return reqEntries }
func (q *entriesRequest) size() int                                  { return 2 * 8 }
func (q *entriesRequest) until() time.Duration                       { return 0 }
func (q *entriesRequest) appendTo(b []byte, _ time.Duration) []byte {
	return appendNumbers(b, int64(q.lo), int64(q.hi))
}
func (q *entriesRequest) respond(entries []partitions.Entry, err error) {
	q.done.call(entries, err)
}

func (r *frameReader) entryRange() (lo, hi id.Index, err error) {
	lo, hi = id.Index(r.u64()), id.Index(r.u64())
	if lo >= hi {
		return 0, 0, fmt.Errorf("invalid entry range %d to %d (exclusive): %w", lo, hi, partitions.ErrMalformed)
	}
	return lo, hi, r.end("entries")
}

func (q peerRequest) supplied(entries []partitions.Entry, err error) []byte {
	size := 4
	for i := range entries {
		size += entryFixed + len(entries[i].Payload)
	}
	b := q.responseFrame(err, size)
	b = binary.LittleEndian.AppendUint32(b, uint32(len(entries)))
	for _, e := range entries {
		b = append(appendNumbers(b, int64(e.Term)), byte(e.Type))
		b = appendBytes(appendNumbers(b, int64(e.AppendTime)), e.Payload)
	}
	return b
}

// readResponse decodes the entries. They share the frame's memory, because they go to the disk and
// are not retained.
func (q *entriesRequest) readResponse(r *frameReader, _ responseContext) error {
	respErr := r.error()
	var entries []partitions.Entry
	for n, index := r.count(entryFixed), q.lo; n > 0; n, index = n-1, index+1 {
		e := partitions.Entry{Index: index, Term: id.Term(r.u64()), Type: partitions.EntryType(r.u8())}
		e.AppendTime, e.Payload = id.Timestamp(r.u64()), r.bytes()
		entries = append(entries, e)
	}
	if err := r.end("entries"); err != nil {
		return err
	}
	if id.Index(len(entries)) > q.hi-q.lo {
		return fmt.Errorf("received %d entries, but requested only %d: %w",
			len(entries), q.hi-q.lo, partitions.ErrMalformed)
	}
	q.respond(entries, respErr)
	return nil
}
