package certificates

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"troupe/actors/remote"
	"troupe/gateway/certfile"
)

// How long a certificate made from the secret is valid: before now, for clients whose clock is behind, and after; and when it is made anew.
const (
	validBefore = 24 * time.Hour
	validAfter  = 14 * 24 * time.Hour
	renewAfter  = 24 * time.Hour
)

// An operator's certificate is warned of so long before its end, again and again.
const (
	warnBefore = 14 * 24 * time.Hour
	warnEvery  = 24 * time.Hour
)

// Options make a Store.
type Options struct {
	Files Files
	// Hosts are the names and IP addresses under which clients reach the broker now: of the certificate that is made from the secret.
	Hosts func() []string
	Log   *slog.Logger
	Now   func() time.Time // nil: time.Now
}

// Store has what the broker shows to its clients at this moment. Its methods may be called by any number of goroutines.
type Store struct {
	Options

	mu          sync.Mutex
	authorities []*remote.ClientAuthority // of the secrets; the first signs
	contents
	hosts  []string    // that the broker's own making names, where contents.own is nil
	renew  time.Time   // when it is made anew
	shown  *tls.Config // to those who come now
	warned time.Time   // of the end of contents.own
	// wrong is what is wrong with the files, and suspected what the last look at them has found; "": nothing.
	wrong, suspected string
}

// Open reads the files and makes what they do not hold; without a secret that waits for SetSecrets. An operator's certificate that is not valid
// now is shown all the same, and Review complains of it: a broker that does not start would be missed by more than its clients.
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

// SetSecrets takes secrets in place of those before: the first one's authority signs, and clients of all are taken.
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
	return s.show(s.Hosts())
}

// TLS is how clients are answered, those of each listener: every handshake gets what holds at its time.
func (s *Store) TLS() *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS12, GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.shown == nil {
			return nil, errNone
		}
		return s.shown, nil
	}}
}

// errNone ends handshakes that come early.
var errNone = errors.New("the broker is starting and has no TLS certificate yet")

// show makes the configuration for those who come from now on, with a new certificate unless an operator has given one. The lock is held.
func (s *Store) show(hosts []string) error {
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
		own, s.hosts, s.renew = minted, hosts, now.Add(renewAfter)
	}
	clients := x509.NewCertPool()
	for _, a := range s.authorities {
		clients.AddCert(a.Certificate())
	}
	for _, c := range s.clients {
		clients.AddCert(c)
	}
	s.shown = &tls.Config{
		MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{*own}, ClientCAs: clients, ClientAuth: tls.VerifyClientCertIfGiven, Time: s.Now,
		SessionTicketsDisabled:      true, // a resumed session would outlive what it was begun under
		DynamicRecordSizingDisabled: true, // batches come whole
	}
	return nil
}

// Review takes over files that have changed, and renews what the broker has made itself. It is called again and again.
func (s *Store) Review() {
	hosts := s.Hosts()
	found, err := s.Files.read()
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.Now()
	if err == nil {
		err = found.inTime(s.Files.Certificate, now)
	}
	changed := err == nil && !found.equal(s.contents)
	if changed {
		s.contents, s.warned = found, time.Time{}
		s.warn()
	}
	if changed || s.own == nil && s.shown != nil && (!now.Before(s.renew) || !slices.Equal(hosts, s.hosts)) {
		err = s.show(hosts)
	}
	s.judge(err)
	if changed && err == nil {
		s.Log.Info("TLS certificates reloaded")
	}
	if s.own != nil && err == nil && now.After(s.own.Leaf.NotAfter.Add(-warnBefore)) && !now.Before(s.warned.Add(warnEvery)) {
		s.warned = now
		s.Log.Warn("TLS certificate expires soon",
			"at", s.own.Leaf.NotAfter.UTC().Format(time.RFC3339), "file", s.Files.Certificate,
			"next", "replace the certificate and key files; they are reloaded automatically")
	}
}

// judge tells once what is wrong, if that was so the last time as well: two files are not replaced at the same moment. The lock is held.
func (s *Store) judge(err error) {
	said, before := "", s.suspected
	if err != nil {
		said = err.Error()
	}
	s.suspected = said
	if said == s.wrong || said != before && said != "" {
		return
	}
	s.wrong = said
	if said != "" {
		s.Log.Error("cannot use TLS certificate files; keeping the current certificates",
			"error", err, "next", nextStep)
	}
}

const nextStep = "replace the files, which are reloaded automatically"

// Problems lists, as sentences for an operator, what is wrong with the files; empty when all is well.
func (s *Store) Problems() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.wrong == "" {
		return nil
	}
	return []string{s.wrong + "; the broker keeps its current certificates; " + nextStep}
}

// Ends tells when an operator's certificate does; zero where the broker makes its own, which it renews.
func (s *Store) Ends() time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.own == nil {
		return time.Time{}
	}
	return s.own.Leaf.NotAfter
}
