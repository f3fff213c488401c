package console

import (
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// headers go with every answer. Whatever somebody writes into a record, no page runs it, sends it elsewhere or is framed by another.
var headers = map[string]string{
	"Content-Security-Policy": "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; form-action 'self'; " +
		"frame-ancestors 'none'; base-uri 'none'",
	"Cross-Origin-Opener-Policy":   "same-origin",
	"Cross-Origin-Resource-Policy": "same-origin",
	"Referrer-Policy":              "same-origin",
	"X-Content-Type-Options":       "nosniff",
	"X-Frame-Options":              "DENY",
}

// guard sees to it that a browser asks for itself, and not for a page of somebody else.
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

// Guard refuses requests that name another host than those that are surely meant for this broker, and puts the security headers on every answer.
//
// The owner of a name can have it mean 127.0.0.1 after a page from there has loaded, which browsers then take for one and the same site (DNS
// rebinding). An address cannot be made to mean another, and neither can names that nobody can register.
func Guard(hosts []string, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		for name, value := range headers {
			w.Header().Set(name, value)
		}
		if !ownHost(r.Host, hosts) {
			http.Error(w, "403: host name "+visible(r.Host)+" is not allowed: "+
				"use the broker's IP address, or add the name to the setting gateway.names",
				http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// reserved are the ends of names that no stranger can have: RFC 2606, RFC 6762, RFC 8375, and what Kubernetes calls its services.
var reserved = []string{".localhost", ".local", ".internal", ".test", ".home.arpa", ".svc"}

// ownHost tells whether a Host header names this broker and could not name somebody else's.
func ownHost(host string, hosts []string) bool {
	name := host
	if alone, _, err := net.SplitHostPort(host); err == nil {
		name = alone
	}
	name = strings.ToLower(strings.TrimSuffix(strings.Trim(name, "[]"), "."))
	if _, err := netip.ParseAddr(name); err == nil {
		return true
	}
	if name == "" || !strings.Contains(name, ".") { // HTTP/1.0, or a name of this network alone
		return true
	}
	return slices.ContainsFunc(reserved, func(end string) bool { return strings.HasSuffix(name, end) }) ||
		slices.ContainsFunc(hosts, func(own string) bool { return strings.EqualFold(own, name) })
}
