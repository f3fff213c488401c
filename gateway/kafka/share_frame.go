package kafka

import (
	"cmp"
	"encoding/binary"

	"troupe/gateway/protocol"
)

// frame encodes the response to a ShareFetch or a ShareAcknowledge. As in a Fetch response, the batches
// are not copied.
func (r *shareRequest) frame() protocol.Frame {
	c := r.call
	w, h := writer{piece: c.header(), flexible: true}, hints{session: c.session}
	w.int32(max(r.throttleMillis, c.quota.ThrottleMillis()))
	c.trackError(w.outcome(c.shareRequestError(r.err)), "")
	if r.isFetch || c.version >= renewFrom {
		w.int32(int32(r.lockDuration.Milliseconds()))
	}
	rest, topics := r.parts, 0
	for i := range rest {
		if i == 0 || rest[i].topicID != rest[i-1].topicID {
			topics++
		}
	}
	w.length(topics)
	for len(rest) > 0 {
		n := 1
		for n < len(rest) && rest[n].topicID == rest[0].topicID {
			n++
		}
		w.piece = append(w.piece, rest[0].topicID[:]...)
		w.length(n)
		for i := range rest[:n] {
			r.partition(&w, &h, &rest[i])
		}
		rest = rest[n:]
		w.noTags()
	}
	w.brokers(h.named)
	w.noTags()
	w.cut()
	binary.BigEndian.PutUint32(w.frame[0], uint32(w.frame.Len()-4))
	return w.frame
}

func (r *shareRequest) partition(w *writer, h *hints, p *sharePart) {
	w.int32(p.number)
	code := codeNone
	switch {
	case p.fetches:
		code = w.outcome(r.call.shareFetchError(p.err))
	case r.isFetch:
		w.outcome(codeNone, nil)
	}
	ackCode := w.outcome(r.call.shareAckError(p.ackErr))
	r.call.trackError(cmp.Or(code, ackCode), p.topic)
	leader, epoch := int32(-1), int32(-1)
	if code == codeNotLeader || ackCode == codeNotLeader {
		if b, e, ok := h.leader(p.partition); ok {
			leader, epoch = b.Number, e
		}
	}
	w.int32(leader)
	w.int32(epoch)
	w.noTags()
	if r.isFetch {
		w.length(p.bytes())
		w.put(p.batches)
		w.length(len(p.acquired))
		for _, a := range p.acquired {
			w.int64(int64(a.First))
			w.int64(int64(a.Next - 1))
			w.int16(a.Count)
			w.noTags()
		}
	}
	w.noTags()
}

// outcome writes an error code and its message, and returns the code.
func (w *writer) outcome(code int16, message *string) int16 {
	w.int16(code)
	if message == nil {
		w.nullText()
	} else {
		w.text(*message)
	}
	return code
}
