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

// Shortest is how many bytes a secret has at least that can be told from other text.
const Shortest = 8

// enough is how much of a spelling is looked for: secrets are printed cut off, too.
const enough = 16

// Secrets are what no program may print: private keys in PEM to begin with.
type Secrets struct {
	by map[[Shortest]byte][]spelling // by how they begin
}

// New returns Secrets that know of no others yet.
func New() *Secrets {
	s := &Secrets{by: map[[Shortest]byte][]spelling{}}
	s.add("a private key", "PRIVATE KEY-----")
	return s
}

// spelling is how a secret may be printed.
type spelling struct {
	text []byte
	what string // of which secret, and how
}

// Add adds a secret; what names it where it is found. One that is too short is refused: a test that used it would prove nothing.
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
	for before := range 3 { // base64 spells three bytes together: what stands before decides how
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
	s.by[begins] = append(s.by[begins], spelling{[]byte(text[:min(len(text), enough)]), what})
}

// In returns an error that names the first secret that a text shows, and the line before it; nil if there is none.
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
