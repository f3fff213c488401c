package troupetest_test

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"troupe/gateway/client"
)

// franz-go logs in with every mechanism, and is subject to its user's ACLs.
func TestKafkaClientsLogIn(t *testing.T) {
	t.Parallel()
	b := startSecured(t)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(b.Authority())
	encrypted := &tls.Config{RootCAs: roots}
	text, err := b.Certificate("ann")
	if err != nil {
		t.Fatal(err)
	}
	certificate, err := tls.X509KeyPair(text, text)
	if err != nil {
		t.Fatal(err)
	}
	const user, password = "ann", "anns password"
	for name, login := range map[string]kgo.Opt{
		"SCRAM-SHA-256": kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha256Mechanism()),
		"SCRAM-SHA-512": kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism()),
		"PLAIN":         kgo.SASL(plain.Auth{User: user, Pass: password}.AsMechanism()),
		"a certificate": kgo.DialTLSConfig(&tls.Config{RootCAs: roots, Certificates: []tls.Certificate{certificate}}),
	} {
		t.Run(name, func(t *testing.T) {
			c, err := kgo.NewClient(kgo.SeedBrokers(b.KafkaAddr()), kgo.DialTLSConfig(encrypted), login, kgo.ConsumeTopics("orders"), kgo.ConsumerGroup("billing"),
				kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.RecordDeliveryTimeout(20*time.Second), kgo.DisableAutoCommit())
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			if err := c.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte(name)}).FirstErr(); err != nil {
				t.Fatal(err)
			}
			if read := c.PollFetches(t.Context()); read.Err() != nil || read.NumRecords() == 0 {
				t.Errorf("%d records, %v", read.NumRecords(), read.Err())
			}
			if err := c.ProduceSync(t.Context(), &kgo.Record{Topic: "wages"}).FirstErr(); !errors.Is(err, kerr.TopicAuthorizationFailed) {
				t.Errorf("to a topic without a right: %v", err)
			}
		})
	}
	own, err := client.New(client.WithBroker(b.Addr()), client.WithAuthority(b.Authority()), client.WithCertificate(text, text))
	if err != nil {
		t.Fatal(err)
	}
	defer own.Close()
	if err := own.ProduceSync(t.Context(), &client.Record{Topic: "wages"}); !errors.Is(err, client.CodeNotAuthorized) {
		t.Errorf("our own client, by the certificate: %v", err)
	}
}
