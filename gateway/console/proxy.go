package console

import (
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"troupe/gateway/access"
)

// origin describes the client of a request, which may be behind a reverse proxy.
type origin struct {
	host  string // IP address, as ACLs and the login rate limit see it
	tls   bool   // the client's own connection uses TLS
	local bool   // the client is on this machine, as far as the broker can know
}

// originOf identifies the client of a request. Any client can send X-Forwarded-For and
// X-Forwarded-Proto, so they count only on a connection from one of Options.TrustedProxies.
func (c *Console) originOf(r *http.Request) origin {
	host, _, _ := net.SplitHostPort(r.RemoteAddr)
	o := origin{host: host, tls: r.TLS != nil, local: c.options.Local}
	addr, err := netip.ParseAddr(host)
	if err != nil || !c.trusts(addr) {
		return o
	}
	if schemes := headerList(r, "X-Forwarded-Proto"); len(schemes) > 0 {
		o.tls = strings.EqualFold(schemes[len(schemes)-1], "https")
	}
	// Each proxy appends the address that it saw. Entries to the left of the first untrusted
	// address were written by the client.
	for _, hop := range slices.Backward(headerList(r, "X-Forwarded-For")) {
		next, ok := parseHop(hop)
		if !ok {
			o.local = false
			break
		}
		o.host, o.local = next.String(), o.local && next.IsLoopback()
		if !c.trusts(next) {
			break
		}
	}
	return o
}

func (c *Console) trusts(addr netip.Addr) bool {
	addr = addr.Unmap().WithZone("")
	return slices.ContainsFunc(c.options.TrustedProxies, func(p netip.Prefix) bool { return p.Contains(addr) })
}

// parseHop parses an entry of X-Forwarded-For. Some load balancers include the port.
func parseHop(hop string) (netip.Addr, bool) {
	if withPort, err := netip.ParseAddrPort(hop); err == nil {
		return withPort.Addr().Unmap().WithZone(""), true
	}
	addr, err := netip.ParseAddr(hop)
	return addr.Unmap().WithZone(""), err == nil
}

// headerList returns the comma-separated elements of every occurrence of a header.
func headerList(r *http.Request, name string) []string {
	var list []string
	for _, line := range r.Header.Values(name) {
		for element := range strings.SplitSeq(line, ",") {
			list = append(list, strings.TrimSpace(element))
		}
	}
	return list
}

// secure reports whether a request may carry a password: it is encrypted, it stays on this machine,
// or the broker runs with --insecure.
func (c *Console) secure(r *http.Request) bool {
	o := c.originOf(r)
	return o.tls || o.local || c.options.Open
}

func (c *Console) peer(r *http.Request) access.Peer {
	return access.Peer{Host: c.originOf(r).host, Encrypted: c.secure(r)}.WithCertificate(r.TLS)
}

// httpsOnly reports whether the browser uses HTTPS, so that cookies can be marked Secure. The Origin
// header reveals this behind a proxy that is not trusted. A client that forges it restricts only
// its own cookie.
func (c *Console) httpsOnly(r *http.Request) bool {
	return c.originOf(r).tls || strings.HasPrefix(r.Header.Get("Origin"), "https://")
}

// unbuffered asks nginx to forward a response as it is written. By default it waits for a full buffer.
func unbuffered(w http.ResponseWriter) { w.Header().Set("X-Accel-Buffering", "no") }
