package certificates

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"troupe/actors/remote"
	"troupe/cmd/troupe/internal/certwatch"
	"troupe/gateway/certfile"
)

// A generated certificate is backdated by validBefore, for clients whose clock is behind. It
// expires after validAfter and is renewed after renewAfter.
const (
	validBefore = 24 * time.Hour
	validAfter  = 14 * 24 * time.Hour
	renewAfter  = 24 * time.Hour
)

// Options configure a Store.
type Options struct {
	Files Files
	// Hosts returns the names and IP addresses at which clients currently reach the broker, for the
	// generated certificate.
	Hosts func() []string
	Log   *slog.Logger
	Now   func() time.Time // nil: time.Now
}

// Store holds the broker's current TLS configuration for clients. It is safe for concurrent use.
type Store struct {
	Options

	clientCAs atomic.Pointer[[]*x509.Certificate] // those of current; nil if that is

	mu          sync.Mutex
	authorities []*remote.ClientAuthority // derived from the secrets; the first one signs
	contents
	hosts   []string    // the hosts in the generated certificate, if contents.own is nil
	minted  time.Time   // when that certificate was generated, by the wall clock
	current *tls.Config // for new connections
	warned  time.Time   // the last warning that contents.own expires
	// problem is the confirmed error in the files, and lastErr the error of the latest reload. Each
	// is "" if there is none.
	problem, lastErr string
}

// Open reads the files, and generates a certificate if they have none. Without a secret, that waits
// for SetSecrets. An operator's certificate that is not currently valid is used anyway, and Review
// reports it, because a broker that fails to start affects more than its own clients.
func Open(o Options, secrets []remote.Secret) (*Store, error) {
	if o.Now == nil {
		o.Now = time.Now
	}
	s := &Store{Options: o}
	var err error
	if s.contents, err = o.Files.read(); err != nil {
		return nil, err
	}
	s.warn()
	return s, s.SetSecrets(secrets)
}

// warn logs the problems that do not prevent using the files that were just loaded.
func (s *Store) warn() {
	for _, err := range s.damage {
		s.Log.Warn("skipped part of a certificate file", "error", err)
	}
	if err := certfile.CheckValidity(s.Files.Clients, s.Now(), s.clients...); err != nil {
		s.Log.Warn("client CA is not valid; certificates that it signed are rejected", "error", err, "next", nextStep)
	}
}

// SetSecrets replaces the secrets. The first secret's CA signs the generated certificate, and
// client certificates from the CAs of all secrets are accepted.
func (s *Store) SetSecrets(secrets []remote.Secret) error {
	var all []*remote.ClientAuthority
	for _, secret := range secrets {
		a, err := secret.ClientAuthority()
		if err != nil {
			return fmt.Errorf("cannot derive the CA from the cluster secret: %w", err)
		}
		all = append(all, a)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.authorities = all
	return s.rebuildConfig(s.Hosts())
}

// TLS returns the configuration for a client listener. Each handshake uses the certificates that
// are current at the time.
func (s *Store) TLS() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS12, GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.current == nil {
			return nil, errNoCertificate
		}
		return s.current, nil
	}}
}

// Trusts reports whether a CA, or a renewal of it with the same key, still verifies client certificates.
func (s *Store) Trusts(authority *x509.Certificate) bool {
	trusted := s.clientCAs.Load()
	return trusted != nil && slices.ContainsFunc(*trusted, func(c *x509.Certificate) bool {
		return bytes.Equal(c.RawSubjectPublicKeyInfo, authority.RawSubjectPublicKeyInfo)
	})
}

// errNoCertificate fails handshakes that arrive before there is a certificate.
var errNoCertificate = errors.New("the broker is starting and has no TLS certificate yet")

// rebuildConfig builds the configuration for new connections. It generates a certificate unless the
// operator supplied one. s.mu must be held.
func (s *Store) rebuildConfig(hosts []string) error {
	own := s.own
	switch {
	case own != nil:
	case len(s.authorities) == 0:
		return nil
	default:
		now := s.Now()
		minted, err := s.authorities[0].MintBroker(hosts, now.Add(-validBefore), now.Add(validAfter))
		if err != nil {
			return fmt.Errorf("cannot create the TLS certificate: %w", err)
		}
		own, s.hosts, s.minted = minted, hosts, now.Round(0)
	}
	clients, trusted := x509.NewCertPool(), []*x509.Certificate{}
	for _, a := range s.authorities {
		trusted = append(trusted, a.Certificate())
	}
	trusted = append(trusted, s.clients...)
	for _, c := range trusted {
		clients.AddCert(c)
	}
	s.clientCAs.Store(&trusted)
	s.current = &tls.Config{
		MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{*own}, ClientCAs: clients, ClientAuth: tls.VerifyClientCertIfGiven, Time: s.Now,
		SessionTicketsDisabled:      true, // a resumed session would outlive the certificates that it began with
		DynamicRecordSizingDisabled: true, // clients need whole batches, so small records gain nothing
	}
	return nil
}

// Review reloads files that have changed and renews the generated certificate when it is due. Call
// it periodically.
func (s *Store) Review() {
	hosts := s.Hosts()
	found, err := s.Files.read()
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.Now()
	if err == nil {
		err = found.checkValidity(s.Files.Certificate, now)
	}
	changed := err == nil && !found.equal(s.contents)
	if changed {
		s.contents, s.warned = found, time.Time{}
		s.warn()
	}
	due := now.Before(s.minted) || now.Sub(s.minted) >= renewAfter // the clock may have been set back
	if changed || s.own == nil && s.current != nil && (due || !slices.Equal(hosts, s.hosts)) {
		err = s.rebuildConfig(hosts)
	}
	s.recordProblem(err)
	if changed && err == nil {
		s.Log.Info("TLS certificates reloaded")
	}
	if s.own != nil && err == nil && now.After(s.own.Leaf.NotAfter.Add(-certwatch.WarnBefore)) &&
		!now.Before(s.warned.Add(certwatch.WarnEvery)) {
		s.warned = now
		s.Log.Warn("TLS certificate expires soon",
			"at", s.own.Leaf.NotAfter.UTC().Format(time.RFC3339), "file", s.Files.Certificate,
			"next", "replace the certificate and key files; they are reloaded automatically")
	}
}

// recordProblem logs an error once, and only after two consecutive reloads return it, because a
// certificate and its key are not replaced atomically. s.mu must be held.
func (s *Store) recordProblem(err error) {
	message, previous := "", s.lastErr
	if err != nil {
		message = err.Error()
	}
	s.lastErr = message
	if message == s.problem || message != previous && message != "" {
		return
	}
	s.problem = message
	if message != "" {
		s.Log.Error("cannot use TLS certificate files; keeping the current certificates",
			"error", err, "next", nextStep)
	}
}

const nextStep = "replace the files, which are reloaded automatically"

// Problems describes for an operator what is wrong with the files, or returns nil.
func (s *Store) Problems() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.problem == "" {
		return nil
	}
	return []string{s.problem + "; the broker keeps its current certificates; " + nextStep}
}

// Ends returns when the operator's certificate expires. It returns the zero time for a generated
// certificate, which is renewed automatically.
func (s *Store) Ends() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.own == nil {
		return time.Time{}
	}
	return s.own.Leaf.NotAfter
}

// Issuers returns the CAs in use: those in the chain of the operator's certificate, in DER, and the
// operator's CAs for clients. The caller must not modify them.
func (s *Store) Issuers() (chain [][]byte, clients []*x509.Certificate) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.own != nil {
		chain = s.own.Certificate[1:]
	}
	return chain, s.clients
}
