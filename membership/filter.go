package membership

import (
	"bytes"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/memberlist"
)

// filter sits between memberlist and serf, and drops the messages that brokers never send. Serf
// would otherwise act on user events and queries, queries that change the gossip keys, relay
// messages, and forged leave messages that make all members forget a live broker.
type filter struct{ memberlist.Delegate }

// The first byte of the two kinds of message that brokers do send.
const (
	leaveMessage = 0
	joinMessage  = 1
)

// NotifyMsg implements memberlist.Delegate.
func (f filter) NotifyMsg(message []byte) {
	switch {
	case len(message) == 0:
		return
	case message[0] == joinMessage, message[0] == leaveMessage && !prunes(message[1:]):
		f.Delegate.NotifyMsg(message)
	}
}

// prunes reports whether a leave message asks the others to forget its node. It decodes the message
// as serf does, because serf accepts several encodings.
func prunes(message []byte) bool {
	var leave struct {
		LTime uint64
		Node  string
		Prune bool
	}
	err := codec.NewDecoder(bytes.NewReader(message), new(codec.MsgpackHandle)).Decode(&leave)
	return err != nil || leave.Prune
}
