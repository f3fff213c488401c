package membership

import (
	"encoding/binary"
	"net/netip"
	"time"

	"github.com/hashicorp/memberlist"

	"troupe/partitions/id"
)

// A notice is a message from a broker to one gossip address. It is sent over both UDP and TCP, because
// a cluster also forms on a network that drops UDP. It is encrypted like all gossip, is not relayed,
// and may be lost, repeated or reordered. Big endian:
//
//	 0      1         9      17         25      33
//	+------+---------+------+----------+-------+
//	| 0x80 | cluster | node | reserved | nonce |    Reservation
//	+------+---------+------+----------+-------+
//	| 0x81 | cluster | node | sender's ip:port ...  MissingBroker
//	+------+---------+------+-----------------
//	| 0x82 | cluster | node |                       outdatedStart
//	+------+---------+------+
//
// Serf's own messages start with a byte below 0x80.
const (
	reservationNotice   = 0x80
	missingBrokerNotice = 0x81
	outdatedNotice      = 0x82
	noticeHeaderBytes   = 17
	reservationBytes    = 33
)

// Reservation announces that the next start of a broker will have an incarnation above Reserved. Any
// other start of that broker up to Reserved runs on an outdated copy of its data directory.
type Reservation struct {
	Cluster  id.Cluster
	Node     id.Node
	Reserved uint64
	Nonce    uint64 // Nonce identifies the start that made the reservation.
}

// MissingBroker announces that another cluster is missing a broker at the recipient's address.
type MissingBroker struct {
	Cluster id.Cluster
	Node    id.Node // Node is the missing broker, or 0 if the sender knows only its address.
	From    string  // From is the sender's gossip address.
}

// outdatedStart announces that a start of a broker ends because its data directory is a copy.
type outdatedStart struct {
	cluster id.Cluster
	node    id.Node
}

func (o outdatedStart) encode() []byte { return noticeHeader(outdatedNotice, o.cluster, o.node) }

func noticeHeader(kind byte, cluster id.Cluster, node id.Node) []byte {
	be := binary.BigEndian
	return be.AppendUint64(be.AppendUint64([]byte{kind}, uint64(cluster)), uint64(node))
}

func (r Reservation) encode() []byte {
	be := binary.BigEndian
	return be.AppendUint64(be.AppendUint64(noticeHeader(reservationNotice, r.Cluster, r.Node), r.Reserved), r.Nonce)
}

func (m MissingBroker) encode() []byte {
	return append(noticeHeader(missingBrokerNotice, m.Cluster, m.Node), m.From...)
}

// decodeNotice returns a Reservation, a MissingBroker, an outdatedStart, or nil if b is invalid.
func decodeNotice(b []byte) any {
	be := binary.BigEndian
	if len(b) < noticeHeaderBytes || be.Uint64(b[1:]) == 0 {
		return nil
	}
	cluster, node := id.Cluster(be.Uint64(b[1:])), id.Node(be.Uint64(b[9:]))
	switch {
	case b[0] == reservationNotice && len(b) == reservationBytes:
		return Reservation{Cluster: cluster, Node: node, Reserved: be.Uint64(b[17:]), Nonce: be.Uint64(b[25:])}
	case b[0] == outdatedNotice && len(b) == noticeHeaderBytes:
		return outdatedStart{cluster, node}
	case b[0] == missingBrokerNotice && len(b) <= noticeHeaderBytes+MaxAddressBytes:
		from := string(b[noticeHeaderBytes:])
		if at, err := netip.ParseAddrPort(from); err == nil && at.Addr().Zone() == "" {
			return MissingBroker{Cluster: cluster, Node: node, From: from}
		}
	}
	return nil
}

// AnnounceReservation sends this broker's highest reserved incarnation to every live member. The
// reservation must be durable.
func (c *Cluster) AnnounceReservation(reserved uint64) {
	self := c.options.Self
	notice := Reservation{Cluster: c.ID(), Node: self.Node, Reserved: reserved, Nonce: self.Nonce}.encode()
	for _, m := range c.known.Load().Members() {
		if m.Alive && m.Node != self.Node {
			c.sendNotice(m.Gossip, notice)
		}
	}
}

// AnnounceMissing sends a MissingBroker notice to the last gossip address of a member.
func (c *Cluster) AnnounceMissing(node id.Node, address string) {
	c.sendNotice(address, MissingBroker{Cluster: c.ID(), Node: node, From: c.Gossip()}.encode())
}

// AnnounceOutdated tells the seeds and all members that this start ends because its data directory is a
// copy or is out of date.
func (c *Cluster) AnnounceOutdated() {
	for _, address := range c.others() {
		c.sendNotice(address, outdatedStart{c.ID(), c.options.Self.Node}.encode())
	}
}

func (c *Cluster) sendNotice(address string, notice []byte) {
	if c.keys == nil && !onLoopback(address) {
		return
	}
	repeat := noticeRepeat
	if notice[0] == missingBrokerNotice {
		repeat = missingRepeat * time.Duration(len(c.View().Members()))
	}
	c.streams.send(address, notice, repeat)
	if err := c.serf.Memberlist().SendToAddress(memberlist.Address{Addr: address}, notice); err != nil {
		c.log.Debug("cannot send a gossip notice", "address", address, "reason", err)
	}
}

// receiveNotice passes on reservations of the admitted start of a member, outdated starts in this
// cluster, and MissingBroker notices of other clusters.
func (c *Cluster) receiveNotice(b []byte) {
	switch n := decodeNotice(b).(type) {
	case Reservation:
		m, found := c.known.Load().Member(n.Node)
		admitted := found && m.Nonce == n.Nonce && m.Incarnation <= n.Reserved
		if admitted && n.Cluster == c.ID() && c.options.Reservation != nil {
			c.options.Reservation(n)
		}
	case outdatedStart:
		if n.cluster == c.ID() && c.options.Outdated != nil {
			c.options.Outdated(n.node)
		}
	case MissingBroker:
		if n.Cluster != c.ID() && c.options.MissingBroker != nil {
			c.options.MissingBroker(n)
		}
	}
}

// noticeDelegate takes notices out of the messages for serf.
type noticeDelegate struct {
	memberlist.Delegate
	receive func([]byte)
}

// NotifyMsg implements memberlist.Delegate.
func (d noticeDelegate) NotifyMsg(message []byte) {
	if len(message) > 0 && message[0] >= reservationNotice {
		d.receive(message)
		return
	}
	d.Delegate.NotifyMsg(message)
}
