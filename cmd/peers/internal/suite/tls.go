package suite

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"troupe/cmd/internal/launch"
	"troupe/cmd/peers/internal/rig"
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
	public, key, err := launch.Certificate()
	pair, pairErr := tls.X509KeyPair(public, key)
	if err := errors.Join(err, pairErr); err != nil {
		return encryption{}, err
	}
	publicFile, keyFile := filepath.Join(directory, "certificate.pem"), filepath.Join(directory, "key.pem")
	secret := filepath.Join(directory, rig.SecretFile) // without one, Troupe's brokers replicate in plaintext
	if err := os.WriteFile(secret, []byte(rand.Text()+rand.Text()), 0o600); err != nil {
		return encryption{}, err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(public)
	return encryption{
		client:          &tls.Config{RootCAs: roots, VerifyConnection: checkCipherSuite},
		server:          &tls.Config{Certificates: []tls.Certificate{pair}},
		troupeFlags:     []string{"--certificate", publicFile, "--key", keyFile, "--secret-file", secret},
		kafkaProperties: fmt.Sprintf(tlsProperties, keyFile, publicFile, tls.CipherSuiteName(cipherSuite)),
	}, errors.Join(os.WriteFile(publicFile, public, 0o644), os.WriteFile(keyFile, append(key, public...), 0o600))
}

func checkCipherSuite(c tls.ConnectionState) error {
	if c.CipherSuite != cipherSuite {
		return fmt.Errorf("negotiated %s instead of %s", tls.CipherSuiteName(c.CipherSuite), tls.CipherSuiteName(cipherSuite))
	}
	return nil
}
