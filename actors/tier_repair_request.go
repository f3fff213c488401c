package actors

import (
	"troupe/partitions"
	"troupe/partitions/id"
)

// A request to check or repair a partition's objects, and its response:
//
//	56 repair tier   id u64 | action u8 | bucket: length u32, bytes
//	                 term u64 | done u8 | changes, problem: length u32, bytes
const reqRepairTier = 56

// RepairTier starts or polls a partitions.TierRepair. It may be repeated after any error.
func (r *Router) RepairTier(p id.Partition, q partitions.TierRepair, done func(partitions.TierRepairAnswer)) {
	call := tierRepairKind.newCall(q, done)
	if err := r.shared.fence.err(); err != nil {
		call.reject(err)
	} else {
		r.send(p, call)
	}
}

type tierRepairRequest = replicaCall[partitions.TierRepair, partitions.TierRepairAnswer]

// tierRepairKind has no passTo, because the Runner serves the request.
var tierRepairKind = callKind[partitions.TierRepair, partitions.TierRepairAnswer]{
	requestKind: requestKind{number: reqRepairTier},

	requestNumber: func(req *partitions.TierRepair) *partitions.Request { return &req.Request },
	errorResponse: func(err error) partitions.TierRepairAnswer { return partitions.TierRepairAnswer{Err: err} },
	outcome:       func(resp partitions.TierRepairAnswer) (id.Term, error) { return resp.Term, resp.Err },
	rejectStale:   func(_ *route, resp partitions.TierRepairAnswer) partitions.TierRepairAnswer { return resp },

	requestBytes: 8 + 1 + 4 + 255,
	encodeRequest: func(b []byte, req partitions.TierRepair) []byte {
		return appendBytes(append(appendNumbers(b, int64(req.ID)), byte(req.Action)), req.Bucket)
	},
	decodeRequest: func(r frameReader) (partitions.TierRepair, error) {
		req := partitions.TierRepair{ID: r.u64(), Action: partitions.TierAction(r.u8()), Bucket: string(r.bytes())}
		r.short = r.short || req.Action > partitions.TierKeepLocal
		return req, r.end("repair tier")
	},
	encodeResponse: func(head peerRequest, resp partitions.TierRepairAnswer) []byte {
		b := appendBool(appendNumbers(head.responseFrame(resp.Err, 0), int64(resp.Term)), resp.Done)
		return appendBytes(appendBytes(b, resp.Changes), resp.Problem)
	},
	decodeResponse: func(r *frameReader) (partitions.TierRepairAnswer, error) {
		resp := partitions.TierRepairAnswer{
			Err: r.error(), Term: id.Term(r.u64()), Done: r.bool(), Changes: string(r.bytes()), Problem: string(r.bytes()),
		}
		return resp, r.end("tier repaired")
	},
}
