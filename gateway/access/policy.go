package access

import (
	"crypto/rand"
	"crypto/x509"
	"sync"
	"sync/atomic"

	"troupe/partitions/catalog"
)

// Peer is what is known of a client before its first request.
type Peer struct {
	Host      string // the client's address without its port, as rules name it
	Encrypted bool
	// Certificate is the user's name from a verified client certificate; "": there is none.
	Certificate string
	Unnamed     error // why a verified certificate names no user; nil: it does, or there is none
	// Leaf is the verified client certificate, or nil. If it is revoked, the client may do nothing,
	// however it logs in.
	Leaf *x509.Certificate
}

// Policy is what one listener demands of its clients. Its fields do not change after its first use.
type Policy struct {
	// Open requires no login. Only deny rules apply to clients without one; all rules apply to
	// clients that log in.
	Open bool
	// Loopback is Open until the cluster gets its first user.
	Loopback bool
	// Operators returns the credentials of catalog.Operator, as OperatorCredentials makes them; nil: there is no such user.
	Operators func() []catalog.Credential
	// Key makes the salts for users that do not exist. All brokers of a cluster have the same one, and keep it secret. nil: a random one. Then two
	// brokers give different salts, which tells that a user does not exist.
	Key []byte
	// CertificateName says which part of a client's certificate names the user.
	CertificateName CertificateName
	Audit           *Audit // receives logins and refusals for the log; may be nil

	// Logins is shared by listeners that check the same passwords; nil: this one has its own.
	Logins *Logins

	random sync.Once // fills Key
	own    Logins    // where Logins is nil

	index atomic.Pointer[index]
	build sync.Mutex // held while an index is made, because a thousand connections may need it at once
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

// Begin returns the identity of a new connection. A certificate is a login by itself.
func (p *Policy) Begin(peer Peer) *Identity {
	i := &Identity{policy: p, peer: peer}
	// A certificate never logs in as the operator, because its authority may have signed other certificates with that name.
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

// rules returns the index of a state's rules.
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
