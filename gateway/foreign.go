package gateway

import (
	"encoding/binary"
	"errors"

	"troupe/gateway/protocol"
)

// foreign names the protocol of a client whose first bytes, read as the length of a frame, gave err; "" if it cannot be told. A TLS handshake
// begins with 22 and the version's major number 3, a request of HTTP with its method.
func foreign(err error) (name, next string) {
	var length *protocol.LengthError
	if !errors.As(err, &length) {
		return "", ""
	}
	first := binary.BigEndian.AppendUint32(nil, length.Announced)
	if first[0] == 22 && first[1] == 3 {
		return "TLS", "this listener does not use TLS; disable TLS in the client " +
			"(Kafka clients: security.protocol=PLAINTEXT)"
	}
	switch string(first) {
	case "GET ", "HEAD", "POST", "PUT ", "OPTI", "CONN", "PRI ":
		return "HTTP", "this listener does not serve HTTP; send HTTP requests to the --http address"
	}
	return "", ""
}

// warnOfForeign tells the log of a client that speaks another protocol: such a client sees its connection closed, and seldom says why.
func (c *connection) warnOfForeign(err error) {
	name, next := foreign(err)
	if name == "" {
		return
	}
	c.server.warnOf(name, func(clients int) {
		c.server.log.Warn("client used the wrong protocol for this listener", "client", c.conn.RemoteAddr().String(),
			"protocol", name, "listener", c.conn.LocalAddr().String(), "clients", clients, "next", next)
	})
}
