package rig

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"troupe/cmd/internal/launch"
)

const (
	// CipherSuite is the only one that clients accept.
	CipherSuite = tls.TLS_AES_128_GCM_SHA256
	// MinTLSJava keeps the comparison fair, because older JDKs encrypt more slowly.
	MinTLSJava = 25
)

// Encryption gives all systems the same certificate and cipher suite. The zero value is plaintext.
type Encryption struct {
	Client, Server  *tls.Config
	TroupeFlags     []string
	KafkaProperties string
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

// NewEncryption writes a self-signed certificate for loopback into a directory.
func NewEncryption(directory string) (Encryption, error) {
	public, key, err := launch.Certificate()
	pair, pairErr := tls.X509KeyPair(public, key)
	if err := errors.Join(err, pairErr); err != nil {
		return Encryption{}, err
	}
	publicFile, keyFile := filepath.Join(directory, "certificate.pem"), filepath.Join(directory, "key.pem")
	secret := filepath.Join(directory, SecretFile) // without one, Troupe's brokers replicate in plaintext
	if err := os.WriteFile(secret, []byte(rand.Text()+rand.Text()), 0o600); err != nil {
		return Encryption{}, err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(public)
	return Encryption{
		Client:          &tls.Config{RootCAs: roots, VerifyConnection: checkCipherSuite},
		Server:          &tls.Config{Certificates: []tls.Certificate{pair}},
		TroupeFlags:     []string{"--certificate", publicFile, "--key", keyFile, "--secret-file", secret},
		KafkaProperties: fmt.Sprintf(tlsProperties, keyFile, publicFile, tls.CipherSuiteName(CipherSuite)),
	}, errors.Join(os.WriteFile(publicFile, public, 0o644), os.WriteFile(keyFile, append(key, public...), 0o600))
}

func checkCipherSuite(c tls.ConnectionState) error {
	if c.CipherSuite != CipherSuite {
		return fmt.Errorf("negotiated %s instead of %s", tls.CipherSuiteName(c.CipherSuite), tls.CipherSuiteName(CipherSuite))
	}
	return nil
}
