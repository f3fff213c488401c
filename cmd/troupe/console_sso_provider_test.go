package main

import (
	"bufio"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

var oidcProvider = flag.String("oidc-provider", "", "path of the installed cmd/dev/interop/clients/oidc/provider.mjs")

// realProvider is a process of the npm package oidc-provider.
type realProvider struct {
	issuer   string
	commands io.Writer
	events   *bufio.Scanner
}

// startRealProvider starts a provider whose tokens outlast a test. Its certificate is dir/provider.crt.
func startRealProvider(t *testing.T, dir, redirectURI string) *realProvider {
	server := httptest.NewTLSServer(nil) // for its certificate
	server.Close()
	key, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	write := func(name, kind string, der []byte) error {
		return os.WriteFile(filepath.Join(dir, name), pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600)
	}
	issuer := "https://" + freeAddress(t)
	node := exec.CommandContext(t.Context(), "node", *oidcProvider, issuer, dir, "3600", redirectURI)
	node.Stderr = t.Output()
	commands, stdinErr := node.StdinPipe() // it runs until its input ends
	events, stdoutErr := node.StdoutPipe()
	if err := errors.Join(err, stdinErr, stdoutErr, write("provider.key", "PRIVATE KEY", key),
		write("provider.crt", "CERTIFICATE", server.Certificate().Raw), node.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = node.Wait() })
	p := &realProvider{issuer, commands, bufio.NewScanner(events)}
	p.awaitDone(t)
	return p
}

// setLifetime sets the lifetime of new tokens.
func (p *realProvider) setLifetime(t *testing.T, d time.Duration) {
	t.Helper()
	if _, err := fmt.Fprintln(p.commands, "lifetime", d.Seconds()); err != nil {
		t.Fatal(err)
	}
	p.awaitDone(t)
}

func (p *realProvider) awaitDone(t *testing.T) {
	t.Helper()
	for p.events.Scan() {
		if strings.HasPrefix(p.events.Text(), "done ") {
			return
		}
	}
	t.Fatal("the provider has exited")
}
