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

// BrokerName is in every certificate that a ClientAuthority issues for a broker, in addition to the
// machine's names. A client that trusts only this CA can verify this name, whatever address it
// dialed, because only brokers of its cluster have it.
const BrokerName = "troupe-broker"

// ClientAuthority is the CA for the certificates that brokers present to clients, and for those
// that clients log in with. Every broker derives the same one from the secret. It is separate from
// the peer CA, whose certificates are all accepted as brokers.
//
// It uses P-256 keys, because not every client's TLS supports Ed25519.
type ClientAuthority struct {
	key         *ecdsa.PrivateKey
	certificate *x509.Certificate
}

// ClientAuthority returns the client CA derived from this secret.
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
	// Without randomness the signature is deterministic, and so is the CA file that clients get.
	raw, err := x509.CreateCertificate(nil, template, template, &key.PublicKey, key)
	if err != nil {
		return nil, err
	}
	c, err := x509.ParseCertificate(raw)
	return &ClientAuthority{key: key, certificate: c}, err
}

// clientAuthorityKey returns the CA's private key. It reduces twice as many bytes as needed modulo
// the curve's order, so that the key is uniform and always valid.
func (s Secret) clientAuthorityKey() (*ecdsa.PrivateKey, error) {
	curve := elliptic.P256()
	modulus := new(big.Int).Sub(curve.Params().N, big.NewInt(1))
	number := new(big.Int).SetBytes(s.derive(clientAuthorityPurpose, 64))
	number.Mod(number, modulus).Add(number, big.NewInt(1))
	return ecdsa.ParseRawPrivateKey(curve, number.FillBytes(make([]byte, 32)))
}

// Certificate returns the CA certificate that clients should trust.
func (a *ClientAuthority) Certificate() *x509.Certificate { return a.certificate }

// MintBroker issues the certificate that a broker presents to clients. hosts are the names and IP
// addresses at which they reach it.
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

// MintClient issues a certificate with which a client logs in as user.
func (a *ClientAuthority) MintClient(user string, from, until time.Time) (*tls.Certificate, error) {
	return a.mint(&x509.Certificate{
		Subject:     pkix.Name{CommonName: user},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
		NotBefore:   from, NotAfter: until,
	})
}

// mint issues a certificate with a new key.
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

// EncodePEM encodes a key followed by its certificate as one file, which Java, OpenSSL and Go can
// all read.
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

// OperatorPassword returns the password of the cluster's built-in administrator. It is valid as
// long as the secret is.
func (s Secret) OperatorPassword() string {
	return base64.RawURLEncoding.EncodeToString(s.derive(operatorPurpose, 32))
}

// SaltKey returns the key from which the salts of the operator and of nonexistent users are
// derived, so that all brokers report the same salts.
func (s Secret) SaltKey() []byte { return s.derive(saltPurpose, 32) }
