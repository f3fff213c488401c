package main

import (
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/simulation/testenv"
)

func TestRESTListenerOffLoopback(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	secret := writePrivate(t, "secret", []byte(must(t, "", "secret", "new")))
	ready, stop := serving(t, "--secret-file", secret, "--peer", "127.0.0.1:0", "--gossip", "127.0.0.1:0", "--rest", "0.0.0.0:0")
	operator := " --broker " + ready.Gateway + " --secret-file " + secret
	expectExit(t, "topic create orders"+operator, cli.ExitOK)
	expectExit(t, "acl allow billing read,write topic:orders"+operator, cli.ExitOK)
	issued := troupe(t, "", "cert", "client", "billing", "--secret-file", secret)
	_, serial, _ := strings.Cut(strings.TrimSpace(issued.problems), "troupe cert revoke --serial ")
	pair, err := tls.X509KeyPair([]byte(issued.out), []byte(issued.out))
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(must(t, "", "cert", "authority", "--secret-file", secret)))
	anonymous := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}
	billing := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{pair}}}
	defer anonymous.CloseIdleConnections()
	defer billing.CloseIdleConnections()
	_, port, _ := net.SplitHostPort(ready.REST)
	write := func(from *http.Transport, scheme, topic string, status int, part string) {
		t.Helper()
		url := scheme + "://127.0.0.1:" + port + "/v1/topics/" + topic + "/records"
		resp, err := (&http.Client{Transport: from}).Post(url, "text/plain", strings.NewReader("x"))
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if body, _ := io.ReadAll(resp.Body); resp.StatusCode != status || !strings.Contains(string(body), part) {
			t.Errorf("%s: got %d %s, want %d and %q", url, resp.StatusCode, body, status, part)
		}
	}
	write(anonymous, "http", "orders", 403, "requires TLS")
	write(anonymous, "https", "orders", 401, "log in")
	write(billing, "https", "orders", 200, `"offset":0`)
	write(billing, "https", "salaries", 403, "billing")
	expectExit(t, "client list"+operator, cli.ExitOK, "Go-http-client")
	expectExit(t, "cert revoke --serial "+serial+operator, cli.ExitOK)
	write(billing, "https", "orders", 403, "revoked") // on the open connection

	got := troupe(t, "", "serve", "--data", t.TempDir(), "--gateway", "127.0.0.1:0", "--rest", "127.0.0.1:"+port)
	if got.code != cli.ExitFailed || !strings.Contains(got.problems, "--rest 127.0.0.1:"+port+" is taken") {
		t.Errorf("with a port that is taken: %+v", got)
	}
	if log := strings.Join(stop(), "\n"); !strings.Contains(log, "salaries") {
		t.Errorf("the audit log lacks the denied write:\n%s", log)
	}
}
