package access

import (
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"troupe/partitions/catalog"
)

// plain is the mechanism that sends the password itself: RFC 4616.
const plain = "PLAIN"

// scrams are the mechanisms by which a client proves that it knows the password, the stronger one first.
var scrams = []catalog.Mechanism{catalog.ScramSHA256, catalog.ScramSHA512}

// Answer is the broker's answer to one message of a login.
type Answer struct {
	Data []byte
	Done bool // the client has logged in; false: it must send another message
}

// Failure is a failed login. The connection ends with it.
type Failure struct {
	Sentence string        // for the client: the cause and the next step
	Wait     time.Duration // how long the answer is held back
}

// Error returns the sentence.
func (f *Failure) Error() string { return f.Sentence }

// errWrong is the answer to every wrong name or password. It does not tell which of them is wrong.
var errWrong = errors.New("invalid user name or password")

// conversation is the broker's side of one login.
type conversation interface {
	// step handles a client's message. done is the user, once it has logged in.
	step(message []byte) (answer []byte, done *login, err error)
}

// Mechanisms returns the mechanisms that the client may use.
func (i *Identity) Mechanisms() []string {
	var names []string
	for _, m := range scrams {
		names = append(names, m.String())
	}
	if i.peer.Encrypted {
		names = append(names, plain)
	}
	return names
}

// Login handles one message of a login. With an empty mechanism it continues the login that has begun. The client keeps its former user until the
// last message has succeeded. now is a monotonic time.
func (i *Identity) Login(s *catalog.Security, now time.Duration, mechanism string, message []byte) (Answer, *Failure) {
	answer, user, err := i.step(s, mechanism, message)
	if before := i.user.Load(); err == nil && user != nil && before.name != "" && !before.certified && before.name != user.name {
		err = fmt.Errorf("this connection is already logged in as user %q; open a new connection for user %q",
			before.name, user.name)
	}
	if err != nil {
		i.conversation = nil
		e := event{what: "login failed", client: Network(i.peer.Host)}
		i.policy.Audit.count(now, e, slog.LevelWarn, "as", cut(i.claimed), "reason", err.Error())
		return Answer{}, &Failure{Sentence: err.Error(), Wait: i.policy.logins().failures.delay(i.peer.Host, now)}
	}
	if user != nil {
		i.conversation = nil
		i.user.Store(user)
		i.policy.Audit.count(now, i.event("login succeeded"), slog.LevelInfo, "mechanism", i.mechanism)
	}
	return Answer{Data: answer, Done: user != nil}, nil
}

func (i *Identity) step(s *catalog.Security, mechanism string, message []byte) ([]byte, *login, error) {
	switch {
	case i.conversation == nil:
		begun, err := i.begin(s, mechanism)
		if err != nil {
			return nil, nil, err
		}
		i.conversation, i.mechanism = begun, mechanism
	case mechanism != "" && mechanism != i.mechanism:
		return nil, nil, fmt.Errorf("cannot change the SASL mechanism from %s to %q during a login",
			i.mechanism, cut(mechanism))
	}
	return i.conversation.step(message)
}

// begin starts a login by a mechanism.
func (i *Identity) begin(s *catalog.Security, mechanism string) (conversation, error) {
	for _, m := range scrams {
		if mechanism == m.String() {
			return &scramLogin{users: users{i, s}, mechanism: m, ours: rand.Text()}, nil
		}
	}
	switch {
	case mechanism != plain:
		return nil, fmt.Errorf("unsupported SASL mechanism %q; use one of %s",
			cut(mechanism), strings.Join(i.Mechanisms(), ", "))
	case !i.peer.Encrypted:
		return nil, fmt.Errorf("SASL/PLAIN requires TLS because it sends the password in clear text; use TLS or %v",
			scrams[0])
	}
	return plainLogin{users{i, s}}, nil
}

// mostQuoted bounds how much of a client's text an error repeats.
const mostQuoted = 64

func cut(word string) string {
	if len(word) > mostQuoted {
		return word[:mostQuoted] + "..."
	}
	return word
}

// users finds credentials.
type users struct {
	by *Identity // whose login it is
	*catalog.Security
}

// find returns a user's credentials for a mechanism. Only the operator has several, all with the same salt. A user that does not exist, or cannot use
// the mechanism, gets a made-up credential that no password fits, and known is nil.
func (u users) find(name string, m catalog.Mechanism) (all []catalog.Credential, known *login) {
	u.by.claimed = name
	madeUp := u.madeUp(name, m) // always, so that the answer takes equally long
	if name == catalog.Operator && u.by.policy.Operators != nil {
		for _, c := range u.by.policy.Operators() {
			if c.Mechanism == m {
				all = append(all, c)
			}
		}
		if len(all) > 0 {
			return all, &login{name: name}
		}
	}
	user := u.Users.At(name)
	if c, there := user.Credential(m); there {
		return []catalog.Credential{c}, &login{name: name, since: user.Since}
	}
	return []catalog.Credential{madeUp}, nil
}
