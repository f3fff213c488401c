package certificates

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"time"

	"troupe/gateway/certfile"
)

// Files are the paths of the operator's certificate files. Each may be "".
type Files struct {
	Certificate, Key string // presented to clients
	Clients          string // CAs that sign client certificates
	Brokers          string // CAs that sign broker certificates; none of them may sign for clients
}

// contents holds the parsed Files.
type contents struct {
	own     *tls.Certificate    // the operator's certificate, or nil
	clients []*x509.Certificate // client CAs
	// damage has an error for each file with a PEM block that was skipped.
	damage []error
}

// read reads and parses the files. Its errors are meant for operators and name the file.
func (f Files) read() (c contents, err error) {
	if f.Certificate != "" {
		if c.own, err = c.readKeyPair(f.Certificate, f.Key); err != nil {
			return contents{}, fmt.Errorf("cannot load TLS certificate: %w", err)
		}
	}
	if f.Clients == "" {
		return c, nil
	}
	if c.clients, err = c.readAuthorities(f.Clients); err != nil || f.Brokers == "" {
		return c, err
	}
	brokers, err := new(contents).readAuthorities(f.Brokers)
	if err != nil {
		return contents{}, err
	}
	return c, f.checkSeparateCAs(c.clients, brokers)
}

func (c *contents) readFile(path string) (certfile.File, error) {
	file, err := certfile.Read(path)
	if damage := certfile.Damage(file); damage != nil {
		c.damage = append(c.damage, damage)
	}
	return file, err
}

func (c *contents) readKeyPair(chainPath, keyPath string) (*tls.Certificate, error) {
	chain, err := c.readFile(chainPath)
	if err != nil {
		return nil, err
	}
	key := chain // one read, because the file may be replaced between two
	if keyPath != chainPath {
		if key, err = c.readFile(keyPath); err != nil {
			return nil, err
		}
	}
	pair, err := certfile.KeyPair(chain, key)
	return &pair, err
}

func (c *contents) readAuthorities(path string) (all []*x509.Certificate, err error) {
	file, err := c.readFile(path)
	if err == nil {
		all, err = certfile.Authorities(file)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot load CA certificates: %w", err)
	}
	return all, nil
}

// checkSeparateCAs rejects a client CA that is a broker CA or is signed by one. Any client with a
// certificate from it could join the cluster as a broker, and read and change everything.
func (f Files) checkSeparateCAs(clients, brokers []*x509.Certificate) error {
	options := x509.VerifyOptions{Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool(), KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}}
	for _, b := range brokers {
		options.Roots.AddCert(b)
	}
	for _, c := range clients {
		options.Intermediates.AddCert(c)
	}
	for _, c := range clients {
		options.CurrentTime = c.NotBefore // only the signature matters, not whether it is valid now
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

// equal reports whether two reads found the same certificates.
func (c contents) equal(other contents) bool {
	if (c.own == nil) != (other.own == nil) || c.own != nil && !slices.EqualFunc(c.own.Certificate, other.own.Certificate, bytes.Equal) {
		return false
	}
	return slices.EqualFunc(c.clients, other.clients, (*x509.Certificate).Equal)
}

// checkValidity returns an error if the operator's certificate has expired or is not yet valid.
func (c contents) checkValidity(path string, now time.Time) error {
	if c.own == nil {
		return nil
	}
	return certfile.CheckValidity(path, now, c.own.Leaf)
}
