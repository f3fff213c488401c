package kafka

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
)

// fetchResponse is the response to a fetch. It is encoded here, because kmsg would copy the batches
// into the frame instead of passing them to the socket in place.
type fetchResponse struct {
	request  *kmsg.FetchRequest
	session  *sessionFetch        // nil if the request has no session
	parts    []exchange.FetchPart // in the order of the request, or of session.members
	code     int16                // of the whole request
	throttle int32                // milliseconds
	// otherRack is set if the client has a rack, and this broker is not in it.
	otherRack *rackRouter
}

// writer builds a frame from pieces: the slices passed to put, and the bytes that it encodes
// between them.
type writer struct {
	frame    protocol.Frame
	piece    []byte // not in the frame yet
	flexible bool
}

func (w *writer) int16(v int16) { w.piece = binary.BigEndian.AppendUint16(w.piece, uint16(v)) }
func (w *writer) int32(v int32) { w.piece = binary.BigEndian.AppendUint32(w.piece, uint32(v)) }
func (w *writer) int64(v int64) { w.piece = binary.BigEndian.AppendUint64(w.piece, uint64(v)) }

// length writes how many elements, or bytes, follow.
func (w *writer) length(n int) {
	if w.flexible {
		w.piece = binary.AppendUvarint(w.piece, uint64(n)+1)
		return
	}
	w.int32(int32(n))
}

// null writes a null list.
func (w *writer) null() {
	if w.flexible {
		w.piece = append(w.piece, 0)
		return
	}
	w.int32(-1)
}

func (w *writer) text(s string) {
	if w.flexible {
		w.length(len(s))
	} else {
		w.int16(int16(len(s)))
	}
	w.piece = append(w.piece, s...)
}

// topic writes a topic's name or ID, depending on the version of Produce or Fetch.
func (w *writer) topic(version int16, name string, uuid [16]byte) {
	if version >= topicIDsFrom {
		w.piece = append(w.piece, uuid[:]...)
		return
	}
	w.text(name)
}

// nullText writes a null string.
func (w *writer) nullText() {
	if w.flexible {
		w.piece = append(w.piece, 0)
		return
	}
	w.int16(-1)
}

// noTags ends a structure.
func (w *writer) noTags() {
	if w.flexible {
		w.piece = append(w.piece, 0)
	}
}

// leader ends a partition with one tagged field (tag 1, 9 bytes): the current leader and its epoch.
func (w *writer) leader(number, epoch int32) {
	w.piece = append(w.piece, 1, 1, 9)
	w.int32(number)
	w.int32(epoch)
	w.piece = append(w.piece, 0) // no tagged fields in there
}

// divergence ends a partition with one tagged field (tag 0, 13 bytes): the diverging epoch and its end.
func (w *writer) divergence(d divergence) {
	w.piece = append(w.piece, 1, 0, 13)
	w.int32(d.epoch)
	w.int64(d.end)
	w.noTags()
}

// storageErrorFrom is the first version of Fetch whose clients know KAFKA_STORAGE_ERROR.
const storageErrorFrom = 6

// endpointsFrom is the first version of Fetch whose response has the addresses of hinted leaders.
const endpointsFrom = 16

// endpoints ends a Fetch response with one tagged field, number 0: the addresses of brokers.
func (w *writer) endpoints(brokers []Broker) {
	field := writer{flexible: true}
	field.brokers(brokers)
	w.piece = binary.AppendUvarint(append(w.piece, 1, 0), uint64(len(field.piece)))
	w.piece = append(w.piece, field.piece...)
}

// brokers writes a list of brokers with their addresses.
func (w *writer) brokers(brokers []Broker) {
	w.length(len(brokers))
	for _, b := range brokers {
		w.int32(b.Number)
		w.text(b.Host)
		w.int32(b.Port)
		if b.Rack == "" {
			w.nullText()
		} else {
			w.text(b.Rack)
		}
		w.noTags()
	}
}

// put appends slices to the frame without copying them. It merges those that adjoin.
func (w *writer) put(parts [][]byte) {
	if len(parts) == 0 {
		return
	}
	w.cut()
	run := parts[0]
	for _, part := range parts[1:] {
		if adjoins(run, part) {
			run = run[:len(run)+len(part)]
		} else {
			w.frame, run = append(w.frame, run), part
		}
	}
	w.frame = append(w.frame, run)
}

// adjoins reports whether b directly follows a within a's capacity, as the small batches of a read
// from disk do.
func adjoins(a, b []byte) bool {
	rest := a[len(a):cap(a)]
	return len(b) > 0 && len(b) <= len(rest) && &rest[0] == &b[0]
}

// cut moves the current piece into the frame. Later appends do not overwrite it.
func (w *writer) cut() {
	w.frame = append(w.frame, w.piece)
	w.piece = w.piece[len(w.piece):]
}

// frame encodes the response in the version of its request, 4 to 18.
func (a *fetchResponse) frame(c *call) protocol.Frame {
	version := a.request.Version
	w, h := writer{piece: c.header(), flexible: c.flexible()}, hints{session: c.session}
	code, session := a.code, int32(noSession)
	var changed []listed
	if a.session != nil {
		var current bool
		changed, current = a.session.changes(a)
		if !current {
			code = codeInvalidSessionEpoch
		}
		session = a.session.session.id
	}
	c.trackError(code, "")
	w.frame = make(protocol.Frame, 0, a.pieces())
	w.int32(max(a.throttle, c.quota.ThrottleMillis()))
	if version >= 7 {
		w.int16(code)
		w.int32(session)
	}
	if a.session != nil || code != codeNone {
		a.changedTopics(&w, c, &h, changed)
	} else {
		a.requestedTopics(&w, c, &h)
	}
	if version >= endpointsFrom && len(h.named) > 0 {
		w.endpoints(h.named)
	} else {
		w.noTags()
	}
	w.cut()
	binary.BigEndian.PutUint32(w.frame[0], uint32(w.frame.Len()-4))
	return w.frame
}

// pieces returns about how many slices the frame has.
func (a *fetchResponse) pieces() int {
	n := 1
	for i := range a.parts {
		var previous []byte
		for _, b := range a.parts[i].Batches {
			if !adjoins(previous, b) {
				n++
			}
			previous = b
		}
		if previous != nil {
			n++
		}
	}
	return n
}

// requestedTopics encodes every partition of a request without a session.
func (a *fetchResponse) requestedTopics(w *writer, c *call, h *hints) {
	w.length(len(a.request.Topics))
	rest := a.parts
	for i := range a.request.Topics {
		t := &a.request.Topics[i]
		w.topic(a.request.Version, t.Topic, t.TopicID)
		w.length(len(t.Partitions))
		for j := range t.Partitions {
			a.finishPart(&rest[j], t.Partitions[j].CurrentLeaderEpoch)
			c.trackError(a.partition(w, c, h, t.Partitions[j].Partition, &rest[j]), t.Topic)
		}
		rest = rest[len(t.Partitions):]
		w.noTags()
	}
}

// changedTopics encodes partitions of a session, which are ordered by topic.
func (a *fetchResponse) changedTopics(w *writer, c *call, h *hints, changed []listed) {
	topics := 0
	for i := range changed {
		if i == 0 || changed[i].topic != changed[i-1].topic {
			topics++
		}
	}
	w.length(topics)
	for len(changed) > 0 {
		t, n := changed[0].topic, 1
		for n < len(changed) && changed[n].topic == t {
			n++
		}
		w.topic(a.request.Version, t.name, t.uuid)
		w.length(n)
		for _, p := range changed[:n] {
			if code := a.partition(w, c, h, p.number, p.part); code != codeNone {
				c.trackError(code, a.session.nameOf(t))
			}
		}
		changed = changed[n:]
		w.noTags()
	}
}

// finishPart checks the client's leader epoch against the leader's response.
func (a *fetchResponse) finishPart(p *exchange.FetchPart, leaderEpoch int32) {
	_, redirected := p.Err.(readReplica)
	_, diverged := p.Err.(divergence)
	if err := checkEpoch(leaderEpoch, p.Term); (p.Err == nil || redirected || diverged) && err != nil {
		p.Err, p.Batches = err, nil
	}
	if a.otherRack != nil && len(p.Batches) > 0 { // so the offset is in range
		if err := a.otherRack.returnToLeader(p.Partition, a.request.Version, leaderEpoch); err != nil {
			p.Err, p.Batches = err, nil
		}
	}
}

// partition encodes a finished part. An error beside batches is left for the client's next fetch,
// because clients ignore the records of a partition that has an error. It returns the error code.
func (a *fetchResponse) partition(w *writer, c *call, h *hints, number int32, p *exchange.FetchPart) int16 {
	version, batches, code := a.request.Version, p.Batches, codeNone
	preferred, redirected := p.Err.(readReplica)
	if !redirected {
		preferred = noReadReplica
	}
	diverging, diverged := p.Err.(divergence)
	if len(batches) == 0 && !redirected && !diverged {
		code = c.readCode(p.Err)
	}
	if code == codeStorageError && version < storageErrorFrom {
		code = codeNotLeader
	}
	w.int32(number)
	w.int16(code)
	w.int64(int64(p.HighWatermark))
	w.int64(int64(p.Withheld.StableOffset(p.HighWatermark)))
	if version >= 5 {
		w.int64(int64(p.LogStart))
	}
	if a.request.IsolationLevel == readCommitted {
		w.length(0) // of aborted transactions: their batches are left out, so the client has none to drop
	} else {
		w.null()
	}
	if version >= 11 {
		w.int32(int32(preferred))
	}
	bytes := 0
	for _, b := range batches {
		bytes += len(b)
	}
	w.length(bytes)
	w.put(batches)
	if diverged && w.flexible {
		w.divergence(diverging)
		return code
	}
	if code == codeNotLeader || code == codeFencedLeaderEpoch {
		if leader, epoch, ok := h.leader(p.Partition); ok && w.flexible {
			w.leader(leader.Number, epoch)
			return code
		}
	}
	w.noTags()
	return code
}
