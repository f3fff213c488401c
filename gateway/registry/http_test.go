package registry_test

import (
	"crypto/tls"
	"crypto/x509"
	"io"
	"net/http"
	"strings"
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

const intSchema = `{"schema":"\"int\""}`

func TestLogins(t *testing.T) {
	b := troupetest.Start(t, troupetest.WithTLS(), troupetest.WithUser("ann", "secret", "write topic:t"),
		troupetest.WithUser("ben", "secret", "read subject:t-*"))
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(b.Authority())
	pem, err := b.Certificate("ann")
	if err != nil {
		t.Fatal(err)
	}
	certificate, err := tls.X509KeyPair(pem, pem)
	if err != nil {
		t.Fatal(err)
	}
	post := func(want int, prepare func(*http.Request), certificates ...tls.Certificate) {
		t.Helper()
		req, _ := http.NewRequest("POST", b.RegistryURL()+"/subjects/t-value/versions", strings.NewReader(intSchema))
		prepare(req)
		transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots, Certificates: certificates}}
		defer transport.CloseIdleConnections()
		resp, err := transport.RoundTrip(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		body, _ := io.ReadAll(resp.Body)
		if resp.StatusCode != want || (want == 401) != (resp.Header.Get("WWW-Authenticate") != "") {
			t.Errorf("got %s %s, want %d", resp.Status, body, want)
		}
	}
	login := func(user, password string) func(*http.Request) {
		return func(r *http.Request) { r.SetBasicAuth(user, password) }
	}
	none := func(*http.Request) {}
	post(401, none)
	post(200, login("ann", "secret"))
	post(401, login("ann", "wrong"))
	post(403, login("ben", "secret"))
	post(200, none, certificate)
	post(403, func(r *http.Request) { r.Header.Set("Origin", "https://other.example") }, certificate)

	// The native protocol uses the connection's login.
	ben := b.Client(t, client.WithLogin("ben", "secret"))
	for method, want := range map[string]int{"GET": 200, "POST": 403} {
		status, body, err := ben.CallRegistry(t.Context(), method, "/subjects/t-value/versions", []byte(intSchema))
		if status != want || err != nil {
			t.Errorf("%s: got %d %s, %v, want %d", method, status, body, err, want)
		}
	}

	admin := b.Client(t)
	credentials, _ := client.PasswordCredentials("changed", client.LeastIterations)
	if err := admin.PutUser(t.Context(), "ann", credentials); err != nil {
		t.Fatal(err)
	}
	post(401, login("ann", "secret"))
	post(200, login("ann", "changed"))
	if _, err := admin.RevokeCertificates(t.Context(), []client.Revocation{{User: "ann"}}); err != nil {
		t.Fatal(err)
	}
	post(403, login("ann", "changed"), certificate)
}
