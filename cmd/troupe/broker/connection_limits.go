package broker

import (
	"sync/atomic"

	"troupe/gateway"
)

// operatorConnections is how many native clients can connect after Kafka clients have used up the limits,
// so that the operator is not locked out. They fit in reservedFiles.
const operatorConnections = 8

// connectionLimits reports on the gateway to the node, which starts before it.
type connectionLimits struct {
	server atomic.Pointer[gateway.Server]
}

func (c *connectionLimits) problems() []string {
	if s := c.server.Load(); s != nil {
		return s.Problems()
	}
	return nil
}
