package console

import (
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"troupe/gateway/troupetest"
	"troupe/simulation/browsertest"
	"troupe/simulation/testenv"
)

const nginxConfig = `daemon off;
master_process off;
pid nginx.pid;
events {}
http {
	access_log off;
	client_body_temp_path temp; proxy_temp_path temp; fastcgi_temp_path temp; uwsgi_temp_path temp; scgi_temp_path temp;
	server {
		listen %s;
		listen %s ssl;
		ssl_certificate tls.pem;
		ssl_certificate_key tls.pem;
		location / { proxy_pass %s; %s }
	}
}
`

// startNginx runs nginx with nothing but proxy_pass and the directives, and returns its HTTP and HTTPS addresses.
func startNginx(t *testing.T, upstream string, directives ...string) (addresses [2]string) {
	t.Helper()
	program, err := exec.LookPath("nginx")
	if err != nil {
		testenv.Missing(t, "nginx is not installed")
	}
	dir := t.TempDir()
	cmd := exec.Command(program, "-p", dir, "-c", "nginx.conf", "-e", "stderr")
	cmd.Stderr = t.Output()
	free := [2]*httptest.Server{httptest.NewServer(nil), httptest.NewTLSServer(nil)} // for ports and a certificate
	for i, s := range free {
		addresses[i] = s.Listener.Addr().String()
		s.Close()
	}
	key, err := x509.MarshalPKCS8PrivateKey(free[1].TLS.Certificates[0].PrivateKey)
	must(t, err)
	pair := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: free[1].Certificate().Raw}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...)
	must(t, os.WriteFile(filepath.Join(dir, "tls.pem"), pair, 0o600))
	must(t, os.WriteFile(filepath.Join(dir, "nginx.conf"), fmt.Appendf(nil, nginxConfig, addresses[0], addresses[1], upstream,
		strings.Join(directives, " ")), 0o600))
	must(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	retry, deadline := time.NewTicker(10*time.Millisecond), time.Now().Add(testTimeout)
	defer retry.Stop()
	for ; ; <-retry.C {
		if conn, err := net.Dial("tcp", addresses[0]); err == nil {
			conn.Close()
			return addresses
		} else if time.Now().After(deadline) {
			t.Fatalf("nginx does not start: %v", err)
		}
	}
}

// TestBehindNginx logs in, submits a form, and watches a live page and a live tail through nginx.
// The host name is not localhost, because browsers send Sec-Fetch-Site there even without TLS.
func TestBehindNginx(t *testing.T) {
	t.Parallel()
	own := browsertest.Start(t, "--host-resolver-rules=MAP console.example 127.0.0.1", "--no-proxy-server", "--ignore-certificate-errors")
	b := troupetest.Start(t, troupetest.WithTopic("http", 1), troupetest.WithTopic("https", 1))
	addUser(t, b, "ann", "all")
	addresses := startNginx(t, serveConsole(t, b).URL)
	for i, scheme := range []string{"http", "https"} {
		t.Run(scheme, func(t *testing.T) {
			site := scheme + "://" + strings.Replace(addresses[i], "127.0.0.1", "console.example", 1)
			p, topic := own.Open(t), site+"/topics/"+scheme
			p.Visit(topic + "/produce")
			p.Focus(`input[name=user]`)
			p.Press("ann")
			p.Focus(`input[name=password]`)
			p.Press("secret word")
			p.Press("Enter")
			p.Load()
			var jar struct {
				Cookies []struct {
					Name   string
					Secure bool
				}
			}
			p.Do("Network.getCookies", nil, &jar)
			for _, c := range jar.Cookies {
				if !strings.HasSuffix(c.Name, "-form") && c.Secure != (scheme == "https") {
					t.Errorf("cookie %s has Secure %t", c.Name, c.Secure)
				}
			}
			p.Focus(`[name=key]`)
			p.Press("a")
			p.Press("Enter")
			p.Load()
			p.Until(`document.querySelector(".notice")?.textContent.includes("at offset 0")`)

			p.Visit(topic)
			write(t, b, scheme, 1, 1)
			p.Until(`document.querySelector(".facts dd").textContent == "2"`)
			p.Do("Page.navigate", map[string]any{"url": topic + "/records?follow=1"}, nil)
			p.Until(`document.querySelector(".follow table")`)
			write(t, b, scheme, 1, 1)
			p.Until(`document.querySelector(".follow td.offset")?.textContent == "2"`)

			p.Focus(`.user button`)
			p.Press("Enter")
			p.Load()
			p.Until(`location.pathname == "/login"`)
			for _, text := range p.TakeErrors() {
				if !strings.Contains(text, "Cross-Origin-Opener-Policy header has been ignored") { // without TLS
					t.Error(text)
				}
			}
		})
	}
}
