package rest

import (
	"net/http"
	"slices"

	"troupe/gateway/tools/hostcheck"
)

// checkBrowser refuses requests from web pages that are not allowed. done is set if it has answered a
// preflight request.
func (c *call) checkBrowser() (done bool, err error) {
	// With TLS, a browser checks the host name against the certificate itself.
	if c.r.TLS == nil && !hostcheck.Allowed(c.r.Host, c.Hosts) {
		return false, failf(http.StatusForbidden, "HOST_NOT_ALLOWED", "host name %q is not allowed: use the "+
			"broker's IP address, or add the name to the setting gateway.names", c.r.Host)
	}
	origin, header := c.r.Header.Get("Origin"), c.w.Header()
	if origin == "" {
		// Images, scripts and frames are loaded without an Origin.
		if site := c.r.Header.Get("Sec-Fetch-Site"); site == "cross-site" || site == "same-site" {
			return false, failf(http.StatusForbidden, "ORIGIN_NOT_ALLOWED", "other sites may not link to or embed "+
				"this URL; use fetch or EventSource, and add the page's origin to the setting rest.allowed_origins")
		}
		return false, nil
	}
	if !slices.Contains(c.Origins, origin) && !slices.Contains(c.Origins, "*") {
		return false, failf(http.StatusForbidden, "ORIGIN_NOT_ALLOWED", "origin %q is not in the setting "+
			"rest.allowed_origins", origin)
	}
	header.Set("Vary", "Origin")
	header.Set("Access-Control-Allow-Origin", origin)
	if slices.Contains(c.Origins, origin) { // "*" must not let every site use the browser's logins
		header.Set("Access-Control-Allow-Credentials", "true")
	}
	header.Set("Access-Control-Expose-Headers", "ETag, Retry-After")
	if c.r.Method != http.MethodOptions || c.r.Header.Get("Access-Control-Request-Method") == "" {
		return false, nil
	}
	header.Set("Access-Control-Allow-Methods", "GET, POST, DELETE")
	header.Set("Access-Control-Allow-Headers",
		"Accept, Authorization, Cache-Control, Content-Encoding, Content-Type, Idempotency-Key, If-Match, If-None-Match, "+
			"Last-Event-ID, "+clientIDHeader)
	header.Set("Access-Control-Allow-Private-Network", "true")
	header.Set("Access-Control-Max-Age", "600")
	c.extendDeadline()
	c.w.WriteHeader(http.StatusNoContent)
	return true, nil
}
