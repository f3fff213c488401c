package console

import (
	"troupe/gateway/access"
	"troupe/gateway/exchange"
)

// memory is what the console's conversations share. They all count as one client of the budget.
type memory struct {
	shared  *exchange.Shared
	account *exchange.Account
}

// ShareMemory charges the responses of later conversations to a budget.
func (c *Console) ShareMemory(b *exchange.Budget) {
	shared := exchange.NewShared(c.limits, 2)
	shared.Bytes = b
	c.memory.Store(&memory{shared, b.Account("console")})
}

// connConfig returns the configuration of a conversation. Its fetches reserve only what they read, so that small
// records can be shown while the broker is short of memory.
func (c *Console) connConfig(b exchange.Broker, identity *access.Identity) exchange.ConnConfig {
	m := c.memory.Load()
	return exchange.ConnConfig{
		Broker: b, Limits: c.limits.WithoutSocket(), Shared: m.shared, Account: m.account, ReserveLate: true, Identity: identity,
	}
}
