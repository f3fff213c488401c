package clientconfig

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"troupe/gateway/certfile"
)

const dialTimeout = 10 * time.Second

var (
	trustSettings = []string{"ssl.truststore.certificates", "ssl.truststore.location", "ssl.ca.pem", "ssl.ca.location"}
	errHandshake  = errors.New("TLS handshake")
)

// tlsClient holds the ssl.* settings of a client.
type tlsClient struct {
	roots                   *x509.CertPool   // nil for the system's CAs
	certificate             *tls.Certificate // may be nil
	verifyChain, verifyHost bool
}

// loadTLS reads the ssl.* settings. Its errors start with the name of a setting.
func loadTLS(s settings) (t *tlsClient, err error) {
	algorithm, set := s.values["ssl.endpoint.identification.algorithm"]
	t = &tlsClient{
		verifyChain: !strings.EqualFold(s.get("enable.ssl.certificate.verification"), "false"),
		verifyHost:  !set || algorithm != "" && algorithm != `""` && !strings.EqualFold(algorithm, "none"),
	}
	if name, value := s.first(trustSettings...); value != "" && value != "probe" {
		if t.roots, err = loadRoots(s, name); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	keyName, _ := s.first("ssl.keystore.key", "ssl.keystore.location", "ssl.key.pem", "ssl.key.location")
	chainName, _ := s.first("ssl.keystore.certificate.chain", "ssl.certificate.pem", "ssl.certificate.location")
	switch {
	case keyName == "" && chainName == "":
		return t, nil
	case keyName == "":
		keyName = chainName
	case chainName == "":
		chainName = keyName
	}
	if t.certificate, err = loadCertificate(s, chainName, keyName); err != nil {
		return nil, fmt.Errorf("%s: %w", keyName, err)
	}
	return t, nil
}

// file returns the content of a setting that holds either PEM or a path.
func (s settings) file(name string) (certfile.File, error) {
	value := s.get(name)
	if !strings.HasSuffix(name, ".location") || strings.Contains(value, "-----BEGIN") {
		return certfile.File{Data: []byte(value), Label: "the value of " + name}, nil
	}
	if len(value) > 255 || strings.Contains(value, "password") && strings.Contains(value, "=") {
		if _, err := os.Stat(s.path(value)); err != nil {
			return certfile.File{}, errors.New("the value is not the path of a file") // it may be a secret
		}
	}
	return certfile.Read(s.path(value))
}

func loadRoots(s settings, name string) (*x509.CertPool, error) {
	pool := x509.NewCertPool()
	directory := s.path(s.get(name))
	if entries, err := os.ReadDir(directory); err == nil {
		for _, entry := range entries {
			if f, err := certfile.Read(filepath.Join(directory, entry.Name())); err == nil {
				pool.AppendCertsFromPEM(f.Data)
			}
		}
		if pool.Equal(x509.NewCertPool()) {
			return nil, fmt.Errorf("directory %s contains no PEM certificates", directory)
		}
		return pool, nil
	}
	f, err := s.file(name)
	if err == nil {
		f, err = openTruststore(f, s.get("ssl.truststore.password"))
	}
	if err != nil {
		return nil, err
	}
	// A copy of Java's cacerts may contain a few certificates that Go rejects.
	authorities, err := certfile.Authorities(f)
	if len(authorities) == 0 {
		return nil, err
	}
	for _, authority := range authorities {
		pool.AddCert(authority)
	}
	return pool, nil
}

func loadCertificate(s settings, chainName, keyName string) (*tls.Certificate, error) {
	key, err := s.file(keyName)
	if err == nil {
		key, err = openKeystore(key, s.get("ssl.keystore.password"), s.get("ssl.key.password", "ssl.keystore.password"))
	}
	chain := key
	if err == nil && chainName != keyName {
		chain, err = s.file(chainName)
	}
	if err != nil {
		return nil, err
	}
	pair, err := certfile.KeyPair(chain, key)
	if err != nil {
		return nil, err
	}
	return &pair, certfile.CheckValidity(chain.String(), time.Now(), pair.Leaf)
}

// config returns a configuration for any server.
func (t *tlsClient) config() *tls.Config {
	config := &tls.Config{RootCAs: t.roots, MinVersion: tls.VersionTLS12}
	if t.certificate != nil {
		config.Certificates = []tls.Certificate{*t.certificate}
	}
	if !t.verifyChain || !t.verifyHost {
		config.InsecureSkipVerify = true
		config.VerifyConnection = func(state tls.ConnectionState) error { return t.verify(state, "") }
	}
	return config
}

// dial connects to a broker.
func (t *tlsClient) dial(ctx context.Context, network, address string) (net.Conn, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	raw, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	config := t.config()
	config.ServerName, config.InsecureSkipVerify = host, true // VerifyConnection replaces the default checks
	config.VerifyConnection = func(state tls.ConnectionState) error { return t.verify(state, host) }
	conn := tls.Client(raw, config)
	if err := conn.HandshakeContext(ctx); err != nil {
		raw.Close()
		return nil, fmt.Errorf("%w with %s: %w", errHandshake, address, err)
	}
	return conn, nil
}

// verify checks a server's certificate. Like Java and OpenSSL, and unlike crypto/tls, it matches a
// host name against the common name if the certificate lists no DNS names. Certificates that were
// created with keytool's defaults have none.
func (t *tlsClient) verify(state tls.ConnectionState, host string) error {
	if !t.verifyChain {
		return nil
	}
	options := x509.VerifyOptions{Roots: t.roots, Intermediates: x509.NewCertPool()}
	for _, issuer := range state.PeerCertificates[1:] {
		options.Intermediates.AddCert(issuer)
	}
	leaf := *state.PeerCertificates[0]
	if len(leaf.DNSNames) == 0 && leaf.Subject.CommonName != "" {
		leaf.DNSNames = []string{leaf.Subject.CommonName}
	}
	if _, err := state.PeerCertificates[0].Verify(options); err != nil || !t.verifyHost {
		return err
	}
	return leaf.VerifyHostname(host)
}
