package access

import (
	"bytes"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base32"
	"fmt"
	"hash"
	"strings"

	"troupe/partitions/catalog"
)

// SaltedPassword derives SCRAM's salted password from a password, using PBKDF2.
func SaltedPassword(m catalog.Mechanism, password string, salt []byte, iterations int32) []byte {
	key, err := pbkdf2.Key(hashOf(m), password, salt, int(iterations), m.KeyBytes())
	if err != nil {
		panic(fmt.Sprintf("access: cannot derive a %v key: %v", m, err)) // impossible with valid lengths
	}
	return key
}

// Keys returns the two keys that a broker stores in place of a salted password.
func Keys(m catalog.Mechanism, salted []byte) (stored, server []byte) {
	sum := func(key []byte, text string) []byte {
		mac := hmac.New(hashOf(m), key)
		mac.Write([]byte(text))
		return mac.Sum(nil)
	}
	h := hashOf(m)()
	h.Write(sum(salted, "Client Key"))
	return h.Sum(nil), sum(salted, "Server Key")
}

// NewCredential builds a credential from a salted password that a client has sent. It returns
// catalog.ErrInvalidCredential if the length is wrong. The catalog validates the rest.
func NewCredential(m catalog.Mechanism, salt, salted []byte, iterations int32) (catalog.Credential, error) {
	c := catalog.Credential{Mechanism: m, Salt: bytes.Clone(salt), Iterations: iterations}
	if size := m.KeyBytes(); size == 0 || len(salted) != size {
		return c, fmt.Errorf("%v salted password is %d bytes, must be %d: %w",
			m, len(salted), size, catalog.ErrInvalidCredential)
	}
	c.StoredKey, c.ServerKey = Keys(m, salted)
	return c, nil
}

func hashOf(m catalog.Mechanism) func() hash.Hash {
	if m == catalog.ScramSHA512 {
		return sha512.New
	}
	return sha256.New
}

// operatorSaltBytes is the length of the operator's salts.
const operatorSaltBytes = 16

// OperatorCredentials returns the credentials of catalog.Operator: one per password and mechanism.
// The passwords are long and random, so few iterations suffice. key is Policy.Key.
func OperatorCredentials(key []byte, passwords ...string) (all []catalog.Credential) {
	for _, password := range passwords {
		for _, m := range scramMechanisms {
			c := catalog.Credential{Mechanism: m, Salt: derive(key, "salt", m, catalog.Operator)[:operatorSaltBytes], Iterations: catalog.MinIterations}
			c.StoredKey, c.ServerKey = Keys(m, SaltedPassword(m, password, c.Salt, c.Iterations))
			all = append(all, c)
		}
	}
	return all
}

// similarUser maps a name to an existing user, always the same one. A login with an unknown name
// imitates that user, so both take equally long. The choice is by a keyed hash: an alphabetical
// neighbour would let a client locate other users' names by probing.
func (u users) similarUser(name string) *catalog.User {
	digest := derive(u.identity.policy.key(), "like", scramMechanisms[0], name)
	return u.Users.Nearest(strings.ToLower(base32.StdEncoding.EncodeToString(digest[:10])))
}

// decoy returns a credential for a user that does not exist. Its salt is stable and its iteration
// count is that of an existing user, so neither reveals that the user does not exist.
func (u users) decoy(name string, m catalog.Mechanism) catalog.Credential {
	c := catalog.Credential{Mechanism: m, Iterations: catalog.MinIterations}
	salt := operatorSaltBytes
	if other, ok := u.similarUser(name).Credential(m); ok {
		c.Iterations, salt = other.Iterations, len(other.Salt)
	}
	c.Salt = derive(u.identity.policy.key(), "salt", m, name)[:salt]
	c.StoredKey = derive(u.identity.policy.key(), "key", m, name)[:m.KeyBytes()]
	c.ServerKey = c.StoredKey
	return c
}

// derive returns catalog.MaxSaltBytes bytes, which depend only on the arguments.
func derive(key []byte, purpose string, m catalog.Mechanism, name string) []byte {
	mac := hmac.New(sha512.New, key)
	fmt.Fprintf(mac, "%s %v %s", purpose, m, name)
	return mac.Sum(nil)
}
