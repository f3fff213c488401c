package remote

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"testing"
)

// TestReadCertificates keeps a released function working that the broker no longer calls.
func TestReadCertificates(t *testing.T) {
	own := newCertificates(t, "ours", net.IPv4(127, 0, 0, 1)).Own
	key, err := x509.MarshalPKCS8PrivateKey(own.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: own.Certificate[0]})
	text = append(text, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...)
	file := filepath.Join(t.TempDir(), "both.pem")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	if c, err := ReadCertificates(file, file, file); err != nil || c.Roots == nil || len(c.Own.Certificate) != 1 {
		t.Errorf("%+v, %v", c, err)
	}
	if _, err := ReadCertificates(file, file, os.DevNull); !errors.Is(err, ErrCertificates) {
		t.Errorf("an empty CA file: %v", err)
	}
}

// ReadCertificates reads PEM files. Its errors unwrap to ErrCertificates.
func ReadCertificates(certificate, key, authorities string) (Certificates, error) {
	own, err := tls.LoadX509KeyPair(certificate, key)
	if err != nil {
		return Certificates{}, fmt.Errorf("certificate %s with key %s: %w: %w", certificate, key, ErrCertificates, err)
	}
	text, err := os.ReadFile(authorities)
	if err != nil {
		return Certificates{}, fmt.Errorf("cannot read CA certificates: %w: %w", ErrCertificates, err)
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(text) {
		return Certificates{}, fmt.Errorf("CA file %s contains no certificate: %w", authorities, ErrCertificates)
	}
	return Certificates{Own: own, Roots: roots}, nil
}
