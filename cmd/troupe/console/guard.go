package console

import (
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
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
// headers on every response.
//
// This prevents DNS rebinding: the owner of a name can point it at 127.0.0.1 after a page from
// there has loaded, and browsers still treat it as the same site. IP addresses and names that
// cannot be registered cannot be rebound.
func Guard(hosts []string, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for name, value := range headers {
			w.Header().Set(name, value)
		}
		if !allowedHost(r.Host, hosts) {
			http.Error(w, "403: host name "+visible(r.Host)+" is not allowed: "+
				"use the broker's IP address, or add the name to the setting gateway.names",
				http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// reserved lists the suffixes of names that cannot be registered: those of RFC 2606, RFC 6762 and
// RFC 8375, and Kubernetes services.
var reserved = []string{".localhost", ".local", ".internal", ".test", ".home.arpa", ".svc"}

// allowedHost reports whether a Host header is one of hosts or cannot be controlled by an attacker.
func allowedHost(host string, hosts []string) bool {
	name := host
	if bare, _, err := net.SplitHostPort(host); err == nil {
		name = bare
	}
	name = strings.ToLower(strings.TrimSuffix(strings.Trim(name, "[]"), "."))
	if _, err := netip.ParseAddr(name); err == nil {
		return true
	}
	if name == "" || !strings.Contains(name, ".") { // HTTP/1.0, or a single-label local name
		return true
	}
	return slices.ContainsFunc(reserved, func(end string) bool { return strings.HasSuffix(name, end) }) ||
		slices.ContainsFunc(hosts, func(own string) bool { return strings.EqualFold(own, name) })
}
