package console

import (
	"net/http"

	"troupe/gateway/tools/hostcheck"
)

// headers are set on every response. They keep a page from executing record contents, sending them
// elsewhere, or being framed.
var headers = map[string]string{
	"Content-Security-Policy": "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; form-action 'self'; " +
		"frame-ancestors 'none'; base-uri 'none'",
	"Cross-Origin-Opener-Policy":   "same-origin",
	"Cross-Origin-Resource-Policy": "same-origin",
	"Referrer-Policy":              "same-origin",
	"X-Content-Type-Options":       "nosniff",
	"X-Frame-Options":              "DENY",
}

// guard adds protection against cross-origin requests to Guard.
func (c *Console) guard(next http.Handler) http.Handler {
	protected := c.crossOrigin.Handler(next)
	return Guard(c.options.Hosts, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost && r.Header.Get("Sec-Fetch-Site") == "" {
			next.ServeHTTP(w, r) // visit.checkOrigin decides, once the form has been parsed
			return
		}
		protected.ServeHTTP(w, r)
	}))
}

// Guard rejects requests for host names that may not belong to this broker, and sets the security
// headers on every response. The first prevents DNS rebinding.
func Guard(hosts []string, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for name, value := range headers {
			w.Header().Set(name, value)
		}
		if !hostcheck.Allowed(r.Host, hosts) {
			http.Error(w, "403: host name "+visible(r.Host)+" is not allowed: "+
				"use the broker's IP address, or add the name to the setting gateway.names",
				http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}
