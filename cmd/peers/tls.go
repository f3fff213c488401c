package main

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

const (
	cipherSuite = tls.TLS_AES_128_GCM_SHA256
	// minTLSJava keeps the comparison fair, because older JDKs encrypt more slowly.
	minTLSJava = 25
)

// encryption gives all systems the same certificate and cipher suite. The zero value is plaintext.
type encryption struct {
	client, server  *tls.Config
	troupeFlags     []string
	kafkaProperties string
}

// tlsProperties change the protocol of Kafka's listener for clients and replication, but not its name.
const tlsProperties = `listener.security.protocol.map=PLAINTEXT:SSL,CONTROLLER:PLAINTEXT
inter.broker.listener.name=PLAINTEXT
ssl.keystore.type=PEM
ssl.keystore.location=%s
ssl.truststore.type=PEM
ssl.truststore.location=%s
ssl.cipher.suites=%s
`

// newEncryption writes a self-signed certificate for loopback into a directory.
func newEncryption(directory string) (encryption, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return encryption{}, err
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "benchmark"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		DNSNames: []string{"localhost"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(0, 1, 0),
	}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	private, keyErr := x509.MarshalPKCS8PrivateKey(key)
	if err := errors.Join(err, keyErr); err != nil {
		return encryption{}, err
	}
	public := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})
	both := append(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}), public...)
	publicFile, keyFile := filepath.Join(directory, "certificate.pem"), filepath.Join(directory, "key.pem")
	secret := filepath.Join(directory, secretFile) // without one, Troupe's brokers replicate in plaintext
	if err := os.WriteFile(secret, []byte(rand.Text()+rand.Text()), 0o600); err != nil {
		return encryption{}, err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(public)
	return encryption{
		client:          &tls.Config{RootCAs: roots, VerifyConnection: checkCipherSuite},
		server:          &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: key}}},
		troupeFlags:     []string{"--certificate", publicFile, "--key", keyFile, "--secret-file", secret},
		kafkaProperties: fmt.Sprintf(tlsProperties, keyFile, publicFile, tls.CipherSuiteName(cipherSuite)),
	}, errors.Join(os.WriteFile(publicFile, public, 0o644), os.WriteFile(keyFile, both, 0o600))
}

func checkCipherSuite(c tls.ConnectionState) error {
	if c.CipherSuite != cipherSuite {
		return fmt.Errorf("negotiated %s instead of %s", tls.CipherSuiteName(c.CipherSuite), tls.CipherSuiteName(cipherSuite))
	}
	return nil
}

// javaVersion returns the major version of the java in PATH, or 0 if it is unknown.
func javaVersion(ctx context.Context) (major int) {
	text, _ := exec.CommandContext(ctx, "java", "-version").CombinedOutput()
	_, version, _ := strings.Cut(string(text), `version "`)
	_, _ = fmt.Sscanf(version, "%d", &major)
	return major
}
