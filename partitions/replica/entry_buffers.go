package replica

import (
	"slices"
	"sort"

	pb "go.etcd.io/raft/v3/raftpb"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// entryBuffers holds the replica's reference to each Buffer with a batch that it has proposed or received.
//
// The reference is released after the tail has evicted the entry. Only applied entries are evicted,
// and Raft applies only durable ones, so the log has finished with it. Any other reader has its own
// reference. The buffers of entries that are replaced are never released, because a write may still
// be using them.
//
// Invariant: held is ordered by index.
type entryBuffers struct {
	get  func(size int) partitions.Buffer // nil: every entry is allocated
	held []heldBuffer
	// arrived are the appends in Buffers that Raft has got since the last Outbox.
	arrived []arrivedAppend
}

type arrivedAppend struct {
	entries []*pb.Entry
	buffer  partitions.Buffer
}

type heldBuffer struct {
	index      id.Index
	base, next id.Offset
	buffer     partitions.Buffer
}

func newEntryBuffers(o Options) entryBuffers {
	if !o.Log.CopiesPayloads() || o.Fold != nil {
		return entryBuffers{}
	}
	return entryBuffers{get: o.Buffers}
}

// encode returns the data of a batch's entry, and its Buffer if it has one.
func (b *entryBuffers) encode(at id.Timestamp, payload []byte) ([]byte, partitions.Buffer) {
	if b.get != nil {
		if buffer := b.get(entryHeaderSize + len(payload)); buffer != nil {
			data := encodeEntry(buffer.Bytes(), partitions.EntryBatch, at, payload)
			return data[:len(data):len(data)], buffer
		}
	}
	return encodeEntry(nil, partitions.EntryBatch, at, payload), nil
}

// hold records the Buffer of a proposal, which may be nil.
func (b *entryBuffers) hold(q *proposal, buffer partitions.Buffer) {
	if buffer != nil {
		b.held = append(b.held, heldBuffer{index: q.index, base: q.base, next: q.next, buffer: buffer})
	}
}

// In returns a parsed message together with the Buffer that holds its bytes, which may be nil. Step takes over one
// reference.
func (m Message) In(buffer partitions.Buffer) Message {
	m.buffer = buffer
	return m
}

// arrive takes over the reference of a message that Raft has got. The state keeps parts of entries other than
// batches, so a Buffer with one is never released.
func (b *entryBuffers) arrive(m Message) {
	if m.buffer == nil || b.get == nil {
		return
	}
	if !slices.ContainsFunc(m.raft.Entries, func(e *pb.Entry) bool { return fromRaft(e).Type != partitions.EntryBatch }) {
		b.arrived = append(b.arrived, arrivedAppend{m.raft.Entries, m.buffer})
	}
}

// holdArrived exchanges the references of the appends for one for each entry that the log has taken from them.
// Raft must be drained.
func (b *entryBuffers) holdArrived(t *tail) {
	for _, a := range b.arrived {
		for _, e := range a.entries {
			index := id.Index(e.GetIndex())
			if item := t.at(index); item != nil && item.payload != nil && &item.raft.Data[0] == &e.Data[0] {
				a.buffer.Retain()
				b.held = append(b.held, heldBuffer{index: index, base: item.base, next: item.next, buffer: a.buffer})
			}
		}
		a.buffer.Release()
	}
	b.arrived = slices.Delete(b.arrived, 0, len(b.arrived))
}

// abandon leaves all buffers to the garbage collector. It must be called before entries are replaced.
func (b *entryBuffers) abandon() { b.held, b.arrived = nil, nil }

func (b *entryBuffers) check() {
	for i := 1; i < len(b.held); i++ {
		if before, h := &b.held[i-1], &b.held[i]; h.index <= before.index || h.base < before.next {
			panic(&partitions.InvariantError{Invariant: "the held buffers must be in the order of the log", Got: h.index, Want: before.index + 1})
		}
	}
}

// releaseBelow releases the buffers of the entries below an index.
func (b *entryBuffers) releaseBelow(index id.Index) {
	for len(b.held) > 0 && b.held[0].index < index {
		b.held[0].buffer.Release()
		b.held[0] = heldBuffer{}
		if b.held = b.held[1:]; len(b.held) == 0 {
			b.held = nil
		}
	}
}

// leaseEntries returns a Lease on the buffers of consecutive entries, or nil if they have none.
func (b *entryBuffers) leaseEntries(entries []*pb.Entry) partitions.Lease {
	if len(b.held) == 0 || len(entries) == 0 {
		return nil
	}
	first := id.Index(entries[0].GetIndex())
	return lease(b.held[b.search(func(h *heldBuffer) bool { return h.index >= first }):b.search(
		func(h *heldBuffer) bool { return h.index >= first+id.Index(len(entries)) })])
}

// leaseOffsets returns a Lease on the buffers of the batches with an offset in [from, until), or
// nil if they have none.
func (b *entryBuffers) leaseOffsets(from, until id.Offset) partitions.Lease {
	lo := b.search(func(h *heldBuffer) bool { return h.next > from })
	hi := b.search(func(h *heldBuffer) bool { return h.base >= until })
	return lease(b.held[lo:max(lo, hi)])
}

func (b *entryBuffers) search(reached func(*heldBuffer) bool) int {
	return sort.Search(len(b.held), func(i int) bool { return reached(&b.held[i]) })
}

// bufferLease is one reader's references to some buffers.
type bufferLease struct{ buffers []partitions.Buffer }

func lease(held []heldBuffer) partitions.Lease {
	if len(held) == 0 {
		return nil
	}
	l := &bufferLease{buffers: make([]partitions.Buffer, len(held))}
	for i, h := range held {
		h.buffer.Retain()
		l.buffers[i] = h.buffer
	}
	return l
}

// Release implements Lease. A second call does nothing.
func (l *bufferLease) Release() {
	for _, b := range l.buffers {
		b.Release()
	}
	l.buffers = nil
}

// leaseOutbox gives the outbox's appends and fetch responses their references, and then releases
// the buffers that the tail has evicted. Raft must hold no unsent append: it is drained, or has no
// peer.
func (r *Replica) leaseOutbox() {
	r.buffers.holdArrived(&r.log.tail)
	if len(r.buffers.held) == 0 {
		return
	}
	for i := range r.outbox.Messages {
		m := &r.outbox.Messages[i]
		m.lease = r.buffers.leaseEntries(m.raft.GetEntries())
	}
	for i := range r.outbox.Fetched {
		if a := &r.outbox.Fetched[i]; len(a.Batches) > 0 {
			a.Lease = r.buffers.leaseBatches(a.Batches)
		}
	}
	r.buffers.releaseBelow(r.log.tail.first)
}

// leaseBatches returns a Lease on the buffers of batches from the tail, or nil if they have none.
func (b *entryBuffers) leaseBatches(batches [][]byte) partitions.Lease {
	if len(b.held) == 0 || len(batches) == 0 {
		return nil
	}
	first, firstErr := batch.ParseHeader(batches[0])
	last, lastErr := batch.ParseHeader(batches[len(batches)-1])
	if firstErr != nil || lastErr != nil {
		return lease(b.held)
	}
	return b.leaseOffsets(first.BaseOffset, last.NextOffset())
}

// keptBatches is cachedBatches for a reader that may keep them for any time. Their buffers are never
// reused.
func (r *Reads) keptBatches(f partitions.Fetch, until id.Offset) (batches [][]byte, ok bool) {
	batches, ok = r.cachedBatches(f, until)
	r.buffers.leaseBatches(batches)
	return batches, ok
}

// Lease holds the memory of the message's entries, or is nil. The sender of a message from an
// Outbox may release it when nothing reads the message any more.
func (m Message) Lease() partitions.Lease { return m.lease }
