package gateway

import (
	"encoding/binary"
	"errors"

	"troupe/gateway/protocol"
)

// guessProtocol names the protocol of a client whose first bytes, read as a frame length, caused
// err, and returns advice for the log. It returns "" if it cannot tell. A TLS handshake begins with
// 22 and the major version 3, and an HTTP request with its method.
func guessProtocol(err error) (name, next string) {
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

// warnWrongProtocol logs a client that speaks another protocol. Such a client only sees its
// connection closed, and seldom reports why.
func (c *connection) warnWrongProtocol(err error) {
	name, next := guessProtocol(err)
	if name == "" {
		return
	}
	c.server.warnRateLimited(name, func(clients int) {
		c.server.log.Warn("client used the wrong protocol for this listener", "client", c.conn.RemoteAddr().String(),
			"protocol", name, "listener", c.conn.LocalAddr().String(), "clients", clients, "next", next)
	})
}
