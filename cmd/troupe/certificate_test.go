package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"troupe/actors/remote"
	"troupe/gateway/client"
	"troupe/simulation/testenv"
)

// Certificates are replaced while clients write over old and new connections. No request fails, and
// the next handshake presents the new certificate. An invalid pair changes nothing, and `cluster
// status` reports it. A metric has the expiry time of the certificate in use.
func TestCertificatesAreReplacedUnderLoad(t *testing.T) {
	testenv.Long(t)
	directory := t.TempDir()
	text, err := remote.NewSecret(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	secrets, err := remote.ParseSecrets([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	authority, err := secrets[0].ClientAuthority()
	if err != nil {
		t.Fatal(err)
	}
	secret, file := filepath.Join(directory, "secret"), filepath.Join(directory, "certificate")
	if err := os.WriteFile(secret, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	replace := func() []byte {
		t.Helper()
		made, err := authority.MintBroker([]string{"127.0.0.1"}, time.Now().Add(-time.Hour), time.Now().Add(100*24*time.Hour))
		if err != nil {
			t.Fatal(err)
		}
		both, err := remote.EncodePEM(made)
		if err == nil {
			err = os.WriteFile(file+".next", both, 0o600)
		}
		if err == nil {
			err = os.Rename(file+".next", file)
		}
		if err != nil {
			t.Fatal(err)
		}
		return made.Leaf.Raw
	}
	replace()
	p := processAt(t, directory, "127.0.0.1:0", "--certificate", file, "--key", file, "--http", "127.0.0.1:0")
	if p == nil {
		t.FailNow()
	}
	trusts := client.WithAuthority([]byte(must(t, "", "cert", "authority", "--secret-file", secret)))
	must(t, "", "topic", "create", "pets", "--broker", p.Gateway)

	ctx, stop := context.WithCancel(t.Context())
	var writers sync.WaitGroup
	write := func(each int) { // records over one connection; 0: all
		writers.Go(func() {
			for ctx.Err() == nil {
				c, err := client.New(client.WithBroker(p.Gateway), trusts, client.WithLinger(0))
				if err != nil {
					t.Error(err)
					return
				}
				for n := 0; ctx.Err() == nil && (each == 0 || n < each); n++ {
					if err := c.ProduceSync(context.Background(), &client.Record{Topic: "pets", Value: []byte("cat")}); err != nil {
						t.Errorf("a request failed: %v", err)
						stop()
					}
				}
				c.Close()
			}
		})
	}
	write(0)
	write(3)
	shown := func() *x509.Certificate {
		conn, err := tls.Dial("tcp", p.Gateway, &tls.Config{InsecureSkipVerify: true})
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		return conn.ConnectionState().PeerCertificates[0]
	}
	var last []byte
	for range 3 {
		for last = replace(); ctx.Err() == nil && !bytes.Equal(shown().Raw, last); {
		}
	}
	if err := os.WriteFile(file, []byte("-----BEGIN CERT"), 0o600); err != nil {
		t.Fatal(err)
	}
	await(t, p.Gateway, "the broken pair is told of", func(*client.Client) (bool, error) {
		status := troupe(t, "", "cluster", "status", "--broker", p.Gateway)
		return strings.Contains(status.out+status.problems, "cannot load TLS certificate"), nil
	})
	in := shown()
	if !bytes.Equal(in.Raw, last) {
		t.Error("a broken pair has changed what clients are shown")
	}
	_, metrics := get(t, p.HTTP, "/metrics")
	if want := fmt.Sprintf("troupe_gateway_certificate_end_timestamp_seconds %v\n", float64(in.NotAfter.Unix())); !strings.Contains(metrics, want) {
		t.Errorf("the metrics lack %s", want)
	}
	stop()
	writers.Wait()
}
