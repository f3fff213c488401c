package batch

import "fmt"

// Codec is a batch's compression algorithm. The values are those of the low three bits of the
// attributes.
type Codec int8

// The codecs.
const (
	None Codec = iota
	Gzip
	Snappy
	LZ4
	Zstd
)

var codecNames = [...]string{"none", "gzip", "snappy", "lz4", "zstd"}

// Known reports whether this package can read and write the codec.
func (c Codec) Known() bool { return c >= 0 && int(c) < len(codecNames) }

// String returns the name that settings and flags use.
func (c Codec) String() string {
	if !c.Known() {
		return fmt.Sprintf("codec(%d)", int8(c))
	}
	return codecNames[c]
}

// ParseCodec parses the output of String. Its error wraps ErrCodec.
func ParseCodec(name string) (Codec, error) {
	for c, n := range codecNames {
		if n == name {
			return Codec(c), nil
		}
	}
	return None, fmt.Errorf("invalid compression %q: must be none, gzip, snappy, lz4 or zstd: %w", name, ErrCodec)
}
