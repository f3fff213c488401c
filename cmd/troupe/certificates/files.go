package certificates

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"slices"
	"time"
)

// Files are an operator's own, in PEM; each may be "".
type Files struct {
	Certificate, Key string // shown to clients
	Clients          string // authorities that sign clients' certificates
	Brokers          string // authorities that sign brokers' certificates: none of them may sign for clients
}

// contents are what files hold.
type contents struct {
	own     *tls.Certificate    // nil: there is none
	clients []*x509.Certificate // authorities
}

// read reads the files. Its errors are sentences that name the file.
func (f Files) read() (c contents, err error) {
	if f.Certificate != "" {
		own, err := tls.LoadX509KeyPair(f.Certificate, f.Key)
		if err != nil {
			return contents{}, fmt.Errorf("cannot load TLS certificate %s with key %s: %w", f.Certificate, f.Key, err)
		}
		c.own = &own
	}
	if f.Clients == "" {
		return c, nil
	}
	if c.clients, err = readAuthorities(f.Clients); err != nil || f.Brokers == "" {
		return c, err
	}
	brokers, err := readAuthorities(f.Brokers)
	if err != nil {
		return contents{}, err
	}
	return c, f.apart(c.clients, brokers)
}

func readAuthorities(name string) (all []*x509.Certificate, err error) {
	text, err := os.ReadFile(name)
	if err != nil {
		return nil, fmt.Errorf("cannot read CA certificates: %w", err)
	}
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			continue
		}
		one, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("%s: certificate %d: %w", name, len(all)+1, err)
		}
		all = append(all, one)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%s contains no PEM certificate", name)
	}
	return all, nil
}

// apart refuses authorities of clients that sign for brokers as well: one of the brokers' own, or one that these have signed. Whoever has
// a certificate of such a one could take part in the cluster as a broker, and read and change everything.
func (f Files) apart(clients, brokers []*x509.Certificate) error {
	options := x509.VerifyOptions{Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}}
	for _, b := range brokers {
		options.Roots.AddCert(b)
	}
	for _, c := range clients {
		options.Intermediates.AddCert(c)
	}
	for _, c := range clients {
		options.CurrentTime = c.NotBefore // it is the signature that counts, whenever it did
		_, err := c.Verify(options)
		for _, b := range brokers {
			if b.PublicKeyAlgorithm == c.PublicKeyAlgorithm && string(b.RawSubjectPublicKeyInfo) == string(c.RawSubjectPublicKeyInfo) {
				err = nil
			}
		}
		if err == nil {
			return fmt.Errorf("client CA %q in %s is also trusted for peer connections (%s), so any client could "+
				"join the cluster as a broker; use a separate CA for client certificates",
				c.Subject, f.Clients, f.Brokers)
		}
	}
	return nil
}

// equal tells whether two times the same was read.
func (c contents) equal(other contents) bool {
	if (c.own == nil) != (other.own == nil) || c.own != nil && !slices.EqualFunc(c.own.Certificate, other.own.Certificate, bytes.Equal) {
		return false
	}
	return slices.EqualFunc(c.clients, other.clients, (*x509.Certificate).Equal)
}

// inTime refuses an operator's certificate that clients would refuse for its time.
func (c contents) inTime(now time.Time) error {
	if c.own == nil || !now.Before(c.own.Leaf.NotBefore) && now.Before(c.own.Leaf.NotAfter) {
		return nil
	}
	return fmt.Errorf("the TLS certificate is expired or not yet valid (valid from %s to %s)",
		c.own.Leaf.NotBefore.UTC().Format(time.RFC3339), c.own.Leaf.NotAfter.UTC().Format(time.RFC3339))
}
