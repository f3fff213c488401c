package console

import (
	"crypto/tls"
	"net"
	"net/http"
	"net/netip"
	"os"
	"regexp"
	"strings"
	"testing"

	"troupe/gateway/troupetest"
	"troupe/simulation/browsertest"
)

// TestBehindTheManualsProxy runs a console for the network behind nginx, which ends TLS and has the
// directives that the manual gives for production.
func TestBehindTheManualsProxy(t *testing.T) {
	t.Parallel()
	own := browsertest.Start(t, "--host-resolver-rules=MAP console.example 127.0.0.1", "--no-proxy-server", "--ignore-certificate-errors")
	manual, err := os.ReadFile("../../docs/operations/CONSOLE.md")
	must(t, err)
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1))
	logInReader(t, b, serveConsole(t, b).URL) // ann, from 127.0.0.0/24
	c, upstream := serveWith(t, b, Options{
		ClientsOnNetwork: true, Hosts: []string{"console.example"},
		TrustedProxies: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")},
	})
	addresses := startNginx(t, upstream, regexp.MustCompile(`(proxy_set_header|client_max_body_size) .*;`).FindAllString(string(manual), -1)...)

	for _, tc := range []struct {
		name, site, from string
		header           []string
		want             int
	}{
		{"an allowed address", "https://" + addresses[1], "127.0.0.9", nil, 200},
		{"another address", "https://" + addresses[1], "127.0.2.9", []string{"X-Forwarded-For", "127.0.0.9"}, 403},
		{"no TLS", "http://" + addresses[0], "127.0.0.9", []string{"X-Forwarded-Proto", "https"}, 403},
		{"past the proxy", upstream, "127.0.0.9", []string{"X-Forwarded-Proto", "https"}, 403},
	} {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, tc.site+"/topics/pets", nil)
		must(t, err)
		if r.SetBasicAuth("ann", "secret"); tc.header != nil {
			r.Header.Set(tc.header[0], tc.header[1])
		}
		resp, err := (&http.Transport{
			DialContext:     (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(tc.from)}}).DialContext,
			TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true,
		}).RoundTrip(r)
		must(t, err)
		if resp.Body.Close(); resp.StatusCode != tc.want {
			t.Errorf("%s: status %d, want %d", tc.name, resp.StatusCode, tc.want)
		}
	}

	topic := "https://" + strings.Replace(addresses[1], "127.0.0.1", "console.example", 1) + "/topics/pets"
	logIn := func(p *browsertest.Tab, address string) {
		p.Visit(address)
		p.Focus(`input[name=user]`)
		p.Press("ann")
		p.Focus(`input[name=password]`)
		p.Press("secret")
		p.Press("Enter")
		p.Load()
	}
	p := own.Open(t)
	logIn(p, topic+"/produce")

	// The form outlives its session.
	c.logins.mu.Lock()
	clear(c.logins.all)
	c.logins.mu.Unlock()
	p.Focus(`[name=key]`)
	p.Press("axolotl")
	p.Press("Enter")
	p.Load()
	p.Until(says("Your session has ended"))
	logIn(own.Open(t), p.Eval(`document.querySelector(".lead a").href`))
	p.Do("Page.bringToFront", nil, nil)
	p.Focus(`main button`)
	p.Press("Enter")
	p.Load()
	p.Until(says("at offset 0"))
	for _, text := range p.TakeErrors() {
		if !strings.Contains(text, "status of 401") {
			t.Error(text)
		}
	}

	// URL encoding makes this form larger than nginx's default limit.
	p.Eval(`document.querySelector("[name=value]").value = "%".repeat(400000), document.querySelector("form.produce").submit()`)
	p.Load()
	p.Until(says("at offset 1"))
	p.Visit(topic + "/records")
	p.Until(says("axolotl"))
}
