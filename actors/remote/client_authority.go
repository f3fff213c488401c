package remote

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"time"
)

// BrokerName stands in every certificate that a ClientAuthority makes for a broker, beside the names of its machine. A client that trusts
// this authority alone can ask for it, whatever address it has dialed: all that bear the name are brokers of its cluster.
const BrokerName = "troupe-broker"

// ClientAuthority signs the certificates that brokers show to clients, and those that clients log in with. Every broker makes the same one
// from the secret. It is another authority than the brokers' own: whoever that one signs for is let in as a broker.
//
// Its keys are on the curve P-256, since not every client's TLS knows Ed25519.
type ClientAuthority struct {
	key         *ecdsa.PrivateKey
	certificate *x509.Certificate
}

// ClientAuthority returns the authority of this secret.
func (s Secret) ClientAuthority() (*ClientAuthority, error) {
	key, err := s.clientAuthorityKey()
	if err != nil {
		return nil, err
	}
	public, err := key.PublicKey.Bytes()
	if err != nil {
		return nil, err
	}
	template := authorityTemplate("Troupe client authority", public)
	// Without randomness the signature is the same each time, and so is the file that clients are given.
	raw, err := x509.CreateCertificate(nil, template, template, &key.PublicKey, key)
	if err != nil {
		return nil, err
	}
	c, err := x509.ParseCertificate(raw)
	return &ClientAuthority{key: key, certificate: c}, err
}

// clientAuthorityKey returns the authority's private key. Twice the bytes that it needs are taken modulo the order, so that each key is
// as likely as any other, and none is refused.
func (s Secret) clientAuthorityKey() (*ecdsa.PrivateKey, error) {
	curve := elliptic.P256()
	most := new(big.Int).Sub(curve.Params().N, big.NewInt(1))
	number := new(big.Int).SetBytes(s.derive(clientAuthorityPurpose, 64))
	number.Mod(number, most).Add(number, big.NewInt(1))
	return ecdsa.ParseRawPrivateKey(curve, number.FillBytes(make([]byte, 32)))
}

// Certificate returns what clients are to trust.
func (a *ClientAuthority) Certificate() *x509.Certificate { return a.certificate }

// MintBroker makes the certificate that a broker shows to clients which reach it at one of these hosts: names or IP addresses.
func (a *ClientAuthority) MintBroker(hosts []string, from, until time.Time) (*tls.Certificate, error) {
	template := &x509.Certificate{
		Subject:     pkix.Name{CommonName: BrokerName},
		DNSNames:    []string{BrokerName},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
		NotBefore:   from, NotAfter: until,
	}
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	return a.mint(template)
}

// MintClient makes the certificate that a client logs in with, as the user of that name.
func (a *ClientAuthority) MintClient(user string, from, until time.Time) (*tls.Certificate, error) {
	return a.mint(&x509.Certificate{
		Subject:     pkix.Name{CommonName: user},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
		NotBefore:   from, NotAfter: until,
	})
}

// mint signs a certificate for a key that nobody else ever has.
func (a *ClientAuthority) mint(template *x509.Certificate) (*tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 127))
	if err != nil {
		return nil, err
	}
	template.SerialNumber, template.KeyUsage = serial.Add(serial, big.NewInt(1)), x509.KeyUsageDigitalSignature
	raw, err := x509.CreateCertificate(rand.Reader, template, a.certificate, &key.PublicKey, a.key)
	if err != nil {
		return nil, err
	}
	c, err := x509.ParseCertificate(raw)
	return &tls.Certificate{Certificate: [][]byte{raw}, PrivateKey: key, Leaf: c}, err
}

// EncodePEM writes a certificate, and its key before it, as one file that every client of TLS reads: Java's, OpenSSL and Go.
func EncodePEM(c *tls.Certificate) ([]byte, error) {
	key, err := x509.MarshalPKCS8PrivateKey(c.PrivateKey)
	if err != nil {
		return nil, fmt.Errorf("cannot encode the certificate's key: %w", err)
	}
	text := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})
	for _, raw := range c.Certificate {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: raw})...)
	}
	return text, nil
}

// OperatorPassword returns the password of the cluster's first administrator, who is there as long as the secret is.
func (s Secret) OperatorPassword() string {
	return base64.RawURLEncoding.EncodeToString(s.derive(operatorPurpose, 32))
}

// SaltKey returns the key from which the salts of users are made that do not exist, and of the operator: each broker tells the same ones.
func (s Secret) SaltKey() []byte { return s.derive(saltPurpose, 32) }
