package gateway

import "troupe/gateway/exchange"

// Broker is the interface through which a Session executes requests: see package exchange.
type Broker = exchange.Broker

// Limits bound what clients can make the gateway hold or wait for: see package exchange.
type Limits = exchange.Limits

// ErrLimits is returned by Limits.Validate for limits that contradict one another.
var ErrLimits = exchange.ErrLimits
