package remote

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"sync"
	"time"
)

// errUntrusted means that a certificate was rejected.
var errUntrusted = errors.New("peer authentication failed")

// keyring holds this broker's certificate and the CAs that it trusts. Without secrets or
// certificates it is empty, and links are unencrypted.
type keyring struct {
	self Identity
	now  func() time.Time

	mu          sync.Mutex
	authorities []authority // the first signs; empty with an operator's own certificates
	own         *tls.Certificate
	minted      time.Time // when own was minted, by the wall clock; only with authorities
	roots       *x509.CertPool
}

// secured reports whether links are encrypted. The result never changes.
func (k *keyring) secured() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.roots != nil
}

// setSecrets replaces the secrets, and mints a certificate under the first.
func (k *keyring) setSecrets(secrets []Secret) error {
	if len(secrets) == 0 {
		return fmt.Errorf("at least one cluster secret is required: %w", ErrSecret)
	}
	var authorities []authority
	roots := x509.NewCertPool()
	for _, s := range secrets {
		if s == (Secret{}) {
			return fmt.Errorf("the cluster secret is empty: %w", ErrSecret)
		}
		a, err := newAuthority(s)
		if err != nil {
			return fmt.Errorf("cannot create the cluster CA: %w", err)
		}
		authorities = append(authorities, a)
		roots.AddCert(a.certificate)
	}
	now := k.now()
	own, err := authorities[0].mint(k.self, now)
	if err != nil {
		return fmt.Errorf("cannot issue a certificate: %w", err)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.authorities, k.roots, k.own, k.minted = authorities, roots, own, now.Round(0)
	return nil
}

// setCertificates replaces the operator's certificates.
func (k *keyring) setCertificates(c Certificates) error {
	if len(c.Own.Certificate) == 0 || c.Own.PrivateKey == nil || c.Roots == nil {
		return fmt.Errorf("a certificate, a key and CA certificates are required: %w", ErrCertificates)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.authorities, k.roots, k.own = nil, c.Roots, &c.Own
	return nil
}

// certificate returns the certificate to present to a peer. A broker may run for years, so it mints
// a new one when renewal is due, or the clock was set back. Every handshake calls it.
func (k *keyring) certificate() (*tls.Certificate, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if now := k.now(); len(k.authorities) > 0 && (now.Before(k.minted) || now.Sub(k.minted) >= renewAfter) {
		own, err := k.authorities[0].mint(k.self, now)
		if err != nil {
			return nil, fmt.Errorf("cannot issue a certificate: %w", err)
		}
		k.own, k.minted = own, now.Round(0)
	}
	return k.own, nil
}

// verify returns errUntrusted unless a trusted CA signed the chain for this use, and the chain is
// currently valid. host is the dialed host, which is checked only if the certificate does not name
// a node.
func (k *keyring) verify(chain []*x509.Certificate, use x509.ExtKeyUsage, host string) error {
	return k.verifyAt(k.now(), chain, use, host)
}

// reverify returns errUntrusted if the certificate that a link began with is no longer signed by a
// trusted CA. It ignores expiry, because a link may outlive a certificate that was valid when it
// was presented.
func (k *keyring) reverify(c *secureConn, use x509.ExtKeyUsage, host string) error {
	if len(c.chain) == 0 || k.verifyAt(c.began, c.chain, use, host) == nil {
		return nil
	}
	// The CA's certificate may have been renewed after the link began. Verify against it at the
	// current time, ignoring the dates of the peer's chain.
	now := k.now()
	undated := make([]*x509.Certificate, len(c.chain))
	for i, c := range c.chain {
		copied := *c
		copied.NotBefore, copied.NotAfter = now, now
		undated[i] = &copied
	}
	return k.verifyAt(now, undated, use, host)
}

func (k *keyring) verifyAt(now time.Time, chain []*x509.Certificate, use x509.ExtKeyUsage, host string) error {
	if len(chain) == 0 {
		return fmt.Errorf("the peer presented no certificate: %w", errUntrusted)
	}
	k.mu.Lock()
	roots, minted := k.roots, len(k.authorities) > 0
	k.mu.Unlock()
	cluster, _, named := namedBy(chain[0])
	if minted && !named {
		return fmt.Errorf("the peer's certificate has no broker id: %w", errUntrusted)
	}
	options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool(), CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{use}}
	if !named {
		options.DNSName = host
	}
	for _, c := range chain[1:] {
		options.Intermediates.AddCert(c)
	}
	if _, err := chain[0].Verify(options); err != nil {
		if cluster != 0 && cluster != k.self.Cluster {
			return fmt.Errorf("%w (%v): %w", errForeignCertificate, cluster, errUntrusted)
		}
		return fmt.Errorf("the peer's certificate is not trusted: %w: %w", errUntrusted, err)
	}
	return nil
}

// serverTLS returns the configuration for accepting connections.
func (k *keyring) serverTLS() *tls.Config {
	c := k.baseTLS()
	c.ClientAuth = tls.RequireAnyClientCert // VerifyConnection checks it against the current secrets
	c.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return k.certificate() }
	c.VerifyConnection = func(s tls.ConnectionState) error {
		return k.verify(s.PeerCertificates, x509.ExtKeyUsageClientAuth, "")
	}
	return c
}

// clientTLS returns the configuration for dialing a host.
func (k *keyring) clientTLS(host string) *tls.Config {
	c := k.baseTLS()
	c.InsecureSkipVerify = true // verified by VerifyConnection: a certificate names a node, not a host
	c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return k.certificate() }
	c.VerifyConnection = func(s tls.ConnectionState) error {
		return k.verify(s.PeerCertificates, x509.ExtKeyUsageServerAuth, host)
	}
	return c
}

// baseTLS disables session tickets, because a resumed session would outlive the secret that it
// began under. Records have their full size from the start, because a frame is used only once it is whole.
func (k *keyring) baseTLS() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, NextProtos: []string{protocolName}, Time: k.now,
		SessionTicketsDisabled: true, DynamicRecordSizingDisabled: true,
	}
}
