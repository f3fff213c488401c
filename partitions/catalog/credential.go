package catalog

import (
	"encoding/binary"
	"fmt"
	"math"
)

// Mechanism is a SCRAM mechanism (RFC 5802 and 7677), which authenticates a password without
// storing it. The values are Kafka's, and are stored on disk.
type Mechanism uint8

// The mechanisms.
const (
	ScramSHA256 Mechanism = 1
	ScramSHA512 Mechanism = 2
)

// String returns the mechanism's SASL name.
func (m Mechanism) String() string {
	switch m {
	case ScramSHA256:
		return "SCRAM-SHA-256"
	case ScramSHA512:
		return "SCRAM-SHA-512"
	}
	return fmt.Sprintf("mechanism %d", uint8(m))
}

// KeyBytes returns the length of the mechanism's keys, or 0 if it is unknown.
func (m Mechanism) KeyBytes() int {
	switch m {
	case ScramSHA256:
		return 32
	case ScramSHA512:
		return 64
	}
	return 0
}

// Bounds of a credential. The iteration bounds are Kafka's.
const (
	MinIterations = 4_096
	MaxIterations = 16_384
	MinSaltBytes  = 8
	MaxSaltBytes  = 64
)

// Credential is what a broker stores for a password. It can verify a login, but is not enough to
// log in. Together with one overheard login it is enough, so it is never shown.
type Credential struct {
	Mechanism  Mechanism
	Salt       []byte
	StoredKey  Key
	ServerKey  Key
	Iterations int32
}

// MechanismNamed returns the mechanism with the given SASL name, or 0.
func MechanismNamed(name string) Mechanism {
	for _, m := range []Mechanism{ScramSHA256, ScramSHA512} {
		if m.String() == name {
			return m
		}
	}
	return 0
}

// Key is a secret. It is always printed as "(hidden)".
type Key []byte

const hidden = "(hidden)"

// Format implements fmt.Formatter.
func (Key) Format(f fmt.State, _ rune) { _, _ = f.Write([]byte(hidden)) }

// MarshalText implements encoding.TextMarshaler, for JSON and logs.
func (Key) MarshalText() ([]byte, error) { return []byte(hidden), nil }

func (c Credential) validate() error {
	size := c.Mechanism.KeyBytes()
	switch {
	case size == 0:
		return fmt.Errorf("unsupported %v: must be %v or %v: %w",
			c.Mechanism, ScramSHA256, ScramSHA512, ErrInvalidCredential)
	case len(c.StoredKey) != size || len(c.ServerKey) != size:
		return fmt.Errorf("the %v stored key has %d bytes and the server key has %d: both must have %d bytes: %w",
			c.Mechanism, len(c.StoredKey), len(c.ServerKey), size, ErrInvalidCredential)
	case c.Iterations < MinIterations || c.Iterations > MaxIterations:
		return fmt.Errorf("invalid %v iteration count %d: must be %d to %d: %w",
			c.Mechanism, c.Iterations, MinIterations, MaxIterations, ErrInvalidCredential)
	case len(c.Salt) < MinSaltBytes || len(c.Salt) > MaxSaltBytes:
		return fmt.Errorf("the %v salt has %d bytes: must be %d to %d: %w",
			c.Mechanism, len(c.Salt), MinSaltBytes, MaxSaltBytes, ErrInvalidCredential)
	}
	return nil
}

func appendCredentials(b []byte, all []Credential) []byte {
	b = binary.AppendUvarint(b, uint64(len(all)))
	for _, c := range all {
		b = appendString(append(b, byte(c.Mechanism)), string(c.Salt))
		b = appendString(appendString(b, string(c.StoredKey)), string(c.ServerKey))
		b = binary.AppendUvarint(b, uint64(uint32(c.Iterations)))
	}
	return b
}

func (r *reader) credentials() []Credential {
	return list(r, 5, func() Credential {
		return Credential{
			Mechanism: Mechanism(r.byte()), Salt: []byte(r.string()), StoredKey: Key(r.string()), ServerKey: Key(r.string()),
			Iterations: int32(r.within(int64(r.uvarint()), math.MaxInt32)),
		}
	})
}
