package troupetest

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net"
	"time"

	"troupe/actors/remote"
	"troupe/gateway"
	"troupe/gateway/access"
	"troupe/gateway/client"
	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
)

// WithTLS makes the broker require TLS on all listeners. Clients returned by [Broker.Client] trust
// the broker automatically; other clients need the CA certificate from [Broker.Authority].
func WithTLS() Option { return func(o *options) { o.tls = true } }

// WithUser creates a user at startup and makes the broker require a login. Each element of rights
// grants permissions in the syntax of [client.ParseRules], such as "read,write topic:orders
// group:billing" or "all".
//
// Without this option the broker does not require a login, even if the test creates users later.
// Clients returned by [Broker.Client] log in as an administrator unless they are given
// [client.WithLogin].
func WithUser(name, password string, rights ...string) Option {
	return func(o *options) { o.users = append(o.users, user{name, password, rights}) }
}

type user struct {
	name, password string
	rights         []string
}

// security is the authentication state that a cluster's brokers share.
type security struct {
	secret     remote.Secret
	authority  *remote.ClientAuthority
	encryption gateway.Encryption
	policy     *access.Policy
}

func newSecurity(o options) (*security, error) {
	text, err := remote.NewSecret(rand.Reader)
	if err != nil {
		return nil, err
	}
	secrets, err := remote.ParseSecrets([]byte(text))
	if err != nil {
		return nil, err
	}
	s := &security{secret: secrets[0]}
	if s.authority, err = s.secret.ClientAuthority(); err != nil {
		return nil, err
	}
	operators := access.OperatorCredentials(s.secret.SaltKey(), s.secret.OperatorPassword())
	s.policy = &access.Policy{Open: len(o.users) == 0, Operators: func() []catalog.Credential { return operators }, Key: s.secret.SaltKey()}
	if !o.tls {
		return s, nil
	}
	now := time.Now()
	certificate, err := s.authority.MintBroker([]string{"127.0.0.1", "localhost"}, now.Add(-time.Hour), now.Add(24*time.Hour))
	if err != nil {
		return nil, err
	}
	clients := x509.NewCertPool()
	clients.AddCert(s.authority.Certificate())
	s.encryption.TLS = &tls.Config{Certificates: []tls.Certificate{*certificate}, MinVersion: tls.VersionTLS12, ClientCAs: clients, ClientAuth: tls.VerifyClientCertIfGiven}
	return s, nil
}

// guard returns l with the cluster's TLS configuration and access policy.
func (s *security) guard(l net.Listener, protocol exchange.Protocol) gateway.Listener {
	return gateway.Listener{Listener: l, Language: protocol, Policy: s.policy, Encryption: s.encryption}
}

// Authority returns the PEM-encoded CA certificate that clients must trust if the broker was
// started with [WithTLS].
func (b *Broker) Authority() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: b.security.authority.Certificate().Raw})
}

// Certificate returns a PEM-encoded client certificate and private key that authenticate as user
// (mTLS). The broker must have been started with [WithTLS].
func (b *Broker) Certificate(user string) ([]byte, error) {
	now := time.Now()
	certificate, err := b.security.authority.MintClient(user, now.Add(-time.Hour), now.Add(24*time.Hour))
	if err != nil {
		return nil, err
	}
	return remote.EncodePEM(certificate)
}

// clientOptions returns the options for connecting to the broker, as the operator if a login is
// required.
func (b *Broker) clientOptions() []client.Option {
	all := []client.Option{client.WithBroker(b.address)}
	if b.options.tls {
		all = append(all, client.WithAuthority(b.Authority()))
	}
	if len(b.options.users) > 0 {
		all = append(all, client.WithLogin(catalog.Operator, b.security.secret.OperatorPassword()))
	}
	return all
}

// createUsers creates the users in the options, with their ACLs.
func (b *Broker) createUsers(ctx context.Context, c *client.Client) error {
	for _, u := range b.options.users {
		var rules []client.Rule
		for _, text := range u.rights {
			more, err := client.ParseRules(u.name, text)
			if err != nil {
				return err
			}
			for _, r := range more {
				r.User = catalog.ShortUser(u.name) // ParseRules reads a name as a principal
				rules = append(rules, r)
			}
		}
		credentials, err := client.PasswordCredentials(u.password, client.LeastIterations)
		if err != nil {
			return err
		}
		if err := errors.Join(c.PutRules(ctx, rules), c.PutUser(ctx, u.name, credentials)); err != nil {
			return err
		}
	}
	return nil
}
