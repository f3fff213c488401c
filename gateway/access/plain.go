package access

import (
	"bytes"
	"crypto/subtle"
	"errors"
	"runtime"
	"sync"
	"time"

	"troupe/partitions/catalog"
)

// plainLogin is a login by PLAIN: the name and the password themselves.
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
		return nil, nil, errWrong
	}
	return nil, known, nil
}

// check returns the user whose password this is; nil: there is none of that name and password. It takes some milliseconds of a processor, and
// waits until fewer others do the same than may.
func (u users) check(name, password string) *login {
	all, known := u.find(name, u.mechanism(name))
	var stored []byte
	u.by.policy.logins().derivations.do(func() {
		c := all[0]
		stored, _ = Keys(c.Mechanism, SaltedPassword(c.Mechanism, password, c.Salt, c.Iterations))
	})
	fits := 0
	for _, c := range all { // the operator's have the same salt
		fits |= subtle.ConstantTimeCompare(stored, c.StoredKey)
	}
	if fits == 0 {
		return nil
	}
	return known
}

// mechanism returns whose credential a password is held against: the best that the user has. For a name without a user it is what another user has.
func (u users) mechanism(name string) catalog.Mechanism {
	user := u.Users.At(name)
	if user == nil {
		user = u.like(name)
	}
	for _, m := range scrams {
		if _, there := user.Credential(m); there {
			return m
		}
	}
	return scrams[0]
}

// Password logs the client in by name and password, as PLAIN does: for protocols that send both in words of their own.
func (i *Identity) Password(s *catalog.Security, now time.Duration, name, password string) *Failure {
	_, failure := i.Login(s, now, plain, []byte("\x00"+name+"\x00"+password))
	return failure
}

// derivations bound how many keys are derived from passwords at the same time: a quarter of the processors is left to that, and one at least.
// The zero value is ready.
type derivations struct {
	once sync.Once
	free chan struct{}
}

func (d *derivations) do(f func()) {
	d.once.Do(func() { d.free = make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/4)) })
	d.free <- struct{}{}
	defer func() { <-d.free }()
	f()
}
