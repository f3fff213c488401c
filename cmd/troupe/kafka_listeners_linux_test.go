package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/simulation/testenv"
)

// Two brokers have three listeners each: the default one, a wildcard, and one behind a mapped port.
func TestSeveralKafkaListeners(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	if !ownNetwork(t) {
		return
	}
	addAddress(t, "10.0.0.5", 1)
	files := t.TempDir()
	save := func(name string, arguments ...string) string {
		path := filepath.Join(files, name)
		if err := os.WriteFile(path, []byte(must(t, "", arguments...)), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	secret := save("secret", "secret", "new")
	authority := save("authority.pem", "cert", "authority", "--secret-file", secret)
	certificate := save("ann.pem", "cert", "client", "ann", "--secret-file", secret)
	for i := range 2 {
		arguments := []string{
			"--secret-file", secret, "--peer", "10.0.0.5:0", "--gossip", fmt.Sprintf("10.0.0.5:700%d", i),
			"--kafka", fmt.Sprintf("127.0.0.1:710%d", i),
			"--kafka-listeners", fmt.Sprintf("wide=0.0.0.0:720%d", i), "--kafka-listeners", fmt.Sprintf("mapped=127.0.0.1:730%d", i),
			"--kafka-advertise-listeners", fmt.Sprintf("mapped=localhost:740%d", i),
		}
		if i > 0 {
			arguments = append(arguments, "--join", "10.0.0.5:7000")
		}
		processAt(t, t.TempDir(), "127.0.0.1:0", arguments...)
	}
	awaitKafkaBrokers(t, "127.0.0.1:7101", nil, "127.0.0.1:7100", "127.0.0.1:7101")
	awaitKafkaBrokers(t, "10.0.0.5:7200", clientTLS(t, authority, certificate), "10.0.0.5:7200", "10.0.0.5:7201")
	mapped := []string{"localhost:7400", "localhost:7401"}
	awaitKafkaBrokers(t, "127.0.0.1:7300", nil, mapped...)

	seed := kafkaClient(t, kgo.SeedBrokers("127.0.0.1:7300")).SeedBrokers()[0]
	find := kmsg.NewPtrFindCoordinatorRequest()
	find.CoordinatorKeys = []string{"group"}
	found, err := find.RequestWith(t.Context(), seed)
	if err != nil || !slices.Contains(mapped, fmt.Sprintf("%s:%d", found.Coordinators[0].Host, found.Coordinators[0].Port)) {
		t.Errorf("FindCoordinator: %+v, %v", found, err)
	}
	described, err := kmsg.NewPtrDescribeClusterRequest().RequestWith(t.Context(), seed)
	if err != nil || len(described.Brokers) != 2 || described.Brokers[0].Port != 7400 || described.Brokers[1].Port != 7401 {
		t.Errorf("DescribeCluster: %+v, %v", described, err)
	}

	anonymous := clientTLS(t, authority, certificate)
	anonymous.Certificates = nil
	for name, encryption := range map[string]*tls.Config{"without TLS": nil, "without a login": anonymous} {
		if brokers, err := kafkaBrokers(t, "10.0.0.5:7200", encryption); err == nil {
			t.Errorf("a client %s was served off loopback: %v", name, brokers)
		}
	}
}

// clientTLS trusts the authority in one PEM file and logs in with the certificate and key in another.
func clientTLS(t *testing.T, authority, certificate string) *tls.Config {
	t.Helper()
	pair, err := tls.LoadX509KeyPair(certificate, certificate)
	if err != nil {
		t.Fatal(err)
	}
	pem, err := os.ReadFile(authority)
	roots := x509.NewCertPool()
	if err != nil || !roots.AppendCertsFromPEM(pem) {
		t.Fatalf("no certificate in %s: %v", authority, err)
	}
	return &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{pair}}
}

// kafkaBrokers returns the sorted addresses in the Metadata of one listener. encryption may be nil.
func kafkaBrokers(t *testing.T, address string, encryption *tls.Config) (brokers []string, err error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	seed := kafkaClient(t, kgo.SeedBrokers(address), kgo.DialTLSConfig(encryption)).SeedBrokers()[0]
	resp, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, seed)
	if err != nil {
		return nil, err
	}
	for _, b := range resp.Brokers {
		brokers = append(brokers, fmt.Sprintf("%s:%d", b.Host, b.Port))
	}
	slices.Sort(brokers)
	return brokers, nil
}

// awaitKafkaBrokers polls a listener until it lists exactly the wanted addresses, which are sorted.
func awaitKafkaBrokers(t *testing.T, address string, encryption *tls.Config, want ...string) {
	t.Helper()
	poll, deadline := time.Tick(50*time.Millisecond), time.After(30*time.Second)
	for {
		got, err := kafkaBrokers(t, address, encryption)
		if slices.Equal(got, want) {
			return
		}
		select {
		case <-poll:
		case <-deadline:
			t.Fatalf("%s lists %v (error: %v), want %v", address, got, err, want)
		}
	}
}
