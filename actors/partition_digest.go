package actors

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"time"

	"troupe/actors/internal/env"
	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// A request for a digest of a range of a replica's entries, and its response:
//
//	8 digest     lo u64 | hi u64, exclusive | max bytes u32; 0: the whole range
//	             through u64 | sum u64 | bytes u64 | offset u64
const reqDigest = 8

var digestKind = requestKind{
	number: reqDigest, decode: decodeDigestRequest,
	encodeError: func(head peerRequest, err error) []byte {
		return head.digested(partitions.Digest{Err: err, Offset: -1})
	},
}

// digestRequest asks a specific broker for a digest of its replica's entries in [lo, hi). The
// digest may stop early once it covers maxBytes of payload, but covers at least one entry. If
// maxBytes is 0, it covers the whole range.
type digestRequest struct {
	lo, hi   id.Index
	maxBytes uint32
	done     completion[partitions.Digest]
	request  partitions.Request
}

func (q *digestRequest) number() partitions.Request                 { return q.request }
func (q *digestRequest) renumber(n partitions.Request)              { q.request = n }
func (q *digestRequest) passTo(*replica.Replica, partitions.Moment) {}
func (q *digestRequest) attach(*routedRequest)                      {}
func (q *digestRequest) reject(err error)                           { q.respond(partitions.Digest{Err: err, Offset: -1}) }
func (q *digestRequest) kindNumber() byte                           { return reqDigest }
func (q *digestRequest) size() int                                  { return 2*8 + 4 }
func (q *digestRequest) until() time.Duration                       { return 0 }
func (q *digestRequest) appendTo(b []byte, _ time.Duration) []byte {
	return binary.LittleEndian.AppendUint32(appendNumbers(b, int64(q.lo), int64(q.hi)), q.maxBytes)
}
func (q *digestRequest) respond(d partitions.Digest) {
	q.done.call(d)
}

func decodeDigestRequest(in inbound, r frameReader) (forwarded, error) {
	q := &digestRequest{lo: id.Index(r.u64()), hi: id.Index(r.u64()), maxBytes: r.u32()}
	if q.lo >= q.hi {
		return nil, fmt.Errorf("invalid digest range %d to %d (exclusive): %w", q.lo, q.hi, partitions.ErrMalformed)
	}
	q.done = func(d partitions.Digest) { in.respond(in.digested(d)) }
	return q, r.end("digest")
}

func (q peerRequest) digested(d partitions.Digest) []byte {
	return appendNumbers(q.responseFrame(d.Err, 4*8), int64(d.Through), int64(d.Sum), d.Bytes, int64(d.Offset))
}

func (q *digestRequest) readResponse(r *frameReader, _ responseContext) error {
	d := partitions.Digest{Err: r.error(), Through: id.Index(r.u64()), Sum: r.u64(), Bytes: int64(r.u64()), Offset: id.Offset(r.u64())}
	if err := r.end("digest"); err != nil {
		return err
	}
	q.respond(d)
	return nil
}

// digestReadBytes is how much of a log is held in memory while a digest is computed.
const digestReadBytes = 1 << 20

// serveDigest reads a range of the log on the pool and responds with its digest.
func (p *partition) serveDigest(q *digestRequest) {
	known, err := p.committed(q.lo)
	if err == nil && q.maxBytes == 0 && q.hi > known+1 {
		err = fmt.Errorf("%s: entry %d is above the last known committed entry %d: %w",
			p.name, q.hi-1, known, partitions.ErrNotReady)
	}
	if err != nil {
		q.reject(err)
		return
	}
	sum, hi := partitions.Digest{Offset: -1}, min(q.hi, known+1)
	p.runJob(env.WorkBackground, "sum up entries", func(j env.Job) (err error) {
		for lo := q.lo; lo < hi && err == nil && (q.maxBytes == 0 || sum.Bytes < int64(q.maxBytes)); lo = sum.Through + 1 {
			var entries []partitions.Entry
			entries, err = j.Log.Entries(lo, hi, digestReadBytes)
			for _, e := range entries {
				sum.Add(e)
			}
			err = cmp.Or(err, j.Err())
		}
		return err
	}, func(err error) {
		sum.Err = err
		q.respond(sum)
		p.noteDamage(err)
	})
}

// committed returns the last entry that this replica knows to be committed, or an error if it
// cannot supply committed entries from lo on.
func (p *partition) committed(lo id.Index) (known id.Index, err error) {
	if p.current == nil || p.current.log == nil || !p.running() && p.phase != phaseQuarantined {
		return 0, p.notServingError()
	}
	found := p.current.log.Recovered()
	first, known := found.First, min(found.HardState.Commit, found.Last)
	if p.running() {
		s := p.current.replica.Status()
		first, known = s.First, s.Applied
	}
	switch {
	case lo < first:
		return 0, fmt.Errorf("%s: entry %d is not in the log, which starts at entry %d: %w",
			p.name, lo, first, partitions.ErrOffsetOutOfRange)
	case lo > known:
		return 0, fmt.Errorf("%s: entry %d is above the last known committed entry %d: %w",
			p.name, lo, known, partitions.ErrNotReady)
	}
	return known, nil
}
