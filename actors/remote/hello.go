package remote

import (
	"encoding/binary"
	"fmt"
	"io"

	"troupe/partitions/id"
)

// A hello is the first thing that each side of a connection sends. The dialer goes first. Big endian:
//
//	 0       4         5      6        8
//	+-------+---------+------+--------+------+
//	| magic | version | kind | length | body |
//	+-------+---------+------+--------+------+
//
// magic is F5 'T' 'R' 'L'. The magic and the version keep their positions in all future versions, so
// that a newer broker is not mistaken for another program. A rejection tells it this broker's version.
//
// The body of a rejection is its reason, as text. Any other kind has this one:
//
//	 0         8      16            24      32      40   48
//	+---------+------+-------------+-------+-------+----+
//	| cluster | node | incarnation | nonce | epoch | to |
//	+---------+------+-------------+-------+-------+----+
const (
	helloVersion   = 3
	helloHeader    = 8
	helloBody      = 48
	maxReasonBytes = 1 << 10
)

// protocolName is helloVersion's name in ALPN.
const protocolName = "troupe/3"

var helloMagic = [4]byte{0xF5, 'T', 'R', 'L'}

// http2Start is how the plain connections of versions 1 and 2 begin, which used HTTP/2.
var http2Start = [4]byte{'P', 'R', 'I', ' '}

type helloKind uint8

const (
	helloMain     helloKind = iota + 1 // opens a main connection
	helloBulk                          // opens a bulk connection
	helloAccepted                      // the dialed broker's response
	helloRejected
	helloDisowned // a rejection for errTwin, on which the dialer can act
)

func (k helloKind) rejects() bool { return k == helloRejected || k == helloDisowned }

type hello struct {
	kind helloKind
	from Identity
	// to is the node that the sender means to reach. A node's address may belong to another broker by
	// now, and the misdirected connection must not replace the dialer's real one to that broker.
	to     id.Node
	reason string // only in a rejection, which has neither from nor to
}

func (h hello) encode() []byte {
	be := binary.BigEndian
	b := append(append(make([]byte, 0, helloHeader+helloBody), helloMagic[:]...), helloVersion, byte(h.kind))
	if h.kind.rejects() {
		reason := h.reason[:min(len(h.reason), maxReasonBytes)]
		return append(be.AppendUint16(b, uint16(len(reason))), reason...)
	}
	b = be.AppendUint16(b, helloBody)
	for _, n := range [...]uint64{
		uint64(h.from.Cluster), uint64(h.from.Node), h.from.Incarnation, h.from.Nonce, uint64(h.from.Epoch), uint64(h.to),
	} {
		b = be.AppendUint64(b, n)
	}
	return b
}

// readHello reads a hello, and nothing beyond it. It returns errHandshake if that is malformed, errVersion
// for another version, and otherwise r's error.
func readHello(r io.Reader) (hello, error) {
	be := binary.BigEndian
	var header [helloHeader]byte
	if _, err := io.ReadFull(r, header[:]); err != nil {
		return hello{}, err
	}
	h, length := hello{kind: helloKind(header[5])}, int(be.Uint16(header[6:]))
	switch magic, version := [4]byte(header[:]), header[4]; {
	case magic == http2Start:
		return hello{}, fmt.Errorf("the peer uses an older peer protocol than version %d: %w", helloVersion, errVersion)
	case magic != helloMagic:
		return hello{}, fmt.Errorf("either the remote process is not a broker, or it uses TLS while this broker "+
			"does not: %w", errHandshake)
	case version != helloVersion:
		return hello{}, fmt.Errorf("the peer uses peer protocol version %d, but this broker supports only version %d: %w",
			version, helloVersion, errVersion)
	case h.kind < helloMain || h.kind > helloDisowned || length > maxReasonBytes || !h.kind.rejects() && length != helloBody:
		return hello{}, fmt.Errorf("the peer's handshake is malformed: %w", errHandshake)
	}
	body := make([]byte, length)
	if _, err := io.ReadFull(r, body); err != nil {
		return hello{}, fmt.Errorf("the peer's handshake is incomplete: %w: %w", err, errHandshake)
	}
	if h.kind.rejects() {
		h.reason = string(body)
		return h, nil
	}
	h.from = Identity{
		Cluster: id.Cluster(be.Uint64(body)), Node: id.Node(be.Uint64(body[8:])),
		Incarnation: be.Uint64(body[16:]), Nonce: be.Uint64(body[24:]), Epoch: id.Epoch(be.Uint64(body[32:])),
	}
	h.to = id.Node(be.Uint64(body[40:]))
	if !h.from.complete() {
		return hello{}, fmt.Errorf("the peer's handshake lacks its cluster id, broker id or incarnation: %w", errHandshake)
	}
	return h, nil
}
