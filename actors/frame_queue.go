package actors

import (
	"encoding/binary"
	"math"
	"time"
	"unicode/utf8"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// A request about a queue, and its response. Fields without a size are u64, a list is
// a count u32 and its items, and text is a length u32 and its bytes.
//
//	34 queue   op u8 | queue | member | session | max records u32 | max bytes u32 | wait u32: milliseconds |
//	           whole batches u8 | detail u8 | offset | min bytes u32 | list of ack | list of span |
//	           if op is opResetZones: list of zone | if op is opResetKept: list of zone, list of span,
//	           list of delay
//
//	           term | acked u8 | list of error | lock | lock duration: nanoseconds | ready u32 |
//	           list of { span | count u16 } | list of { length u32, batch } | list of span: redriven |
//	           0 u8, or 1 u8 and a status, or 2 u8, a status and a schedule |
//	           only for a suspect record: 1 u8 |
//	           from level 31 on, and only if there are kept records or delays: 2 u8 and kept
//
//	span       first | next
//	ack        span | type u8 | lock | delay: nanoseconds | reason: text
//	status     queue | started u8 | the numbers of queueStatusNumbers | limit: text | problem: text | list of span
//	schedule   scheduled | next due | head | delay: nanoseconds | held bytes | blocked: text | list of zone
//	zone       span | count | cursor's timestamp | cursor's offset | latest
//	kept       the status's count | its list of span | list of { span | count u16 | cause u8 | time | reason: text } |
//	           the status's list of delay
//	delay      span | count u16 | until
const (
	reqQueue = 34
	// opResetZones stands for a queues.OpReset with zones.
	opResetZones = 0x80 | byte(queues.OpReset)
	// opResetKept stands for a queues.OpReset with kept records or delays. It needs level 31.
	opResetKept = 0xc0 | byte(queues.OpReset)
	// keptFollows begins the last part of a response.
	keptFollows = 2

	spanBytes          = 2 * 8
	zoneBytes          = spanBytes + 4*8
	ackBytes           = spanBytes + 1 + 8 + 8 + 4
	acquiredBytes      = spanBytes + 2
	delayBytes         = spanBytes + 2 + 8
	queueRequestBytes  = 1 + 3*8 + 3*4 + 2 + 8 + 3*4
	queueResponseBytes = 8 + 1 + 2*8 + 4 + 4*4 + 1

	// maxReasonBytes leaves the leader enough to truncate a reason at a character boundary.
	maxReasonBytes = queues.MaxReasonBytes + utf8.UTFMax
)

func queueRequestSize(q *queues.Request) int {
	size := queueRequestBytes + len(q.Acks)*ackBytes + len(q.Spans)*spanBytes
	if len(q.Zones)+len(q.Kept)+len(q.Delays) > 0 {
		size += 4 + len(q.Zones)*zoneBytes
	}
	if len(q.Kept)+len(q.Delays) > 0 {
		size += 2*4 + len(q.Kept)*spanBytes + len(q.Delays)*delayBytes
	}
	for i := range q.Acks {
		size += min(len(q.Acks[i].Reason), maxReasonBytes)
	}
	return size
}

func appendQueueRequest(b []byte, q *queues.Request, now time.Duration) []byte {
	op := byte(q.Op)
	if q.Op == queues.OpReset && len(q.Kept)+len(q.Delays) > 0 {
		op = opResetKept
	} else if q.Op == queues.OpReset && len(q.Zones) > 0 {
		op = opResetZones
	}
	b = appendNumbers(append(b, op), int64(q.Queue), int64(q.Holder.Member), int64(q.Holder.Session))
	b = binary.LittleEndian.AppendUint32(b, uint32(q.MaxRecords))
	b = binary.LittleEndian.AppendUint32(b, uint32(min(q.MaxBytes, maxFetchBytes)))
	wait := min(max(q.Until-now, 0), math.MaxUint32*time.Millisecond)
	b = binary.LittleEndian.AppendUint32(b, uint32((wait+time.Millisecond-1)/time.Millisecond))
	b = appendNumbers(appendBool(appendBool(b, q.WholeBatches), q.Detail), int64(q.Offset))
	b = appendCount(binary.LittleEndian.AppendUint32(b, uint32(q.MinBytes)), len(q.Acks))
	for i := range q.Acks {
		ack := &q.Acks[i]
		b = appendNumbers(append(appendSpan(b, ack.Span), byte(ack.Type)), int64(ack.Lock), int64(ack.Delay))
		b = appendBytes(b, ack.Reason[:min(len(ack.Reason), maxReasonBytes)])
	}
	if b = appendSpans(b, q.Spans); op == opResetZones {
		b = appendZones(b, q.Zones)
	} else if op == opResetKept {
		b = appendDelays(appendSpans(appendZones(b, q.Zones), q.Kept), q.Delays)
	}
	return b
}

// queueRequest reads a request. The leader validates its meaning, as it does for a local one.
func (r *frameReader) queueRequest(now time.Duration) (queues.Request, error) {
	q := queues.Request{
		Op: queues.Op(r.u8()), Queue: queues.ID(r.u64()), Holder: queues.Holder{Member: r.u64(), Session: r.u64()},
		MaxRecords: int32(r.u32()), MaxBytes: int32(r.u32()), Until: now + time.Duration(r.u32())*time.Millisecond,
		WholeBatches: r.bool(), Detail: r.bool(), Offset: id.Offset(r.u64()), MinBytes: int32(r.u32()),
	}
	r.short = r.short || q.MaxBytes > maxFetchBytes
	q.Acks = readList(r, ackBytes, func() queues.Ack {
		ack := queues.Ack{
			Span: r.span(), Type: queues.AckType(r.u8()), Lock: queues.Lock(r.u64()), Delay: time.Duration(r.u64()),
		}
		reason := r.bytes()
		r.short = r.short || len(reason) > maxReasonBytes
		if !r.short {
			ack.Reason = string(reason)
		}
		return ack
	})
	q.Spans = readList(r, spanBytes, r.span)
	if byte(q.Op) == opResetZones {
		q.Op, q.Zones = queues.OpReset, r.zones()
		r.short = r.short || q.Zones == nil
	} else if byte(q.Op) == opResetKept {
		q.Op, q.Zones, q.Kept, q.Delays = queues.OpReset, r.zones(), readList(r, spanBytes, r.span), r.delays()
		r.short = r.short || q.Kept == nil && q.Delays == nil
	}
	return q, r.end("queue request")
}

func (q peerRequest) queued(a queues.Answer) []byte {
	size := queueResponseBytes + len(a.AckErrs) + len(a.Acquired)*acquiredBytes + len(a.Redriven)*spanBytes
	for _, batch := range a.Batches {
		size += 4 + len(batch)
	}
	b := appendBool(appendNumbers(q.responseFrame(a.Err, size), int64(a.Term)), a.Acked)
	b = appendCount(b, len(a.AckErrs))
	for _, err := range a.AckErrs {
		b = appendError(b, err)
	}
	b = binary.LittleEndian.AppendUint32(appendNumbers(b, int64(a.Lock), int64(a.LockDuration)), uint32(a.Ready))
	b = appendCount(b, len(a.Acquired))
	for _, acquired := range a.Acquired {
		b = binary.LittleEndian.AppendUint16(appendSpan(b, acquired.Span), uint16(acquired.Count))
	}
	b = appendCount(b, len(a.Batches))
	for _, batch := range a.Batches {
		b = appendBytes(b, batch)
	}
	b = appendQueueStatus(appendSpans(b, a.Redriven), a.Status)
	if a.Suspect {
		b = appendBool(b, true)
	}
	return appendKept(b, &a, q.level)
}

// queued decodes the response to a request that had the given number of acknowledgements. Its
// batches share the frame's memory.
func (r *frameReader) queued(acks int) (queues.Answer, error) {
	a := queues.Answer{Err: r.error(), Term: id.Term(r.u64()), Acked: r.bool()}
	switch n := r.count(1); n {
	case 0:
	case acks:
		a.AckErrs = make([]error, n)
		for i := range a.AckErrs {
			a.AckErrs[i] = r.error()
		}
	default:
		r.short = true
	}
	a.Lock, a.LockDuration, a.Ready = queues.Lock(r.u64()), time.Duration(r.u64()), int32(r.u32())
	a.Acquired = readList(r, acquiredBytes, func() queues.Acquired {
		return queues.Acquired{Span: r.resultSpan(), Count: int16(r.u8()) | int16(r.u8())<<8}
	})
	a.Batches = readList(r, 4, r.bytes)
	a.Redriven = readList(r, spanBytes, r.resultSpan)
	a.Status = r.queueStatus()
	if len(r.rest) > 0 && len(a.Acquired) == 1 {
		a.Suspect = r.bool()
		r.short = r.short || !a.Suspect
	} else if len(r.rest) > 0 {
		r.kept(&a)
	}
	return a, r.end("queue response")
}

// appendKept appends the kept records of a response and of its status, and its delays, if there are any.
func appendKept(b []byte, a *queues.Answer, level id.Level) []byte {
	var s queues.Status
	if a.Status != nil {
		s = *a.Status
	}
	if s.Kept == 0 && len(a.Kept) == 0 && (len(s.Delays) == 0 || level < catalog.SafeDefaults) {
		return b
	}
	b = appendCount(appendSpans(appendNumbers(append(b, keptFollows), s.Kept), s.KeptSpans), len(a.Kept))
	for i := range a.Kept {
		k := &a.Kept[i]
		b = append(binary.LittleEndian.AppendUint16(appendSpan(b, k.Span), uint16(k.Count)), byte(k.Cause))
		b = appendBytes(appendNumbers(b, int64(k.Until)), k.Reason)
	}
	return appendDelays(b, s.Delays)
}

func (r *frameReader) kept(a *queues.Answer) {
	tag, count, spans := r.u8(), int64(r.u64()), readList(r, spanBytes, r.resultSpan)
	if a.Status != nil {
		a.Status.Kept, a.Status.KeptSpans = count, spans
	}
	var listed int64
	a.Kept = readList(r, acquiredBytes+1+8+4, func() queues.Range {
		k := queues.Range{
			Span: r.resultSpan(), Phase: queues.Dead, Count: int16(r.u8()) | int16(r.u8())<<8, Cause: queues.Cause(r.u8()),
			Until: id.Timestamp(r.u64()), Reason: string(r.bytes()),
		}
		listed += int64(min(k.Len(), queues.MaxListedKept+1))
		return k
	})
	delays := r.delays()
	if a.Status != nil {
		a.Status.Delays = delays
	}
	r.short = r.short || tag != keptFollows || listed > queues.MaxListedKept ||
		count == 0 && (a.Kept == nil && delays == nil || spans != nil) || (count != 0 || delays != nil) && a.Status == nil
}

func appendDelays(b []byte, delays []queues.Delay) []byte {
	b = appendCount(b, len(delays))
	for _, d := range delays {
		b = appendNumbers(binary.LittleEndian.AppendUint16(appendSpan(b, d.Span), uint16(d.Count)), int64(d.Until))
	}
	return b
}

func (r *frameReader) delays() []queues.Delay {
	return readList(r, delayBytes, func() queues.Delay {
		return queues.Delay{Span: r.resultSpan(), Count: int16(r.u8()) | int16(r.u8())<<8, Until: id.Timestamp(r.u64())}
	})
}

// What follows the redriven spans of a response.
const (
	withoutStatus = 0
	withStatus    = 1
	withSchedule  = 2
)

// appendQueueStatus appends a status, which may be nil.
func appendQueueStatus(b []byte, s *queues.Status) []byte {
	switch {
	case s == nil:
		return append(b, withoutStatus)
	case s.Schedule == nil:
		b = append(b, withStatus)
	default:
		b = append(b, withSchedule)
	}
	b = appendBool(appendNumbers(b, int64(s.Queue)), s.Started)
	for _, n := range queueStatusNumbers(s) {
		b = appendNumbers(b, *n)
	}
	b = appendSpans(appendBytes(appendBytes(b, s.Limit), s.Problem), s.Unfinished)
	if d := s.Schedule; d != nil {
		b = appendNumbers(b, d.Scheduled, int64(d.NextDue), int64(d.Head), int64(d.Delay), d.HeldBytes)
		b = appendZones(appendBytes(b, d.Blocked), d.Zones)
	}
	return b
}

func (r *frameReader) queueStatus() *queues.Status {
	kind := r.u8()
	if r.short = r.short || kind > withSchedule; kind == withoutStatus {
		return nil
	}
	s := &queues.Status{Queue: queues.ID(r.u64()), Started: r.bool()}
	for _, n := range queueStatusNumbers(s) {
		*n = int64(r.u64())
	}
	s.Limit, s.Problem = string(r.bytes()), string(r.bytes())
	s.Unfinished = readList(r, spanBytes, r.resultSpan)
	if kind == withSchedule {
		s.Schedule = &queues.ScheduleStatus{
			Scheduled: int64(r.u64()), NextDue: id.Timestamp(r.u64()), Head: id.Offset(r.u64()),
			Delay: time.Duration(r.u64()), HeldBytes: int64(r.u64()), Blocked: string(r.bytes()), Zones: r.zones(),
		}
	}
	return s
}

// queueStatusNumbers lists the numbers of a status in the order in which they are encoded.
func queueStatusNumbers(s *queues.Status) [17]*int64 {
	t := &s.Totals
	return [...]*int64{
		(*int64)(&s.Start), (*int64)(&s.Next), (*int64)(&s.LogStart), (*int64)(&s.HighWatermark),
		&s.Waiting, &s.Locked, &s.Delayed, &s.Dead,
		&t.Delivered, &t.Accepted, &t.Released, &t.Expired, &t.Rejected, &t.Exhausted, &t.DeadLettered,
		&t.Trimmed, &t.Redriven,
	}
}

func appendCount(b []byte, n int) []byte { return binary.LittleEndian.AppendUint32(b, uint32(n)) }

func appendSpan(b []byte, s queues.Span) []byte {
	return appendNumbers(b, int64(s.First), int64(s.Next))
}

func appendSpans(b []byte, spans []queues.Span) []byte {
	b = appendCount(b, len(spans))
	for _, s := range spans {
		b = appendSpan(b, s)
	}
	return b
}

func appendZones(b []byte, zones []queues.Zone) []byte {
	b = appendCount(b, len(zones))
	for _, z := range zones {
		b = appendNumbers(appendSpan(b, z.Span), z.Count, int64(z.Cursor.Time), int64(z.Cursor.Offset), int64(z.Latest))
	}
	return b
}

func (r *frameReader) zones() []queues.Zone {
	return readList(r, zoneBytes, func() queues.Zone {
		return queues.Zone{
			Span: r.resultSpan(), Count: int64(r.u64()),
			Cursor: queues.Cursor{Time: id.Timestamp(r.u64()), Offset: id.Offset(r.u64())}, Latest: id.Timestamp(r.u64()),
		}
	})
}

func (r *frameReader) span() queues.Span {
	return queues.Span{First: id.Offset(r.u64()), Next: id.Offset(r.u64())}
}

// resultSpan reads a span of a response, which callers use without checking it.
func (r *frameReader) resultSpan() queues.Span {
	s := r.span()
	r.short = r.short || s.First < 0 || s.Next <= s.First
	return s
}

// readList reads a count, and that many items of at least size bytes. It returns nil for none.
func readList[T any](r *frameReader, size int, item func() T) []T {
	n := r.count(size)
	if n == 0 {
		return nil
	}
	list := make([]T, n)
	for i := range list {
		list[i] = item()
	}
	return list
}
