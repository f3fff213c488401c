package gateway

import (
	"cmp"
	"crypto/tls"
)

// tlsConfig returns the configuration for this connection's handshake.
//
// Kafka's protocol has no error for a revoked certificate, and its clients reconnect indefinitely
// when a connection is merely closed. They do report a failed handshake, so that is where such a
// listener rejects the certificate. The native protocol returns an error with the reason instead.
func (c *connection) tlsConfig() *tls.Config {
	base := c.port.TLS
	if c.port.protocol.ExplainsRevocation() {
		return base
	}
	config := base.Clone()
	config.GetConfigForClient = func(hello *tls.ClientHelloInfo) (current *tls.Config, err error) {
		if base.GetConfigForClient != nil {
			if current, err = base.GetConfigForClient(hello); err != nil {
				return nil, err
			}
		}
		current = cmp.Or(current, base).Clone()
		verify := current.VerifyConnection
		current.VerifyConnection = func(state tls.ConnectionState) error { // also called for resumed sessions
			broker, client := c.server.broker, c.port.policy.Begin(c.securePeer(state))
			if revoked := client.Revoked(broker.Catalog().Security); revoked != nil {
				client.AuditRevoked(broker.Now().Elapsed, revoked)
				return revoked
			}
			if verify != nil {
				return verify(state)
			}
			return nil
		}
		return current, nil
	}
	return config
}
