package kafka

import (
	"time"

	"troupe/gateway/exchange"
)

// The methods that wait for memory block. Only Take and handlers may call them, never a broker
// completion. The connection's later requests are not executed meanwhile: their responses could
// not be written, and would keep the memory that this one waits for.

// tryReserve takes more bytes from the shared budget, and reports whether they were available.
func (c *call) tryReserve(bytes int) bool { return c.count(bytes, c.hold.Try(bytes)) }

// reserve waits for the memory of a response, and reports whether it got it.
func (c *call) reserve(bytes int) bool {
	return c.count(bytes, c.hold.AwaitResponse(bytes, c.awaitMemory))
}

// reserveDecoding waits for the memory of the decoded request, and reports whether it got it.
func (c *call) reserveDecoding(bytes int) bool {
	return c.count(bytes, c.hold.AwaitRequest(bytes, c.awaitMemory))
}

// reserveRecords waits for the memory of a fetch's records, as long as the fetch would wait for
// records. It returns the reserved bytes, which are 0 if it got none.
func (c *call) reserveRecords(maxBytes int, until time.Duration) int {
	cfg := &c.session.cfg
	bytes := c.hold.AwaitRecords(cfg.Limits.FetchReserve(maxBytes), func(granted <-chan struct{}) {
		await(cfg, granted, until-cfg.Broker.Now().Elapsed)
	})
	c.count(bytes, true)
	return bytes
}

// awaitMemory is the exchange.Block of requests other than fetches.
func (c *call) awaitMemory(granted <-chan struct{}) {
	await(&c.session.cfg, granted, c.session.cfg.Limits.WriteTime)
}

func await(cfg *exchange.ConnConfig, granted <-chan struct{}, timeout time.Duration) {
	if cfg.Await != nil && timeout > 0 {
		cfg.Await(granted, timeout)
	}
}

// count adds the bytes of a successful reservation to what Take returns, and returns ok.
func (c *call) count(bytes int, ok bool) bool {
	if ok && !c.waited { // the connection counts only what Take returns
		c.reserved += bytes
	}
	return ok
}
