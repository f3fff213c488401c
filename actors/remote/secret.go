package remote

import (
	"bytes"
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"slices"
)

// ErrSecret is returned for text that holds no secret, or a guessable one.
var ErrSecret = errors.New("remote: invalid cluster secret")

const (
	// SecretBytes is the min length of a secret.
	SecretBytes    = 32
	maxSecretBytes = 1024
	maxSecrets     = 16
)

// These HKDF labels separate the keys derived from a secret, so that one reveals nothing about
// another. They must never change, because brokers of different versions share a secret.
const (
	gossipPurpose          = "troupe gossip key"
	authorityPurpose       = "troupe peer authority"
	clientAuthorityPurpose = "troupe client authority"
	operatorPurpose        = "troupe operator login"
	saltPurpose            = "troupe login salts"
)

// Secret is the cluster's shared secret: one line of a secret file. The zero value is no secret.
// Formatting it never prints the text.
type Secret struct{ text string }

// NewSecret generates a secret and returns it as a line for a secret file, without the newline.
func NewSecret(random io.Reader) (string, error) {
	raw := make([]byte, SecretBytes)
	if _, err := io.ReadFull(random, raw); err != nil {
		return "", fmt.Errorf("cannot generate a secret: %w", err)
	}
	return base64.StdEncoding.EncodeToString(raw), nil
}

// ParseSecrets parses a secret file, which has one secret per line. The first is used, and all are
// accepted. It ignores surrounding white space, empty lines and lines that begin with #. It returns
// ErrSecret unless all other lines are valid secrets. Errors never quote the input.
func ParseSecrets(file []byte) ([]Secret, error) {
	var all []Secret
	for i, line := range bytes.Split(file, []byte("\n")) {
		line = bytes.TrimSpace(line)
		if len(line) == 0 || line[0] == '#' {
			continue
		}
		if err := checkSecret(line); err != nil {
			return nil, fmt.Errorf("line %d: %w", i+1, err)
		}
		if s := (Secret{string(line)}); !slices.Contains(all, s) {
			all = append(all, s)
		}
		if len(all) > maxSecrets {
			return nil, fmt.Errorf("the file has more than %d secrets; remove the secrets that no broker uses: %w",
				maxSecrets, ErrSecret)
		}
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("the file contains no secret; create one with `troupe secret new`: %w", ErrSecret)
	}
	return all, nil
}

// checkSecret rejects a secret that is short enough to guess, or has bytes that an editor or a
// shell might silently change.
func checkSecret(line []byte) error {
	switch {
	case len(line) < SecretBytes:
		return fmt.Errorf("the secret has %d bytes: must be at least %d; create one with `troupe secret new`: %w",
			len(line), SecretBytes, ErrSecret)
	case len(line) > maxSecretBytes:
		return fmt.Errorf("the secret has %d bytes: must be at most %d; create one with `troupe secret new`: %w",
			len(line), maxSecretBytes, ErrSecret)
	case bytes.ContainsFunc(line, func(r rune) bool { return r <= ' ' || r > '~' }):
		return fmt.Errorf("the secret must be printable ASCII without spaces; create one with `troupe secret new`: %w",
			ErrSecret)
	}
	return nil
}

// GossipKey returns the key of 32 bytes that encrypts gossip.
func (s Secret) GossipKey() []byte { return s.derive(gossipPurpose, 32) }

// authorityKey returns the private key of the authority that signs brokers' certificates: the same on every broker.
func (s Secret) authorityKey() ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed(s.derive(authorityPurpose, ed25519.SeedSize))
}

func (s Secret) derive(purpose string, size int) []byte {
	key, err := hkdf.Key(sha256.New, []byte(s.text), nil, purpose, size)
	if err != nil {
		panic(fmt.Sprintf("remote: cannot derive a %d-byte key from a secret: %v",
			size, err)) // sizes are constants that HKDF permits
	}
	return key
}

// String hides the secret.
func (s Secret) String() string { return "(hidden)" }

// GoString hides the secret.
func (s Secret) GoString() string { return "remote.Secret(hidden)" }
