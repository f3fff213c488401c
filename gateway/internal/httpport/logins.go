package httpport

import (
	"context"
	"errors"
	"net"
	"net/http"
	"time"

	"troupe/gateway/access"
	"troupe/partitions"
	"troupe/partitions/catalog"
)

// loginTimeout is how long a login waits for its turn after many failures from its address.
const loginTimeout = 5 * time.Second

// Broker provides the users and the time.
type Broker interface {
	Catalog() *catalog.State
	Now() partitions.Moment
}

// Refusal is the HTTP status and the message for a client that is not admitted.
type Refusal struct {
	Status  int
	Message string
}

// Logins authenticates the requests of one listener.
type Logins struct {
	Broker Broker
	Policy *access.Policy
	// Plain allows requests without TLS.
	Plain bool
	// BeginLogin limits the rate of logins, like gateway.LoginRates.Begin.
	BeginLogin func(ctx context.Context, address string) (end func(failed bool), err error)
	// Service names the listener in the audit log. Advice is the message for a client without credentials.
	Service, Advice string

	passwords access.PasswordCache
}

// CheckTLS refuses a plaintext request, unless the listener allows those.
func (l *Logins) CheckTLS(r *http.Request) *Refusal {
	if r.TLS == nil && !l.Plain {
		return &Refusal{http.StatusForbidden, "this listener requires TLS; use an https URL"}
	}
	return nil
}

// Challenge sets the headers of a response with the status 401.
func (l *Logins) Challenge(header http.Header) {
	header.Set("WWW-Authenticate", `Basic realm="troupe", charset="UTF-8"`)
	if l.Broker.Catalog().Security.OIDC.Enabled() {
		header.Add("WWW-Authenticate", `Bearer realm="troupe"`)
	}
}

// Authenticate returns the user of a request's password or token, or else of its certificate, or an
// anonymous identity if the listener allows that. The request must have passed CheckTLS. If its
// certificate has lapsed since the handshake, the response's header closes the connection.
func (l *Logins) Authenticate(response http.Header, r *http.Request) (*access.Identity, *Refusal) {
	peer := access.Peer{Encrypted: true}.WithCertificate(r.TLS) // plaintext is accepted only where it may carry a password
	peer.Host, _, _ = net.SplitHostPort(r.RemoteAddr)
	if peer.Leaf != nil {
		peer.Certificate, peer.Unnamed = l.Policy.CertificateName.User(peer.Leaf)
	}
	security, now, client := l.Broker.Catalog().Security, l.Broker.Now().Elapsed, l.Policy.Begin(peer)
	if err := client.CheckSession(security, now); err != nil {
		response.Set("Connection", "close")
		if errors.Is(err, access.ErrSessionExpired) {
			return nil, &Refusal{http.StatusUnauthorized, err.Error()}
		}
		return nil, &Refusal{http.StatusForbidden, err.Error()}
	}
	if user, password, ok := r.BasicAuth(); ok {
		return l.logIn(r.Context(), peer, func(s *catalog.Security, now time.Duration) (*access.Identity, *access.Failure) {
			cached, failure := l.passwords.Login(l.Policy, s, now, peer, user, password)
			if failure != nil {
				return nil, failure
			}
			return cached.At(peer), nil // the cached identity may have another certificate
		})
	}
	if token, ok := access.BearerToken(r.Header.Get("Authorization")); ok && security.OIDC.Enabled() {
		return l.logIn(r.Context(), peer, func(s *catalog.Security, now time.Duration) (*access.Identity, *access.Failure) {
			return client, client.Token(s, now, token)
		})
	}
	if client.Admitted(security) {
		client.TellCertificate(now)
		return client, nil
	}
	client.TellMissingLogin(now, l.Service)
	switch {
	case peer.Unnamed != nil:
		return nil, &Refusal{http.StatusUnauthorized, peer.Unnamed.Error()}
	case r.Header.Get("Authorization") != "":
		return nil, &Refusal{http.StatusUnauthorized, "unsupported Authorization header; use HTTP Basic " +
			"authentication, or a bearer token if the cluster has the setting oidc.issuer"}
	}
	return nil, &Refusal{http.StatusUnauthorized, l.Advice}
}

func (l *Logins) logIn(ctx context.Context, peer access.Peer,
	check func(*catalog.Security, time.Duration) (*access.Identity, *access.Failure)) (*access.Identity, *Refusal) {
	// Cached logins also wait for their turn. Otherwise a correct guess would bypass the rate limit.
	ctx, cancel := context.WithTimeout(ctx, loginTimeout)
	defer cancel()
	end, err := l.BeginLogin(ctx, peer.Host)
	if err != nil {
		return nil, &Refusal{http.StatusTooManyRequests, "too many failed logins from this address; retry later"}
	}
	client, failure := check(l.Broker.Catalog().Security, l.Broker.Now().Elapsed)
	end(failure != nil)
	if failure == nil {
		return client, nil
	}
	select {
	case <-time.After(failure.Wait):
	case <-ctx.Done():
	}
	if failure.Temporary {
		return nil, &Refusal{http.StatusServiceUnavailable, failure.Error()}
	}
	return nil, &Refusal{http.StatusUnauthorized, failure.Error()}
}
