package simulation

import (
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/schemas"
)

// hostedSchemaTimeout ends a request whose broker has gone down.
const hostedSchemaTimeout = 10 * time.Second

// Catalog implements hosting.SchemaHost.
func (h *host) Catalog() *catalog.State { return h.world.operator.catalog() }

// Schemas implements hosting.SchemaHost.
func (h *host) Schemas(req schemas.Request, done func(schemas.Response)) {
	answered := false
	once := func(resp schemas.Response) {
		if !answered {
			answered = true
			done(resp)
		}
	}
	h.After(hostedSchemaTimeout, func() { once(schemas.Response{Err: partitions.ErrOutcomeUnknown}) })
	for _, b := range h.world.cluster.brokers {
		if b.Up() && !b.instance.paused {
			b.node.Router().Schemas(req, once)
			return
		}
	}
}
