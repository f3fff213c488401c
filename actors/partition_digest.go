package actors

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// A request for the sum over a range of a replica's entries, and its answer:
//
//	8 digest     lo u64 | hi u64, exclusive | most bytes u32; 0: the whole range
//	             through u64 | sum u64 | bytes u64 | offset u64
const askDigest = 8

var digestKind = requestKind{
	number: askDigest, level: catalog.FirstLevel, decode: decodeDigestRequest,
	encodeRefusal: func(head peerRequest, err error) []byte {
		return head.digested(partitions.Digest{Err: err, Offset: -1})
	},
}

// digestRequest asks a certain broker for the sum over its replica's entries from lo to below hi: as many of them as hold most
// bytes of payload, at least one; where most is 0 all of them.
type digestRequest struct {
	lo, hi id.Index
	most   uint32
	done   completion[partitions.Digest]
	told   partitions.Request
}

func (q *digestRequest) number() partitions.Request                  { return q.told }
func (q *digestRequest) renumber(n partitions.Request)               { q.told = n }
func (q *digestRequest) hand(*partitions.Replica, partitions.Moment) {}
func (q *digestRequest) attach(*routedRequest)                       {}
func (q *digestRequest) refuse(err error)                            { q.answer(partitions.Digest{Err: err, Offset: -1}) }
func (q *digestRequest) what() byte                                  { return askDigest }
func (q *digestRequest) size() int                                   { return 2*8 + 4 }
func (q *digestRequest) until() time.Duration                        { return 0 }
func (q *digestRequest) appendTo(b []byte, _ time.Duration) []byte {
	return binary.LittleEndian.AppendUint32(appendNumbers(b, int64(q.lo), int64(q.hi)), q.most)
}
func (q *digestRequest) answer(d partitions.Digest) {
	q.done.call(d)
}

func decodeDigestRequest(in inbound, r frameReader) (forwarded, error) {
	q := &digestRequest{lo: id.Index(r.u64()), hi: id.Index(r.u64()), most: r.u32()}
	if q.lo >= q.hi {
		return nil, fmt.Errorf("invalid digest range %d to %d (exclusive): %w", q.lo, q.hi, partitions.ErrMalformed)
	}
	q.done = func(d partitions.Digest) { in.respond(in.digested(d)) }
	return q, r.end("digest")
}

func (q peerRequest) digested(d partitions.Digest) []byte {
	return appendNumbers(q.answerFrame(d.Err, 4*8), int64(d.Through), int64(d.Sum), d.Bytes, int64(d.Offset))
}

func (q *digestRequest) readAnswer(r *frameReader, _ answerContext) error {
	d := partitions.Digest{Err: r.error(), Through: id.Index(r.u64()), Sum: r.u64(), Bytes: int64(r.u64()), Offset: id.Offset(r.u64())}
	if err := r.end("digest"); err != nil {
		return err
	}
	q.answer(d)
	return nil
}

// digestAtOnce is how much of a log is in memory while its sum is made.
const digestAtOnce = 1 << 20

// sumEntries has the pool read a range of the log, beside whatever the partition does, and sum it up.
func (p *partition) sumEntries(q *digestRequest) {
	known, err := p.committed(q.lo)
	if err == nil && q.most == 0 && q.hi > known+1 {
		err = fmt.Errorf("%s: entry %d is above the last known committed entry %d: %w",
			p.name, q.hi-1, known, partitions.ErrNotReady)
	}
	if err != nil {
		q.refuse(err)
		return
	}
	sum, hi := partitions.Digest{Offset: -1}, min(q.hi, known+1)
	p.runJob(WorkBackground, "sum up entries", func(j job) (err error) {
		for lo := q.lo; lo < hi && err == nil && (q.most == 0 || sum.Bytes < int64(q.most)); lo = sum.Through + 1 {
			var entries []partitions.Entry
			entries, err = j.log.Entries(lo, hi, digestAtOnce)
			for _, e := range entries {
				sum.Add(e)
			}
			err = cmp.Or(err, j.err())
		}
		return err
	}, func(err error) {
		sum.Err = err
		q.answer(sum)
		p.note(err)
	})
}

// committed tells up to which entry this replica knows its log to be committed, for a peer that wants entries from lo on, or why
// there are none to be had.
func (p *partition) committed(lo id.Index) (known id.Index, err error) {
	if p.life == nil || p.life.log == nil || !p.running() && p.phase != phaseQuarantined {
		return 0, p.refusal()
	}
	found := p.life.log.Recovered()
	first, known := found.First, min(found.HardState.Commit, found.Last)
	if p.running() {
		s := p.life.replica.Status()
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
