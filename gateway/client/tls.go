package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"troupe/gateway/protocol"
)

// WithTLS encrypts connections, and checks that each broker's certificate is meant for the host connected to. A nil config trusts the
// authorities of the system; the cluster's own is for WithAuthority. Default: no encryption.
func WithTLS(config *tls.Config) Option {
	return func(s *settings) {
		if config == nil {
			config = new(tls.Config)
		}
		s.tls = config.Clone()
	}
}

// WithAuthority encrypts connections and trusts, instead of the system's authorities, those in a PEM text: what `troupe cert authority`
// prints, or several such texts, one below the other. An authority that a cluster has made signs for its brokers alone, so they are taken
// by whatever address they are reached; with others, the certificate has to name the host.
func WithAuthority(authorities []byte) Option {
	return func(s *settings) {
		roots, own := x509.NewCertPool(), true
		count := 0
		for block, rest := pem.Decode(authorities); block != nil; block, rest = pem.Decode(rest) {
			if block.Type != "CERTIFICATE" {
				continue
			}
			one, err := x509.ParseCertificate(block.Bytes)
			if err != nil {
				s.wrong = fmt.Errorf("cannot parse CA certificate %d: %w", count+1, err)
				return
			}
			roots.AddCert(one)
			own = own && strings.HasPrefix(one.Subject.CommonName, clusterAuthority)
			count++
		}
		if count == 0 {
			s.wrong = errors.New("no PEM-encoded CA certificate found")
		}
		config := s.useTLS()
		if config.RootCAs = roots; own && config.ServerName == "" {
			config.ServerName = brokerName
		}
	}
}

// clusterAuthority begins the name of an authority that a cluster has made, and brokerName stands in every certificate that it makes for a
// broker: actors/remote says so.
const (
	clusterAuthority = "Troupe client authority "
	brokerName       = "troupe-broker"
)

// WithCertificate encrypts connections and has the client show a certificate, which brokers take for a login: what `troupe cert client`
// prints, both in PEM.
func WithCertificate(certificate, key []byte) Option {
	return func(s *settings) {
		pair, err := tls.X509KeyPair(certificate, key)
		if err != nil {
			s.wrong = fmt.Errorf("cannot load the client certificate and key: %w", err)
		}
		s.useTLS().Certificates = []tls.Certificate{pair}
	}
}

// useTLS returns the configuration of TLS, to be changed while options are applied.
func (s *settings) useTLS() *tls.Config {
	if s.tls == nil {
		s.tls = new(tls.Config)
	}
	return s.tls
}

// secure encrypts a connection that was just opened, if it is to be encrypted.
func (s *settings) secure(ctx context.Context, conn net.Conn, address string) (net.Conn, error) {
	if s.tls == nil {
		return conn, nil
	}
	config := s.tls
	if config.ServerName == "" {
		host, _, err := net.SplitHostPort(address)
		if err != nil {
			host = address // a dialer of the program's own may take any
		}
		config = config.Clone()
		config.ServerName = host
	}
	secured := tls.Client(conn, config)
	if err := secured.HandshakeContext(ctx); err != nil {
		return nil, explainTLS(address, config.ServerName, fmt.Errorf("TLS handshake: %w", err))
	}
	return secured, nil
}

// explainTLS says why a connection cannot be secured, where that will not mend itself; other errors come back as they are.
func explainTLS(address, host string, err error) error {
	var (
		plain     tls.RecordHeaderError
		authority x509.UnknownAuthorityError
		name      x509.HostnameError
		invalid   x509.CertificateInvalidError
		remote    *net.OpError
	)
	sentence := ""
	switch {
	case errors.As(err, &plain):
		sentence = fmt.Sprintf("the listener at %s does not use TLS, but this client is configured for TLS", address)
	case errors.As(err, &authority):
		sentence = fmt.Sprintf("the broker at %s has a certificate signed by an untrusted CA%s", address,
			issuer(authority.Cert))
	case errors.As(err, &name):
		sentence = fmt.Sprintf("the broker at %s has a certificate that is valid for %s, not for %s", address,
			namesOf(name.Certificate), host)
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		sentence = fmt.Sprintf("the broker at %s has a certificate that is expired or not yet valid "+
			"(valid from %s to %s, current time %s)", address,
			invalid.Cert.NotBefore.Format(time.RFC3339), invalid.Cert.NotAfter.Format(time.RFC3339), time.Now().UTC().Format(time.RFC3339))
	case errors.As(err, &remote) && remote.Op == "remote error":
		sentence = fmt.Sprintf("the broker at %s rejected the TLS handshake: %v", address, remote.Err)
	case errors.As(err, new(*tls.CertificateVerificationError)):
		sentence = fmt.Sprintf("the broker at %s has a certificate that failed verification: %v", address, err)
	default:
		return err
	}
	return &permanentError{sentence: sentence, kind: ErrTLS, cause: err}
}

// issuer names who signed a certificate.
func issuer(c *x509.Certificate) string {
	if c == nil || c.Issuer.String() == "" {
		return ""
	}
	return fmt.Sprintf(" (%s)", cmp.Or(c.Issuer.CommonName, c.Issuer.String()))
}

// namesOf lists the hosts that a certificate is for.
func namesOf(c *x509.Certificate) string {
	names := c.DNSNames
	for _, ip := range c.IPAddresses {
		names = append(names, ip.String())
	}
	if len(names) == 0 {
		return "no host"
	}
	return strings.Join(names, ", ")
}

// speaksTLS tells from the answer to a greeting, read as a frame, that the listener speaks TLS: an alert begins with 21 and the version's
// major number 3.
func speaksTLS(err error) bool {
	var length *protocol.LengthError
	return errors.As(err, &length) && length.Announced>>16 == 21<<8|3
}
