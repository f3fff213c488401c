package actors

import (
	"fmt"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// A request for an offset, and its response:
//
//	3 offsets   at u8 | time u64 | epoch u64, only where at is 4 | isolation
//	            offset u64 | time u64 | bounds (frame_response.go) | verified u8 | epoch u64 | withheld
//
// The response has the epoch only if it is not 0 or withheld follows.
// frame_isolation.go describes the optional last fields.
const reqOffsets = 3

// ListOffsets asks a partition for an offset.
func (r *Router) ListOffsets(p id.Partition, q partitions.ListOffsets, done func(partitions.OffsetAnswer)) {
	r.send(p, offsetsKind.newCall(q, done))
}

type offsetsRequest = replicaCall[partitions.ListOffsets, partitions.OffsetAnswer]

var offsetsKind = callKind[partitions.ListOffsets, partitions.OffsetAnswer]{
	requestKind: requestKind{number: reqOffsets, shortTimeout: true, collect: collectOffsets},

	requestNumber: func(req *partitions.ListOffsets) *partitions.Request { return &req.Request },
	passTo:        passListOffsets,
	errorResponse: func(err error) partitions.OffsetAnswer { return partitions.OffsetAnswer{Err: err, Time: -1} },
	outcome:       func(resp partitions.OffsetAnswer) (id.Term, error) { return resp.Term, resp.Err },
	rejectStale:   (*route).rejectStaleOffsets,

	requestBytes:   1 + 8 + 8 + 1,
	encodeRequest:  encodeListOffsets,
	decodeRequest:  decodeListOffsets,
	encodeResponse: encodeOffsets,
	decodeResponse: decodeOffsets,
}

func passListOffsets(r *replica.Replica, req partitions.ListOffsets, now partitions.Moment) {
	if req.At == partitions.OffsetAppended {
		// The request has a wall-clock time, whereas append times ignore a large jump of that clock for a while.
		req.Time -= now.Time - r.Believe(now).Time
	}
	r.Reads().ListOffsets(req)
}

func collectOffsets(p *partition, out replica.Outbox) {
	for _, resp := range out.Offsets {
		p.completeOffsets(resp)
	}
}

// completeOffsets completes a request for an offset, or resumes the reads that used the
// request to confirm leadership.
func (p *partition) completeOffsets(resp partitions.OffsetAnswer) {
	switch q := p.finish(resp.Request).(type) {
	case *offsetsRequest:
		q.respond(p.route.rejectStaleOffsets(resp))
	case coordinatorRequest:
		p.coordination.resumeRead(q, resp.Err)
	case nil:
		p.keys.Confirmed(resp)
	}
}

// rejectStaleOffsets replaces the response of an earlier leader than the newest known, because it
// may show less than clients have seen.
func (r *route) rejectStaleOffsets(resp partitions.OffsetAnswer) partitions.OffsetAnswer {
	if err := r.stale(resp.Term, resp.Err); err != nil {
		return partitions.OffsetAnswer{Request: resp.Request, Err: err, Time: -1}
	}
	return resp
}

func encodeListOffsets(b []byte, req partitions.ListOffsets) []byte {
	b = appendNumbers(append(b, byte(req.At)), int64(req.Time))
	if req.At == partitions.OffsetEpochEnd {
		b = appendNumbers(b, int64(req.Epoch))
	}
	return appendIsolation(b, req.Isolation)
}

func decodeListOffsets(r frameReader) (partitions.ListOffsets, error) {
	req := partitions.ListOffsets{At: partitions.OffsetAt(r.u8()), Time: id.Timestamp(r.u64())}
	if req.At == partitions.OffsetEpochEnd {
		req.Epoch = id.Term(r.u64())
	}
	req.Isolation = r.optionalIsolation()
	if req.At < partitions.OffsetEarliest || req.At > partitions.OffsetLocalStart {
		return req, fmt.Errorf("invalid offset query %d: %w", req.At, partitions.ErrMalformed)
	}
	return req, r.end("list offsets")
}

func encodeOffsets(head peerRequest, resp partitions.OffsetAnswer) []byte {
	b := head.responseFrame(resp.Err, 3*8+boundsBytes+1+withheldBytes)
	b = appendNumbers(b, int64(resp.Offset), int64(resp.Time))
	b = appendBool(appendBounds(b, resp.LogStart, resp.HighWatermark, resp.Term), resp.Verified)
	if resp.Epoch != 0 || resp.Withheld != (partitions.Withheld{}) {
		b = appendNumbers(b, int64(resp.Epoch))
	}
	return appendWithheld(b, resp.Withheld)
}

func decodeOffsets(r *frameReader) (partitions.OffsetAnswer, error) {
	resp := partitions.OffsetAnswer{Err: r.error(), Offset: id.Offset(r.u64()), Time: id.Timestamp(r.u64())}
	r.bounds(&resp.LogStart, &resp.HighWatermark, &resp.Term)
	resp.Verified = r.bool()
	if len(r.rest) > 0 {
		resp.Epoch, resp.Withheld = id.Term(r.u64()), r.optionalWithheld()
		r.short = r.short || resp.Epoch == 0 && resp.Withheld == partitions.Withheld{}
	}
	return resp, r.end("listed")
}
