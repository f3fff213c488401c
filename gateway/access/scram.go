package access

import (
	"errors"
	"fmt"
	"strings"

	"github.com/xdg-go/scram"

	"troupe/partitions/catalog"
)

// hashes maps each mechanism to its hash function.
var hashes = map[catalog.Mechanism]scram.HashGeneratorFcn{catalog.ScramSHA256: scram.SHA256, catalog.ScramSHA512: scram.SHA512}

// errRepeatedNonce is for librdkafka before 2.6.1, which sends its own nonce again in front of the
// combined nonce. Accepting that would defeat the nonce check.
var errRepeatedNonce = errors.New("the client repeats its SCRAM nonce, which is a bug in librdkafka before 2.6.1; " +
	"upgrade librdkafka, use a client certificate, or use SASL/PLAIN over TLS")

// scramLogin is a SCRAM login (RFC 5802 and RFC 7677).
//
// The operator has one password per cluster secret. They share a salt, so one challenge serves them
// all, and the proof is checked against each in turn.
type scramLogin struct {
	users
	mechanism   catalog.Mechanism
	serverNonce string // the broker's part of the nonce

	known       *login                      // the user that is logging in; nil if it does not exist
	credentials []catalog.Credential        // of that user
	candidates  []*scram.ServerConversation // one per credential; nil before the first message
	nonce       [2]string                   // the client's nonce and the combined nonce
}

func (l *scramLogin) step(message []byte) (resp []byte, done *login, err error) {
	if l.candidates == nil {
		resp, err = l.first(string(message))
		return resp, nil, err
	}
	return l.last(string(message))
}

// first handles the client's name and nonce, and responds with the salt and the combined nonce.
func (l *scramLogin) first(message string) ([]byte, error) {
	resp := ""
	for len(l.candidates) == 0 || len(l.candidates) < len(l.credentials) {
		server, err := hashes[l.mechanism].NewServer(func(name string) (scram.StoredCredentials, error) {
			if l.credentials == nil {
				l.credentials, l.known = l.find(name, l.mechanism)
			}
			c := l.credentials[len(l.candidates)]
			return scram.StoredCredentials{
				KeyFactors: scram.KeyFactors{Salt: string(c.Salt), Iters: int(c.Iterations)}, StoredKey: c.StoredKey, ServerKey: c.ServerKey,
			}, nil
		})
		if err != nil {
			return nil, errors.New("SCRAM is not available in this broker")
		}
		one := server.WithNonceGenerator(func() string { return l.serverNonce }).NewConversation()
		// The library's errors quote the client's input, so they must not be shown or logged.
		if resp, err = one.Step(message); err != nil {
			return nil, l.malformed("first")
		}
		l.candidates = append(l.candidates, one)
	}
	whole, _, _ := strings.Cut(strings.TrimPrefix(resp, "r="), ",")
	l.nonce = [2]string{strings.TrimSuffix(whole, l.serverNonce), whole}
	return []byte(resp), nil
}

// last verifies the client's proof, and responds with the server signature.
func (l *scramLogin) last(message string) ([]byte, *login, error) {
	if fields := strings.Split(message, ","); len(fields) < 3 {
		return nil, nil, l.malformed("last")
	} else if l.nonce[0] != "" && fields[1] == "r="+l.nonce[0]+l.nonce[1] {
		return nil, nil, errRepeatedNonce
	}
	for n, one := range l.candidates {
		resp, err := one.Step(message)
		if err != nil || !one.Valid() || l.known == nil {
			continue
		}
		if as := one.AuthzID(); as == "" || as == one.Username() {
			l.known.key = l.credentials[n].StoredKey
			return []byte(resp), l.known, nil
		}
	}
	return nil, nil, errBadCredentials
}

func (l *scramLogin) malformed(which string) error {
	return fmt.Errorf("malformed %s client message for %v; note that channel binding (-PLUS) is not supported",
		which, l.mechanism)
}
