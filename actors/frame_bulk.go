package actors

import "encoding/binary"

// connection is one of the two connections to another broker.
type connection uint8

const (
	mainConnection connection = iota
	bulkConnection
	connections
)

// barrier is a position in what a broker has sent over one connection. The other broker echoes it in
// a receipt, over its main connection. Every earlier frame has then been delivered, or is lost.
//
//	20 barrier     incarnation u64 of its sender | bulk connection bool | position u64
//	21 receipt     the same
//	22 bulk chunk  like 6, over the bulk connection
type barrier struct {
	incarnation uint64
	on          connection
	position    uint64
}

const barrierBytes = 8 + 1 + 8

// frame encodes a frameBarrier or a frameReceipt.
func (b barrier) frame(kind byte) []byte {
	out := binary.LittleEndian.AppendUint64(startFrame(kind, barrierBytes), b.incarnation)
	return binary.LittleEndian.AppendUint64(append(out, byte(b.on)), b.position)
}

func (r *frameReader) barrier() (barrier, error) {
	b := barrier{incarnation: r.u64()}
	if r.bool() {
		b.on = bulkConnection
	}
	b.position = r.u64()
	return b, r.end("barrier")
}

func (p chunk) bulkFrame() []byte {
	frame := p.frame()
	frame[1] = frameBulkChunk
	return frame
}

// receiveBarrier handles a barrier or a receipt. If the queue is full, the barrier is sent again.
func (p *peer) receiveBarrier(kind byte, body *frameReader) error {
	b, err := body.barrier()
	switch {
	case err != nil:
	case kind == frameBarrier:
		p.post(encodedFrame(b.frame(frameReceipt)))
	case b.incarnation == p.shared.incarnation:
		p.post(receipt(b))
	}
	return err
}

// receipt is a barrier of this broker that has come back.
type receipt barrier

func (receipt) weight() int64 { return barrierBytes }

func (r receipt) deliver(c *peerSender) { c.bulk.confirm(r.on, r.position) }
