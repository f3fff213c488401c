package access

import (
	"errors"
	"fmt"
	"strings"

	"github.com/xdg-go/scram"

	"troupe/partitions/catalog"
)

// hashes are those of the mechanisms.
var hashes = map[catalog.Mechanism]scram.HashGeneratorFcn{catalog.ScramSHA256: scram.SHA256, catalog.ScramSHA512: scram.SHA512}

// errNonceTwice: librdkafka before 2.6.1 puts its part of the nonce before the whole of it. Who takes that checks no nonce.
var errNonceTwice = errors.New("the client repeats its SCRAM nonce, which is a bug in librdkafka before 2.6.1; " +
	"upgrade librdkafka, use a client certificate, or use SASL/PLAIN over TLS")

// scramLogin is a login by SCRAM: RFC 5802 and 7677.
//
// The operator has a password for each secret of the cluster. All have the same salt, so that one question fits them all; the answer is held
// against one after the other.
type scramLogin struct {
	users
	mechanism catalog.Mechanism
	ours      string // our part of the nonce

	known *login                      // who logs in; nil: nobody that there is
	tries []*scram.ServerConversation // one for each credential; nil: the first message has not come
	nonce [2]string                   // the client's part, and the whole
}

func (l *scramLogin) step(message []byte) (answer []byte, done *login, err error) {
	if l.tries == nil {
		answer, err = l.first(string(message))
		return answer, nil, err
	}
	return l.last(string(message))
}

// first answers the client's name and nonce with the salt and a nonce of ours.
func (l *scramLogin) first(message string) ([]byte, error) {
	answer := ""
	for all := []catalog.Credential(nil); len(l.tries) == 0 || len(l.tries) < len(all); {
		server, err := hashes[l.mechanism].NewServer(func(name string) (scram.StoredCredentials, error) {
			if all == nil {
				all, l.known = l.find(name, l.mechanism)
			}
			c := all[len(l.tries)]
			return scram.StoredCredentials{
				KeyFactors: scram.KeyFactors{Salt: string(c.Salt), Iters: int(c.Iterations)}, StoredKey: c.StoredKey, ServerKey: c.ServerKey,
			}, nil
		})
		if err != nil {
			return nil, errors.New("SCRAM is not available in this broker")
		}
		one := server.WithNonceGenerator(func() string { return l.ours }).NewConversation()
		// The library's errors repeat what the client sent: they are for nobody's eyes.
		if answer, err = one.Step(message); err != nil {
			return nil, l.malformed("first")
		}
		l.tries = append(l.tries, one)
	}
	whole, _, _ := strings.Cut(strings.TrimPrefix(answer, "r="), ",")
	l.nonce = [2]string{strings.TrimSuffix(whole, l.ours), whole}
	return []byte(answer), nil
}

// last checks the proof that the client knows the password, and proves that the broker does.
func (l *scramLogin) last(message string) ([]byte, *login, error) {
	if fields := strings.Split(message, ","); len(fields) < 3 {
		return nil, nil, l.malformed("last")
	} else if l.nonce[0] != "" && fields[1] == "r="+l.nonce[0]+l.nonce[1] {
		return nil, nil, errNonceTwice
	}
	for _, one := range l.tries {
		answer, err := one.Step(message)
		if err != nil || !one.Valid() || l.known == nil {
			continue
		}
		if as := one.AuthzID(); as == "" || as == one.Username() {
			return []byte(answer), l.known, nil
		}
	}
	return nil, nil, errWrong
}

func (l *scramLogin) malformed(which string) error {
	return fmt.Errorf("malformed %s client message for %v; note that channel binding (-PLUS) is not supported",
		which, l.mechanism)
}
