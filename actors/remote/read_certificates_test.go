package remote

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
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
