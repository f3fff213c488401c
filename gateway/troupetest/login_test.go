package troupetest

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"troupe/actors/admin"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"troupe/gateway"
	"troupe/gateway/access"
	"troupe/gateway/kafka"
	"troupe/partitions/catalog"
	"troupe/simulation/leaks"
	"troupe/simulation/testenv"
)

// logBuffer collects log output. It is read after all writers have stopped.
type logBuffer struct {
	mu sync.Mutex
	bytes.Buffer
}

func (w *logBuffer) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.Buffer.Write(p)
}

// change changes users or rules, and waits until the broker has applied the change.
func (b *Broker) change(t *testing.T, c catalog.SecurityCommand) {
	t.Helper()
	done := make(chan error, 1)
	admin.New(b.node.Router()).ChangeSecurity(c, func(err error) { done <- err })
	if err := <-done; err != nil {
		t.Fatal(err)
	}
}

// guard serves Kafka clients on another port that requires TLS and a login. It returns the address,
// the clients' TLS configuration, and a function that stops the server.
func (b *Broker) guard(t *testing.T, log *slog.Logger) (string, *tls.Config, func()) {
	certified := httptest.NewTLSServer(nil) // for its certificate
	defer certified.Close()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server, port := gateway.NewServer(b.inside, gateway.Limits{}, log), l.Addr().(*net.TCPAddr).Port
	go server.Serve(gateway.Listener{
		Listener: l, Language: kafka.Protocol{Numbers: kafka.OneAddress{Host: "127.0.0.1", Port: int32(port)}},
		Policy:     &access.Policy{Audit: access.NewAudit(log)},
		Encryption: gateway.Encryption{TLS: &tls.Config{Certificates: certified.TLS.Certificates}},
	})
	trusted := x509.NewCertPool()
	trusted.AddCert(certified.Certificate())
	return l.Addr().String(), &tls.Config{RootCAs: trusted}, func() {
		if err := server.Close(context.Background()); err != nil {
			t.Error(err)
		}
	}
}

// TestFranzLogsIn checks that franz-go logs in with every mechanism and is subject to ACLs.
func TestFranzLogsIn(t *testing.T) {
	testenv.Long(t)
	b, log := Start(t, WithTopic("orders", 1), WithTopic("secret", 1)), new(logBuffer)
	address, trusts, end := b.guard(t, slog.New(slog.NewJSONHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug})))
	const password = "mellon-9473"
	user, secrets := catalog.PutCredentials{User: "ann"}, leaks.New()
	known := map[string][]byte{"the password": []byte(password), "a wrong password": []byte("mellon-0000")}
	for _, m := range []catalog.Mechanism{catalog.ScramSHA256, catalog.ScramSHA512} {
		c := catalog.Credential{Mechanism: m, Salt: []byte("salt of sixteen."), Iterations: catalog.MinIterations}
		c.StoredKey, c.ServerKey = access.Keys(m, access.SaltedPassword(m, password, c.Salt, c.Iterations))
		user.Credentials = append(user.Credentials, c)
		known["a stored key of "+m.String()], known["a server key of "+m.String()] = c.StoredKey, c.ServerKey
	}
	b.change(t, user)
	b.change(t, catalog.PutRules{Rules: []catalog.Rule{{
		Resource: catalog.ResourceTopic, Pattern: catalog.PatternPrefixed, Name: "ord", Principal: "User:ann", Host: "*",
		Operation: catalog.OperationAll, Permission: catalog.PermissionAllow,
	}}})
	login := func(password string) []sasl.Mechanism {
		return []sasl.Mechanism{
			scram.Auth{User: "ann", Pass: password}.AsSha256Mechanism(), scram.Auth{User: "ann", Pass: password}.AsSha512Mechanism(),
			plain.Auth{User: "ann", Pass: password}.AsMechanism(),
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), startStopTimeout)
	defer cancel()
	var all []*kgo.Client
	dial := func(m sasl.Mechanism) *kgo.Client {
		c, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.SASL(m), kgo.DialTLSConfig(trusts), kgo.ConsumeTopics("orders"))
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, c)
		return c
	}
	send := func(c *kgo.Client, topic string) error {
		return c.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte("v")}).FirstErr()
	}
	var last *kgo.Client
	for n, m := range login(password) {
		c := dial(m)
		if err := send(c, "orders"); err != nil {
			t.Fatalf("%s: %v", m.Name(), err)
		}
		for read := 0; read <= n; {
			fetches := c.PollFetches(ctx)
			if err := fetches.Err(); err != nil {
				t.Fatalf("%s reads %d records, then %v", m.Name(), read, err)
			}
			read += fetches.NumRecords()
		}
		if err := send(c, "secret"); !errors.Is(err, kerr.TopicAuthorizationFailed) {
			t.Errorf("%s writes where it has no right: %v", m.Name(), err)
		}
		last = c
	}
	for _, m := range login("mellon-0000") {
		if err := dial(m).Ping(ctx); !errors.Is(err, kerr.SaslAuthenticationFailed) {
			t.Errorf("%s with a wrong password: %v", m.Name(), err)
		}
	}
	b.change(t, catalog.DeleteCredentials{User: "ann"})
	err := last.Ping(ctx)
	if errors.Is(err, io.EOF) { // the connection was closed, and the client reconnects
		err = last.Ping(ctx)
	}
	if !errors.Is(err, kerr.SaslAuthenticationFailed) {
		t.Errorf("a user that was deleted asks on: %v", err)
	}
	for _, c := range all {
		c.Close()
	}
	end()
	text := log.String()
	if !strings.Contains(text, `"login succeeded"`) || !strings.Contains(text, `"login failed"`) {
		t.Errorf("the log lacks logins:\n%s", text)
	}
	for what, secret := range known {
		if err := secrets.Add(what, secret); err != nil {
			t.Error(err)
		}
	}
	if err := secrets.In([]byte(text)); err != nil {
		t.Error(err)
	}
}
