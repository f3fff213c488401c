package access

import (
	"bytes"
	"crypto/subtle"
	"errors"
	"runtime"
	"sync"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/sizing"
)

// plainLogin is a SASL/PLAIN login, in which the client sends the name and the password.
type plainLogin struct{ users }

var errPlain = errors.New("malformed SASL/PLAIN message: expected a user name and a password, each preceded by a " +
	"zero byte")

func (l plainLogin) step(message []byte) ([]byte, *login, error) {
	parts := bytes.Split(message, []byte{0})
	if len(parts) != 3 {
		return nil, nil, errPlain
	}
	as, name := string(parts[0]), string(parts[1])
	known := l.check(name, string(parts[2]))
	if known == nil || as != "" && as != name {
		return nil, nil, errBadCredentials
	}
	return nil, known, nil
}

// check returns the login for a user name and password, or nil if they do not match. It takes a few
// milliseconds of CPU, and blocks while the limit on concurrent key derivations is reached.
func (u users) check(name, password string) *login {
	all, known := u.find(name, u.mechanism(name))
	var stored []byte
	u.identity.policy.logins().derivations.do(func() {
		c := all[0]
		stored, _ = Keys(c.Mechanism, SaltedPassword(c.Mechanism, password, c.Salt, c.Iterations))
	})
	var matched catalog.Key
	for _, c := range all { // the operator's credentials share one salt
		if subtle.ConstantTimeCompare(stored, c.StoredKey) == 1 {
			matched = c.StoredKey
		}
	}
	if matched == nil || known == nil {
		return nil
	}
	known.key = matched
	return known
}

// mechanism returns the mechanism whose credential verifies a password: the user's most preferred
// one. For an unknown name, it is that of a similar user.
func (u users) mechanism(name string) catalog.Mechanism {
	user := u.Users.At(name)
	if user == nil {
		user = u.similarUser(name)
	}
	for _, m := range scramMechanisms {
		if _, ok := user.Credential(m); ok {
			return m
		}
	}
	return scramMechanisms[0]
}

// Password logs the client in with a user name and password, as PLAIN does. It is for protocols
// that carry both in their own format.
func (i *Identity) Password(s *catalog.Security, now time.Duration, name, password string) *Failure {
	_, failure := i.Login(s, now, plain, []byte("\x00"+name+"\x00"+password))
	return failure
}

// derivations limits concurrent key derivations. The zero value is ready for use.
type derivations struct {
	once sync.Once
	free chan struct{}
}

func (d *derivations) do(f func()) {
	d.once.Do(func() { d.free = make(chan struct{}, sizing.ForThreads(runtime.GOMAXPROCS(0)).Logins) })
	d.free <- struct{}{}
	defer func() { <-d.free }()
	f()
}
