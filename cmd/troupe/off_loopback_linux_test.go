package main

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"troupe/gateway/client"
)

// A broker that other machines can reach requires TLS and a login, unless --insecure is set. Only
// the address is configured.
func TestOffLoopback(t *testing.T) {
	if !ownNetwork(t) {
		return
	}
	directory := t.TempDir()
	p := processAt(t, directory, "0.0.0.0:0")
	if p == nil {
		t.FailNow()
	}
	secret := filepath.Join(directory, "data", "secret")
	authority := client.WithAuthority([]byte(must(t, "", "cert", "authority", "--secret-file", secret)))
	pair := []byte(must(t, "", "cert", "client", "ann", "--secret-file", secret))
	ann := client.WithCertificate(pair, pair)
	connects := func(want error, options ...client.Option) {
		t.Helper()
		c, err := client.New(append(options, client.WithBroker(p.Gateway))...)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if _, err = c.DescribeCluster(t.Context()); !errors.Is(err, want) {
			t.Errorf("%v, want %v", err, want)
		}
	}
	connects(client.CodeTLSRequired)
	connects(client.CodeLoginRequired, authority)
	connects(client.CodeNotAuthorized, authority, ann)
	must(t, "", "topic", "create", "pets", "--broker", p.Gateway, "--secret-file", secret)
	if err := p.Drain(); err != nil {
		t.Fatal(err)
	}
	p = processAt(t, directory, "0.0.0.0:0", "--insecure")
	if p == nil {
		t.FailNow()
	}
	connects(nil)
	connects(nil, authority)
	connects(client.CodeNotAuthorized, authority, ann)
	if info, err := os.Stat(secret); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v", info, err)
	}
}
