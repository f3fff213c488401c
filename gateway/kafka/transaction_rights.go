package kafka

import (
	"cmp"

	"troupe/gateway/exchange"
)

// checkTransaction returns *access.Denied if the request may not name a transactional id.
func (c *call) checkTransaction(transactionalID string) error {
	cfg := &c.session.cfg
	return cfg.Identity.CheckTransaction(cfg.Broker.Catalog().Security, c.api.needs, transactionalID)
}

func (c *call) checkTransactionAndGroup(transactionalID, group string) error {
	return cmp.Or(c.checkTransaction(transactionalID), c.checkGroup(group))
}

// allowedTransaction reports whether a catalog lets the request name a transactional id.
func allowedTransaction(seen exchange.CatalogView, transactionalID string) bool {
	return seen.Identity.CheckTransaction(seen.Security, seen.Needs, transactionalID) == nil
}
