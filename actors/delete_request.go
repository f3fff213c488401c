package actors

import (
	"fmt"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// A request to delete records, and its response:
//
//	4 delete   before u64
//	           bounds (frame_response.go)
const reqDelete = 4

// DeleteRecords advances a partition's log start. It rejects partitions of internal topics with
// catalog.ErrInvalidName.
func (r *Router) DeleteRecords(p id.Partition, q partitions.DeleteRecords, done func(partitions.DeleteAnswer)) {
	d := deleteKind.newCall(q, done)
	if p.Topic < catalog.FirstUserTopic {
		d.reject(fmt.Errorf("partition %v belongs to an internal topic: %w", p, catalog.ErrInvalidName))
		return
	}
	if err := r.shared.fence.err(); err != nil {
		d.reject(err)
		return
	}
	r.send(p, d)
}

type deleteRequest = replicaCall[partitions.DeleteRecords, partitions.DeleteAnswer]

var deleteKind = callKind[partitions.DeleteRecords, partitions.DeleteAnswer]{
	requestKind: requestKind{number: reqDelete, writes: always, collect: collectDeleted},

	requestNumber: func(req *partitions.DeleteRecords) *partitions.Request { return &req.Request },
	passTo:        (*replica.Replica).DeleteRecords,
	errorResponse: func(err error) partitions.DeleteAnswer { return partitions.DeleteAnswer{Err: err} },
	outcome:       func(resp partitions.DeleteAnswer) (id.Term, error) { return resp.Term, resp.Err },
	rejectStale:   (*route).rejectStaleDeleted,

	requestBytes:   8,
	encodeRequest:  func(b []byte, req partitions.DeleteRecords) []byte { return appendNumbers(b, int64(req.Before)) },
	decodeRequest:  decodeDeleteRecords,
	encodeResponse: encodeDeleted,
	decodeResponse: decodeDeleted,
}

func collectDeleted(p *partition, out replica.Outbox) {
	for _, resp := range out.Deleted {
		if q, ok := p.finish(resp.Request).(*deleteRequest); ok {
			q.respond(p.route.rejectStaleDeleted(resp))
		}
	}
}

// rejectStaleDeleted replaces an earlier leader's error that reports the partition's end offset. A
// success is valid whichever leader reports it.
func (r *route) rejectStaleDeleted(resp partitions.DeleteAnswer) partitions.DeleteAnswer {
	if err := r.stale(resp.Term, resp.Err); resp.Err != nil && err != nil {
		resp.Err = err
	}
	return resp
}

func decodeDeleteRecords(r frameReader) (partitions.DeleteRecords, error) {
	req := partitions.DeleteRecords{Before: id.Offset(r.u64())}
	return req, r.end("delete records")
}

func encodeDeleted(head peerRequest, resp partitions.DeleteAnswer) []byte {
	return appendBounds(head.responseFrame(resp.Err, boundsBytes), resp.LogStart, resp.HighWatermark, resp.Term)
}

func decodeDeleted(r *frameReader) (partitions.DeleteAnswer, error) {
	resp := partitions.DeleteAnswer{Err: r.error()}
	r.bounds(&resp.LogStart, &resp.HighWatermark, &resp.Term)
	return resp, r.end("deleted")
}
