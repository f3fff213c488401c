package remote

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"errors"
	"fmt"
	"math/big"
	"net/url"
	"strconv"
	"strings"
	"time"

	"troupe/partitions/id"
)

// ErrCertificates is returned for certificate, key or CA files that cannot be used.
var ErrCertificates = errors.New("remote: unusable certificates")

// Certificates are supplied by the operator, instead of being derived from a secret.
type Certificates struct {
	// Own is presented to peers, as server and as client. If it has a URI troupe://CLUSTER/NODE, it
	// is valid only for that node. Otherwise it is valid for any node, and a dialer checks it
	// against the host that it dialed.
	Own tls.Certificate
	// Roots must sign only brokers' certificates: the holder of any certificate that they sign is
	// accepted as a broker.
	Roots *x509.CertPool
}

// The validity of a minted certificate. It starts in the past, for brokers whose clock is behind.
const (
	validBefore = 24 * time.Hour
	validAfter  = 7 * 24 * time.Hour
	// renewAfter leaves a margin of days before expiry, for brokers whose clock is ahead.
	renewAfter = 24 * time.Hour
)

// authority is the CA for the brokers that share a secret. Every broker derives the same one.
type authority struct {
	key         ed25519.PrivateKey
	certificate *x509.Certificate
}

func newAuthority(s Secret) (authority, error) {
	key := s.authorityKey()
	public := key.Public().(ed25519.PublicKey)
	template := authorityTemplate("Troupe cluster authority", public)
	c, err := sign(template, template, public, key)
	return authority{key: key, certificate: c}, err
}

// authorityTemplate describes a CA that is derived from a secret. It is deterministic, so that
// every broker creates the same CA. The name ends in the key's fingerprint, because a client with
// several CAs selects one by name.
func authorityTemplate(name string, public []byte) *x509.Certificate {
	fingerprint := sha256.Sum256(public)
	return &x509.Certificate{
		SerialNumber:          big.NewInt(1),
		Subject:               pkix.Name{CommonName: name + " " + hex.EncodeToString(fingerprint[:8])},
		NotBefore:             time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC),
		NotAfter:              time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC),
		KeyUsage:              x509.KeyUsageCertSign,
		IsCA:                  true,
		BasicConstraintsValid: true,
		MaxPathLenZero:        true,
		SubjectKeyId:          fingerprint[:20],
	}
}

// mint issues a certificate for a broker, with a new key.
func (a authority) mint(i Identity, now time.Time) (*tls.Certificate, error) {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, err
	}
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127))
	if err != nil {
		return nil, err
	}
	template := &x509.Certificate{
		SerialNumber: serial.Add(serial, big.NewInt(1)),
		Subject:      pkix.Name{CommonName: fmt.Sprintf("Troupe node %v", i.Node)},
		URIs:         []*url.URL{nameOf(i.Cluster, i.Node)},
		NotBefore:    now.Add(-validBefore),
		NotAfter:     now.Add(validAfter),
		KeyUsage:     x509.KeyUsageDigitalSignature,
		ExtKeyUsage:  []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	c, err := sign(template, a.certificate, public, a.key)
	if err != nil {
		return nil, err
	}
	return &tls.Certificate{Certificate: [][]byte{c.Raw}, PrivateKey: private, Leaf: c}, nil
}

func sign(template, parent *x509.Certificate, public ed25519.PublicKey, key ed25519.PrivateKey) (*x509.Certificate, error) {
	raw, err := x509.CreateCertificate(rand.Reader, template, parent, public, key)
	if err != nil {
		return nil, err
	}
	return x509.ParseCertificate(raw)
}

// nameOf returns the URI that identifies a broker in its certificate.
func nameOf(c id.Cluster, n id.Node) *url.URL {
	return &url.URL{Scheme: "troupe", Host: c.String(), Path: "/" + n.String()}
}

// namedBy parses a certificate's troupe URI. named is false if it has none. A malformed URI gives
// node 0, which matches no broker.
func namedBy(c *x509.Certificate) (cluster id.Cluster, node id.Node, named bool) {
	for _, u := range c.URIs {
		if u.Scheme != "troupe" {
			continue
		}
		if named {
			return 0, 0, true // two URIs count as malformed
		}
		named = true
		n, err := id.ParseNode(strings.TrimPrefix(u.Path, "/"))
		v, hostErr := strconv.ParseUint(u.Host, 16, 64)
		if err == nil && hostErr == nil && *u == *nameOf(id.Cluster(v), n) {
			cluster, node = id.Cluster(v), n
		}
	}
	return cluster, node, named
}
