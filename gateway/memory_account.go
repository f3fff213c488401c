package gateway

import "troupe/gateway/exchange"

// memoryAccount is the account in the shared budget that a connection's requests are charged to:
// that of the logged-in user, or else that of the client's address.
type memoryAccount struct {
	user  string
	inner *exchange.Account // nil before the first request
}

// hold returns the hold of the next request. A login moves the connection to the user's account.
func (a *memoryAccount) hold(c *connection) *exchange.Hold {
	if user := c.client.User(); a.inner == nil || user != a.user {
		a.close()
		a.user, a.inner = user, c.server.shared.Bytes.Account(accountName(user, c.address))
	}
	return a.inner.Hold()
}

func accountName(user, address string) string {
	if user != "" {
		return "user " + user
	}
	return "address " + address
}

func (a *memoryAccount) close() {
	if a.inner != nil {
		a.inner.Close()
	}
}
