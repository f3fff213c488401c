package native

import (
	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
)

// The registry checks the permissions of each request itself.
var registryAPI = api{
	number: protocol.APIRegistry, ordering: afterChanges,
	needs: access.Needs{Anyone: true}, run: by((*Session).callRegistry),
}

// callRegistry passes a REST request to the schema registry.
func (s *Session) callRegistry(c call, r *protocol.RegistryRequest, _ exchange.CatalogView) {
	registry := exchange.RegistryOf(s.broker)
	if registry == nil {
		c.reject(protocol.NewError(protocol.CodeUnknownAPI, "this broker has no schema registry"))
		return
	}
	registry.CallRegistry(s.identity, r.Method, r.Path, r.Body, func(status int, body []byte) {
		// The size of a response is known only now. Only a read can be rejected at this point.
		if r.Method == "GET" && !c.hold.Try(len(body)) {
			c.reject(s.throttled(exchange.ErrBytesInAll))
			return
		}
		c.reply(&protocol.RegistryResponse{Status: int32(status), Body: body})
	})
}
