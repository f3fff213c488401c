package main

import (
	"context"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"troupe/cmd/internal/launch"
)

// provider is a running OpenID provider. clients/oidc/provider.mjs describes its commands.
type provider struct {
	*program
	issuer   string
	dir      string
	timeout  time.Duration
	commands int
}

// issuedToken is a token that the provider gave to a client.
type issuedToken struct{ client, keyID, text string }

// writeProviderCertificate writes a self-signed certificate for 127.0.0.1 and its key.
func writeProviderCertificate(dir string) error {
	certificate, key, err := launch.Certificate()
	return errors.Join(err, os.WriteFile(filepath.Join(dir, "provider.crt"), certificate, 0o600),
		os.WriteFile(filepath.Join(dir, "provider.key"), key, 0o600))
}

func (t *trial) startProvider(ctx context.Context, lifetime time.Duration) (_ *provider, err error) {
	p := &provider{issuer: "https://" + t.cluster.layout.spare, dir: t.keyDir(), timeout: t.timeout}
	cmd := exec.Command("node", t.dirs.installed("oidc/provider.mjs"), p.issuer, p.dir, fmt.Sprint(lifetime.Seconds()))
	if p.program, err = t.startCommand("provider", cmd); err != nil {
		return nil, err
	}
	return p, p.awaitOutput(ctx, p.timeout, "done 0\n")
}

// command sends a command and waits until it has taken effect.
func (p *provider) command(ctx context.Context, words ...any) error {
	if _, err := fmt.Fprintln(p.stdin, words...); err != nil {
		return err
	}
	p.commands++
	return p.awaitOutput(ctx, p.timeout, fmt.Sprintf("done %d\n", p.commands))
}

// issued returns the tokens that were issued so far, in order.
func (p *provider) issued() []issuedToken {
	var tokens []issuedToken
	for line := range strings.Lines(p.output()) {
		if f := strings.Fields(line); len(f) == 4 && f[0] == "issued" && strings.HasSuffix(line, "\n") {
			tokens = append(tokens, issuedToken{f[1], f[2], f[3]})
		}
	}
	return tokens
}

// signingKey returns one of the provider's private keys.
func (p *provider) signingKey(id string) (*rsa.PrivateKey, error) {
	text, err := os.ReadFile(filepath.Join(p.dir, id+".pem"))
	if err != nil {
		return nil, err
	}
	if block, _ := pem.Decode(text); block != nil {
		key, _ := x509.ParsePKCS8PrivateKey(block.Bytes)
		if key, ok := key.(*rsa.PrivateKey); ok {
			return key, nil
		}
	}
	return nil, fmt.Errorf("%s.pem holds no RSA key", id)
}
