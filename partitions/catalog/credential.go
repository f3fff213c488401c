package catalog

import (
	"encoding/binary"
	"fmt"
	"math"
)

// Mechanism is a way to log in with a password that the broker does not keep: SCRAM, RFC 5802 and 7677. The numbers are Kafka's, and stored.
type Mechanism uint8

// The mechanisms.
const (
	ScramSHA256 Mechanism = 1
	ScramSHA512 Mechanism = 2
)

// String returns the name by which clients ask for it.
func (m Mechanism) String() string {
	switch m {
	case ScramSHA256:
		return "SCRAM-SHA-256"
	case ScramSHA512:
		return "SCRAM-SHA-512"
	}
	return fmt.Sprintf("mechanism %d", uint8(m))
}

// KeyBytes is the length of its keys; 0 for a mechanism that is none.
func (m Mechanism) KeyBytes() int {
	switch m {
	case ScramSHA256:
		return 32
	case ScramSHA512:
		return 64
	}
	return 0
}

// Bounds of a credential. Those of the iterations are Kafka's.
const (
	MinIterations = 4_096
	MaxIterations = 16_384
	MinSaltBytes  = 8
	MaxSaltBytes  = 64
)

// Credential is what a broker keeps of a password: enough to check a login, too little to log in with. Whoever has it and has overheard one
// login can log in, so it is shown to nobody.
type Credential struct {
	Mechanism  Mechanism
	Salt       []byte
	StoredKey  Key
	ServerKey  Key
	Iterations int32
}

// MechanismNamed returns the mechanism that clients call so; 0 where there is none.
func MechanismNamed(name string) Mechanism {
	for _, m := range []Mechanism{ScramSHA256, ScramSHA512} {
		if m.String() == name {
			return m
		}
	}
	return 0
}

// Key is a secret. It is printed as "(hidden)", whatever prints it.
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
