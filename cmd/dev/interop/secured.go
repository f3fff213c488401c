package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

// keyDir holds the secrets and certificates, which must exist before the brokers start.
func (o options) keyDir() string { return filepath.Join(o.logDir, "keys") }

func (o options) keyFile(name string) string { return filepath.Join(o.keyDir(), name) }

// newSecretSystem returns brokers that share a new secret.
func newSecretSystem(o options) (troupeSystem, error) {
	sys := newTroupeSystem(o.binary)
	sys.Flags = []string{"--secret-file", o.keyFile("secret")}
	if err := errors.Join(os.RemoveAll(o.keyDir()), os.MkdirAll(o.keyDir(), 0o700)); err != nil {
		return sys, err
	}
	secret, err := exec.Command(o.binary, "secret", "new").Output()
	return sys, errors.Join(err, os.WriteFile(o.keyFile("secret"), secret, 0o600))
}

func prepareSecret(o options) (system, error) { return newSecretSystem(o) }

// operate runs a troupe command as the operator, and returns its output.
func (t *trial) operate(ctx context.Context, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, t.binary, append(args, "--secret-file", t.keyFile("secret"),
		"--broker", t.cluster.layout.addresses[0][nativePort])...)
	var log bytes.Buffer
	cmd.Stderr = &log
	output, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("troupe %s: %w: %s", strings.Join(args, " "), err, &log)
	}
	return output, nil
}

// requireLogin runs the operator's commands, and has the runner's clients log in with a password,
// which is in the key file "password". It returns the TLS configuration for the brokers.
func (t *trial) requireLogin(ctx context.Context, commands ...[]string) (*tls.Config, error) {
	password := rand.Text()
	authority, err := t.operate(ctx, "cert", "authority")
	if err := errors.Join(err, os.WriteFile(t.keyFile("authority.pem"), authority, 0o644),
		os.WriteFile(t.keyFile("password"), []byte(password), 0o600)); err != nil {
		return nil, err
	}
	runner := []string{"user", "create", "runner", "--admin", "--new-password-file", t.keyFile("password")}
	for _, command := range append(commands, runner) {
		if _, err := t.operate(ctx, command...); err != nil {
			return nil, err
		}
	}
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(authority)
	c := t.cluster
	c.login = []kgo.Opt{kgo.DialTLSConfig(config), kgo.SASL(plain.Auth{User: "runner", Pass: password}.AsMechanism())}
	admin, err := c.newClient()
	if err != nil {
		return nil, err
	}
	c.admin.Close()
	c.admin = admin
	return config, nil
}
