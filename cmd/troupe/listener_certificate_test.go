package main

import (
	"crypto/tls"
	"os"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
	"troupe/simulation/testenv"
)

func TestListenerWithItsOwnCertificate(t *testing.T) {
	testenv.Long(t)
	other := writePrivate(t, "other", []byte(must(t, "", "secret", "new")))
	issue := func(name string) []byte { return []byte(must(t, "", "cert", "client", name, "--secret-file", other)) }
	pair, outside := writePrivate(t, "pair.pem", issue("first")), freeAddress(t)
	b := newOIDCBroker(t, "--kafka-listeners", "out="+outside,
		"--set", "kafka.certificate_files=out="+pair, "--set", "kafka.key_files=OUT="+pair)
	nameAt := func(address string) string {
		conn, err := tls.Dial("tcp", address, &tls.Config{InsecureSkipVerify: true})
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		return conn.ConnectionState().PeerCertificates[0].Subject.CommonName
	}
	if own, shared := nameAt(outside), nameAt(b.Kafka); own != "first" || shared == own {
		t.Fatalf("the named listener presents %q, and the default one %q", own, shared)
	}
	if err := os.WriteFile(pair, issue("second"), 0o600); err != nil {
		t.Fatal(err)
	}
	await(t, outside, "reloaded", func(*client.Client) (bool, error) { return nameAt(outside) == "second", nil })

	show := "config show --kafka-listeners out=" + outside + " --set kafka.certificate_files="
	expectExit(t, show+pair, cli.ExitUsage, "NAME=PATH")
	expectExit(t, show+"out="+pair, cli.ExitUsage, `"out" must be in each of`)
	expectExit(t, show+"typo=a --set kafka.key_files=typo=a", cli.ExitUsage, `"typo" must be in each of`)
}
