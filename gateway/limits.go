package gateway

import "troupe/gateway/exchange"

// Limits bound what clients can make the gateway hold or wait for: see package exchange.
type Limits = exchange.Limits
