package actors

import (
	"troupe/partitions"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

// A request to write a transaction marker. The response has only an error.
//
//	29 mark   producer u64, epoch u64, number u64, coordinator term u64, commit u8
const reqMark = 29

// Mark asks a partition's leader to end a transaction there. In __groups, the marker is a command
// of the group coordinator.
func (r *Router) Mark(p id.Partition, m partitions.Marker, done func(partitions.MarkerAnswer)) {
	// Routing renumbers the request, so the response is rebuilt with the caller's number.
	respond := func(err error) { done(partitions.MarkerAnswer{Request: m.Request, Err: err}) }
	switch {
	case r.shared.fence.err() != nil:
		respond(r.shared.fence.err())
	case p.Topic == groups.TopicID:
		r.Coordinate(&groups.EndTransaction{Number: p.Number, Marker: m}, func(a groups.Answer) { respond(a.Refused()) })
	default:
		r.send(p, markKind.newCall(m, func(a partitions.MarkerAnswer) {
			r.noteMarker(p, a.Err)
			respond(a.Err)
		}))
	}
}

type markRequest = replicaCall[partitions.Marker, partitions.MarkerAnswer]

var markKind = callKind[partitions.Marker, partitions.MarkerAnswer]{
	requestKind: requestKind{number: reqMark, writes: always, collect: collectMarked},

	requestNumber: func(req *partitions.Marker) *partitions.Request { return &req.Request },
	passTo:        (*replica.Replica).Mark,
	errorResponse: func(err error) partitions.MarkerAnswer { return partitions.MarkerAnswer{Err: err} },
	outcome:       func(resp partitions.MarkerAnswer) (id.Term, error) { return 0, resp.Err },
	// An applied marker is valid whichever leader reports it.
	rejectStale: func(_ *route, resp partitions.MarkerAnswer) partitions.MarkerAnswer { return resp },

	requestBytes:   4*8 + 1,
	encodeRequest:  appendMarker,
	decodeRequest:  decodeMarker,
	encodeResponse: func(head peerRequest, resp partitions.MarkerAnswer) []byte { return head.responseFrame(resp.Err, 0) },
	decodeResponse: func(r *frameReader) (partitions.MarkerAnswer, error) {
		resp := partitions.MarkerAnswer{Err: r.error()}
		return resp, r.end("marked")
	},
}

func collectMarked(p *partition, out replica.Outbox) {
	for _, resp := range out.Marked {
		if q, ok := p.finish(resp.Request).(*markRequest); ok {
			q.respond(resp)
		}
	}
}

func appendMarker(b []byte, m partitions.Marker) []byte {
	b = appendNumbers(b, int64(m.Producer), int64(m.Epoch), int64(m.Number), int64(m.CoordinatorTerm))
	return appendBool(b, m.Commit)
}

func decodeMarker(r frameReader) (partitions.Marker, error) {
	producer, epoch := id.Producer(r.u64()), int64(r.u64())
	m := partitions.Marker{
		Producer: producer, Epoch: int16(epoch), Number: partitions.TransactionNumber(r.u64()),
		CoordinatorTerm: id.Term(r.u64()), Commit: r.bool(),
	}
	if int64(m.Epoch) != epoch {
		return m, r.malformed("mark")
	}
	return m, r.end("mark")
}
