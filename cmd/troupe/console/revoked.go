package console

import (
	"crypto/x509"
	"net/http"
)

// clientCertificate returns the verified certificate of a request's connection, or nil. It does not
// log the client in.
func clientCertificate(r *http.Request) *x509.Certificate {
	if r.TLS == nil || len(r.TLS.VerifiedChains) == 0 {
		return nil
	}
	return r.TLS.VerifiedChains[0][0]
}

// RejectRevoked rejects every request on a connection that has presented a revoked certificate,
// whatever other credentials it has.
func (c *Console) RejectRevoked(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if b := c.options.Broker(); b != nil && clientCertificate(r) != nil {
			client := c.options.Policy().Begin(c.peer(r))
			if revoked := client.Revoked(b.Catalog().Security); revoked != nil {
				client.AuditRevoked(b.Now().Elapsed, revoked)
				w.Header().Set("Connection", "close")
				http.Error(w, "403: "+revoked.Error(), http.StatusForbidden)
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}
