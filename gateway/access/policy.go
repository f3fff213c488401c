package access

import (
	"crypto/rand"
	"crypto/x509"
	"sync"
	"sync/atomic"
	"time"

	"troupe/partitions/catalog"
)

// Peer is what is known of a client before its first request.
type Peer struct {
	Host      string // the client's address without its port, as it appears in rules
	Encrypted bool
	// Certificate is the user name from a verified client certificate, or empty.
	Certificate string
	Unnamed     error // why a verified certificate yields no user name, or nil
	// Leaf is the verified client certificate, or nil. If it is revoked, the client may do nothing,
	// however it logs in.
	Leaf *x509.Certificate

	// WithCertificate sets these.
	authority *x509.Certificate // the trusted CA that Leaf's chain ends with, or nil
	expires   time.Time         // the first expiry in that chain
}

// Policy is what one listener requires of its clients. Its fields must not change after its first
// use.
type Policy struct {
	// Open requires no login. Only deny rules apply to clients without one; all rules apply to
	// clients that log in.
	Open bool
	// Loopback is Open until the cluster gets its first user or an OpenID provider.
	Loopback bool
	// Operators returns the credentials of catalog.Operator: see OperatorCredentials. If it is nil,
	// there is no such user.
	Operators func() []catalog.Credential
	// Key derives the salts of users that do not exist. All brokers of a cluster share it and keep
	// it secret. If it is nil, a random key is used; two brokers then return different salts, which
	// reveals that a user does not exist.
	Key []byte
	// CertificateName selects the part of a client certificate that is the user name.
	CertificateName CertificateName
	Audit           *Audit // logs logins and denied requests; may be nil
	// Tokens verifies the tokens of the cluster's OpenID provider. If it is nil, all are refused.
	Tokens *Tokens
	// Now reads the wall clock, by which client certificates expire. Trusts reports whether their CA is
	// still accepted. If one is nil, only the TLS handshake checks that.
	Now    func() time.Time
	Trusts func(authority *x509.Certificate) bool

	// Logins is shared by listeners that check the same passwords. If it is nil, the policy has its
	// own.
	Logins *Logins

	random sync.Once // fills Key
	own    Logins    // used if Logins is nil

	index atomic.Pointer[index]
	build sync.Mutex // held while an index is built, because a thousand connections may need it at once
}

// Logins bounds the cost of logins at several listeners together. The zero value is ready for use.
type Logins struct {
	failures    failures
	derivations derivations
}

func (p *Policy) logins() *Logins {
	if p.Logins != nil {
		return p.Logins
	}
	return &p.own
}

// Begin returns the identity of a new connection. A client certificate counts as a login.
func (p *Policy) Begin(peer Peer) *Identity {
	i := &Identity{policy: p, peer: peer}
	// A certificate never logs in as the operator, because its CA may have signed other
	// certificates with that name.
	if name := peer.Certificate; name != "" && name != catalog.Operator {
		i.user.Store(&login{name: name, certified: true})
	} else {
		i.user.Store(&login{})
	}
	return i
}

// Anybody returns an identity that may do everything, like the clients of an open listener.
func Anybody() *Identity { return (&Policy{Open: true}).Begin(Peer{}) }

// key returns Key, or a random one in its place.
func (p *Policy) key() []byte {
	p.random.Do(func() {
		if p.Key == nil {
			p.Key = []byte(rand.Text())
		}
	})
	return p.Key
}

// anonymous reports whether clients are admitted without a login.
func (p *Policy) anonymous(s *catalog.Security) bool {
	return p.Open || p.Loopback && !s.RequiresLogin()
}

// rules returns the index of the rules in s, building it if necessary.
func (p *Policy) rules(s *catalog.Security) *index {
	if x := p.index.Load(); x != nil && x.of == s {
		return x
	}
	p.build.Lock()
	defer p.build.Unlock()
	if x := p.index.Load(); x != nil && x.of == s {
		return x
	}
	x := newIndex(s)
	p.index.Store(x)
	return x
}
