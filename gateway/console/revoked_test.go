package console

import (
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"math/big"
	"net/http"
	"net/http/httptest"
	"testing"

	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
)

// A page with live updates keeps one request open. Its cookie may come from a login without a
// certificate.
func TestRevocationEndsLiveUpdates(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t)
	change(t, b, catalog.PutCredentials{User: "ann", Credentials: credentials("secret word")})
	c := New(Options{Broker: b.Inside, Local: true, Log: slog.New(slog.DiscardHandler)})
	s := httptest.NewServer(c.Handler())
	defer s.Close()
	header := logIn(t, s, "ann", "secret word")

	r := httptest.NewRequest(http.MethodGet, s.URL+"/topics", nil)
	r.Header.Set(header[0], header[1])
	r.TLS = &tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{{{SerialNumber: big.NewInt(10)}}}}
	if c.authenticate(b.Inside(), r) == nil {
		t.Fatal("not logged in before the revocation")
	}
	change(t, b, catalog.RevokeCertificates{Revocations: []catalog.Revocation{{Serial: "0A"}}})
	if c.authenticate(b.Inside(), r) != nil {
		t.Error("still logged in after the revocation")
	}
}
