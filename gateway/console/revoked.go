package console

import "net/http"

// RejectRevoked rejects every request on a connection whose certificate has been revoked, has expired or
// has lost its CA, whatever other credentials it has. The certificate does not log the client in.
func (c *Console) RejectRevoked(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if b, peer := c.options.Broker(), c.peer(r); b != nil && peer.Leaf != nil {
			if err := c.options.Policy().Begin(peer).CheckSession(b.Catalog().Security, b.Now().Elapsed); err != nil {
				w.Header().Set("Connection", "close")
				http.Error(w, "403: "+err.Error(), http.StatusForbidden)
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}
