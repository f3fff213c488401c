package gateway

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"strings"
	"testing"
	"testing/synctest"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/native"
	"troupe/gateway/protocol"
)

// In either protocol, the listener's policy selects the part of a certificate that names the user.
// A client whose certificate lacks that part gets an error that says so.
func TestCertificatesLogIn(t *testing.T) {
	for _, c := range []struct {
		by       access.CertificateName
		proto    exchange.Protocol
		logs     string
		code     protocol.Code
		wantText string
	}{
		{access.CommonName, native.Protocol{}, "audit.user=ann", protocol.CodeNotAuthorized, `user "ann"`},
		{access.DistinguishedName, native.Protocol{}, `audit.user="CN=ann,O=Example"`, protocol.CodeNotAuthorized, `user "CN=ann,O=Example"`},
		{access.DistinguishedName, silentProtocol{}, `audit.user="CN=ann,O=Example"`, protocol.CodeNotAuthorized, `user "CN=ann,O=Example"`},
		{access.AlternativeName, native.Protocol{}, "no subject alternative name", protocol.CodeLoginRequired, "no subject alternative name"},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := secure(t, newFakeBroker(t), Limits{}, false, c.proto)
			s.from.policy = &access.Policy{CertificateName: c.by, Audit: access.NewAudit(s.Server.log)}
			authority := &s.from.TLS.Certificates[0]
			ann, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{
				SerialNumber: big.NewInt(2), Subject: pkix.Name{Organization: []string{"Example"}, CommonName: "ann"},
				NotBefore: authority.Leaf.NotBefore, NotAfter: authority.Leaf.NotAfter,
			}, authority.Leaf, authority.Leaf.PublicKey, authority.PrivateKey)
			if err != nil {
				t.Fatal(err)
			}
			s.from.TLS.ClientAuth, s.from.TLS.ClientCAs = tls.VerifyClientCertIfGiven, x509.NewCertPool()
			s.from.TLS.ClientCAs.AddCert(authority.Leaf)
			s.trusts.Certificates = []tls.Certificate{{Certificate: [][]byte{ann}, PrivateKey: authority.PrivateKey}}
			l := s.dial().hello()
			l.send(&protocol.DescribeClusterRequest{})
			if _, a := l.receive(); codeOf(a.err) != c.code || !strings.Contains(a.err.Message, c.wantText) {
				t.Errorf("by %s: told %v", c.by, a.err)
			}
			l.conn.Close()
			awaitNoConnections(s.Server)
			if !strings.Contains(s.log.String(), c.logs) {
				t.Errorf("by %s the log has\n%s", c.by, s.log.String())
			}
		})
	}
}
