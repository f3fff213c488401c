package leaks

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"net/url"
	"strconv"
	"strings"
)

// Shortest is the minimum length of a secret in bytes. A shorter one could not be distinguished
// from other text.
const Shortest = 8

// matchBytes is how much of a spelling is searched for, because a secret may be printed truncated.
const matchBytes = 16

// Secrets is a set of values that no program may print. It always includes private keys in PEM
// format.
type Secrets struct {
	by map[[Shortest]byte][]spelling // indexed by their first bytes
}

// New returns a set that matches only private keys.
func New() *Secrets {
	s := &Secrets{by: map[[Shortest]byte][]spelling{}}
	s.add("a private key", "PRIVATE KEY-----")
	return s
}

// spelling is one encoding of a secret.
type spelling struct {
	text []byte
	what string // names the secret and the encoding
}

// Add adds a secret, which errors refer to as what. It rejects one that is too short, because a
// test that used it would prove nothing.
func (s *Secrets) Add(what string, secret []byte) error {
	if len(secret) < Shortest {
		return fmt.Errorf("%s is only %d bytes, too short to search for reliably: choose a longer one",
			what, len(secret))
	}
	s.add(what, string(secret))
	s.add(what+", quoted", strings.Trim(strconv.Quote(string(secret)), `"`))
	s.add(what+", URL-encoded", url.QueryEscape(string(secret)))
	s.add(what+", in hexadecimal", hex.EncodeToString(secret))
	s.add(what+", in hexadecimal", strings.ToUpper(hex.EncodeToString(secret)))
	s.add(what+", as numbers", strings.Trim(fmt.Sprint(secret), "[]"))
	s.add(what+", as numbers", strings.ReplaceAll(strings.Trim(fmt.Sprint(secret), "[]"), " ", ","))
	for before := range 3 { // base64 encodes groups of three bytes, so try every alignment
		for _, alphabet := range []*base64.Encoding{base64.RawStdEncoding, base64.RawURLEncoding} {
			text := alphabet.EncodeToString(append(make([]byte, before), secret...))
			s.add(what+", in base64", text[(before*8+5)/6:(before+len(secret))*8/6])
		}
	}
	return nil
}

func (s *Secrets) add(what, text string) {
	begins := [Shortest]byte([]byte(text))
	for _, known := range s.by[begins] {
		if strings.HasPrefix(text, string(known.text)) {
			return
		}
	}
	s.by[begins] = append(s.by[begins], spelling{[]byte(text[:min(len(text), matchBytes)]), what})
}

// In returns an error that names the first secret in a text and quotes its line up to there, or
// nil.
func (s *Secrets) In(text []byte) error {
	for at := 0; at+Shortest <= len(text); at++ {
		for _, known := range s.by[[Shortest]byte(text[at:])] {
			if bytes.HasPrefix(text[at:], known.text) {
				line := text[bytes.LastIndexByte(text[:at], '\n')+1 : at]
				return fmt.Errorf("%s is printed after %q", known.what, line)
			}
		}
	}
	return nil
}
