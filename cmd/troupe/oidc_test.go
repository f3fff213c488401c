package main

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/local"
	"troupe/gateway/client"
	"troupe/gateway/tools/oidctest"
	"troupe/simulation/testenv"
)

// oidcBroker is a running broker and its flags for the command line.
type oidcBroker struct {
	local.ReadyEvent
	stop      func() []string
	authority []byte
	operator  string // flags that log in with the cluster secret
	trusting  string // flags that only select the broker and its CA
}

func newOIDCBroker(t *testing.T, arguments ...string) *oidcBroker {
	return startOIDCBroker(t, writePrivate(t, "secret", []byte(must(t, "", "secret", "new"))), arguments...)
}

func startOIDCBroker(t *testing.T, secret string, arguments ...string) *oidcBroker {
	b := &oidcBroker{authority: []byte(must(t, "", "cert", "authority", "--secret-file", secret))}
	b.ReadyEvent, b.stop = serving(t, append(arguments, "--secret-file", secret, "--kafka", "127.0.0.1:0",
		"--registry", "127.0.0.1:0", "--peer", "127.0.0.1:0", "--gossip", "127.0.0.1:0")...)
	b.operator = " --broker " + b.Gateway + " --secret-file " + secret
	b.trusting = " --broker " + b.Gateway + " --authority " + writePrivate(t, "authority", b.authority)
	return b
}

// trust makes the broker accept a provider's tokens. Group:dev may use the topic orders, and
// Group:admins may do everything.
func (b *oidcBroker) trust(t *testing.T, p *oidctest.Provider) *oidcBroker {
	expectExit(t, "cluster settings --set oidc.audience=troupe --set oidc.groups_claim=groups --set oidc.issuer="+p.URL+b.operator, cli.ExitOK)
	expectExit(t, "topic create orders"+b.operator, cli.ExitOK)
	expectExit(t, "acl allow Group:dev read,write topic:orders group:billing"+b.operator, cli.ExitOK, "allow Group:dev")
	expectExit(t, "acl allow Group:admins all"+b.operator, cli.ExitOK)
	return b
}

// as returns the flags that log in with a token.
func (b *oidcBroker) as(t *testing.T, token string) string {
	return b.trusting + " --oidc-token-file " + writePrivate(t, "token", []byte(token+"\n"))
}

func (b *oidcBroker) kafkaClient(t *testing.T, source client.TokenSource, options ...kgo.Opt) *kgo.Client {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(b.authority)
	c, err := kgo.NewClient(append(options, kgo.SeedBrokers(b.Kafka), kgo.DialTLSConfig(&tls.Config{RootCAs: roots}),
		kgo.SASL(oauth.Oauth(func(ctx context.Context) (oauth.Auth, error) {
			token, err := source(ctx)
			return oauth.Auth{Token: token}, err
		})))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// finish stops the broker, checks that its log has no token, and returns the log.
func (b *oidcBroker) finish(t *testing.T, p *oidctest.Provider) string {
	log := strings.Join(b.stop(), "\n")
	for _, token := range p.Issued() {
		if parts := strings.Split(token, "."); strings.Contains(log, parts[1][:40]) || strings.Contains(log, parts[2]) {
			t.Errorf("the log contains the token %s", token)
		}
	}
	return log
}

func tokenOf(p *oidctest.Provider, user string, groups ...string) string {
	return p.Token(oidctest.Claims{"sub": user, "groups": groups})
}

func TestOIDCCommandLine(t *testing.T) {
	testenv.Long(t)
	p := oidctest.New(t)
	p.Groups = []string{"dev"}
	b := newOIDCBroker(t).trust(t, p)
	ann, admin := b.as(t, tokenOf(p, "ann", "dev")), b.as(t, tokenOf(p, "eve", "admins"))
	expectExit(t, "topic list"+b.trusting, cli.ExitFailed, "requires a login")
	expectExit(t, "topic list"+ann, cli.ExitOK, "orders")
	expectExit(t, "topic delete orders"+ann, cli.ExitFailed, `user "ann" has no delete permission`)
	expectExit(t, "topic list --user ann"+ann, cli.ExitUsage, "cannot be combined")
	large := p.Token(oidctest.Claims{"sub": "ann", "groups": "dev", "pad": strings.Repeat("x", 10<<10)})
	expectExit(t, "topic list"+b.as(t, large), cli.ExitOK, "orders")
	for want, claims := range map[string]oidctest.Claims{
		"expired at": {"sub": "ann", "exp": time.Now().Unix() - 60}, "above the limit": {"pad": strings.Repeat("x", 15<<10)},
	} {
		expectExit(t, "topic list"+b.as(t, p.Token(claims)), cli.ExitFailed, "cannot log in with a token", want)
	}

	expectExit(t, "cluster settings --set num.partitions=2"+admin, cli.ExitOK)
	expectExit(t, "cluster settings --set oidc.user_claim=name"+admin, cli.ExitFailed, "only the operator")
	expectExit(t, "acl deny Group:dev read topic:orders"+admin, cli.ExitFailed, "can only allow")
	expectExit(t, "user create Group:dev --admin"+admin, cli.ExitOK) // a user, which gives the group nothing
	expectExit(t, "acl list"+ann, cli.ExitFailed)
	expectExit(t, "user delete Group:dev"+admin, cli.ExitOK)
	expectExit(t, "acl list Group:dev"+admin, cli.ExitOK, "topic:orders")

	credentials := "topic list" + b.trusting + " --oidc-client-id app --oidc-token-url " + p.URL + "/token"
	t.Setenv("TROUPE_OIDC_CLIENT_SECRET", "wrong")
	expectExit(t, credentials, cli.ExitFailed, "invalid_client")
	t.Setenv("TROUPE_OIDC_CLIENT_SECRET", oidctest.ClientSecret)
	expectExit(t, credentials, cli.ExitOK, "orders")

	p.SetDown(true)
	t.Setenv("TROUPE_OIDC_TOKEN", tokenOf(p, "ann", "dev"))
	expectExit(t, "topic list"+b.trusting, cli.ExitOK, "orders")
	expectExit(t, "acl remove Group:dev"+admin, cli.ExitOK, "removed: allow Group:dev")
	expectExit(t, "topic describe orders"+ann, cli.ExitFailed)
	if log := b.finish(t, p); !strings.Contains(log, `"cause":"expired"`) || !strings.Contains(log, `"cause":"size"`) {
		t.Errorf("the audit log lacks a cause:\n%s", log)
	}
}

func TestOIDCRestartDuringAnOutage(t *testing.T) {
	testenv.Long(t)
	p, data := oidctest.New(t), t.TempDir()
	secret := writePrivate(t, "secret", []byte(must(t, "", "secret", "new")))
	token := tokenOf(p, "ann", "dev")
	b := startOIDCBroker(t, secret, "--data", data).trust(t, p)
	expectExit(t, "topic list"+b.as(t, token), cli.ExitOK, "orders")
	b.finish(t, p)

	p.SetDown(true)
	b = startOIDCBroker(t, secret, "--data", data)
	expectExit(t, "topic list"+b.as(t, token), cli.ExitOK, "orders")
}

func TestOIDCOverHTTP(t *testing.T) {
	testenv.Long(t)
	p := oidctest.New(t)
	b := newOIDCBroker(t, "--set", "http.metrics_login=true").trust(t, p)
	admin, other := tokenOf(p, "eve", "admins"), p.Token(oidctest.Claims{"sub": "eve", "groups": "admins", "aud": "other"})
	for _, c := range []struct {
		address, token string
		status         int
		part           string
	}{
		{b.HTTP + "/metrics", admin, 200, "troupe_gateway_oidc_keys 1"}, {b.HTTP + "/metrics", tokenOf(p, "ann"), 403, "ann"},
		{b.HTTP + "/metrics", other, 401, "audience"}, {b.HTTP + "/cluster", admin, 200, "healthy"},
		{b.HTTP + "/cluster", other, 401, "not accepted"}, {b.HTTP + "/topics", admin, 200, "orders"},
		{b.Registry + "/subjects", admin, 200, "[]"}, {b.Registry + "/subjects", other, 401, "audience"},
		{b.Registry + "/subjects/secret-value/versions", tokenOf(p, "ann", "dev"), 403, "ann"},
	} {
		req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+c.address, nil)
		req.Header.Set("Authorization", "Bearer "+c.token)
		req.Header.Set("Accept", "text/html")
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(resp.Body)
		if resp.Body.Close(); resp.StatusCode != c.status || !strings.Contains(string(body), c.part) {
			t.Errorf("%s: got %d %.200s, want %d and %q", c.address, resp.StatusCode, body, c.status, c.part)
		}
	}
	b.finish(t, p)
}

const shortLifetime = 3 * time.Second

// loginCounter issues short-lived tokens to one client, and counts them and its connections.
type loginCounter struct {
	provider            *oidctest.Provider
	logins, connections atomic.Int32
}

func (c *loginCounter) token(context.Context) (string, error) {
	c.logins.Add(1)
	return c.provider.Token(oidctest.Claims{"sub": "ann", "groups": "dev", "exp": time.Now().Add(shortLifetime).Unix()}), nil
}

func (c *loginCounter) dial(ctx context.Context, network, address string) (net.Conn, error) {
	c.connections.Add(1)
	return new(net.Dialer).DialContext(ctx, network, address)
}

// OnBrokerConnect implements kgo.HookBrokerConnect.
func (c *loginCounter) OnBrokerConnect(kgo.BrokerMetadata, time.Duration, net.Conn, error) {
	c.connections.Add(1)
}

// Both clients keep working for three token lifetimes, across a key rotation.
func TestOIDCClientsReauthenticate(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	p := oidctest.New(t)
	b := newOIDCBroker(t).trust(t, p)
	runClientsWithShortTokens(t, b, p, 10, true)
}

// A pause can delay a request beyond the end of the session. The clients then connect again.
func TestOIDCClientsReauthenticateWhileThrottled(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	p := oidctest.New(t)
	b := newOIDCBroker(t).trust(t, p)
	expectExit(t, "quota set user:ann producer_byte_rate=10000"+b.operator, cli.ExitOK)
	if rounds := runClientsWithShortTokens(t, b, p, 5000, false); rounds > 20 {
		t.Errorf("the clients wrote 10,000 bytes %d times in %v, with a quota of 10,000 bytes/s", rounds, 3*shortLifetime)
	}
}

// runClientsWithShortTokens writes a record of the given size with each client and reads both, for three
// token lifetimes. It returns how often.
func runClientsWithShortTokens(t *testing.T, b *oidcBroker, p *oidctest.Provider, size int, inPlace bool) (round int) {
	value := make([]byte, size)
	_, _ = rand.Read(value)
	nativeLogins, franzLogins := &loginCounter{provider: p}, &loginCounter{provider: p}
	native, err := client.New(client.WithBroker(b.Gateway), client.WithAuthority(b.authority),
		client.WithToken(nativeLogins.token), client.WithDialer(nativeLogins.dial))
	if err != nil {
		t.Fatal(err)
	}
	defer native.Close()
	franz := b.kafkaClient(t, franzLogins.token, kgo.WithHooks(franzLogins), kgo.ConsumeTopics("orders"),
		kgo.ConsumerGroup("billing"), kgo.FetchMaxWait(200*time.Millisecond))
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for began := time.Now(); time.Since(began) < 3*shortLifetime; round++ {
		if round == 1 {
			p.Rotate()
		}
		err := native.ProduceSync(ctx, &client.Record{Topic: "orders", Value: value})
		err = errors.Join(err, franz.ProduceSync(ctx, &kgo.Record{Topic: "orders", Value: value}).FirstErr())
		for n := 0; n < 2 && err == nil; {
			fetches := franz.PollFetches(ctx)
			n, err = n+fetches.NumRecords(), fetches.Err()
		}
		if err != nil {
			t.Fatalf("after %v: %v", time.Since(began), err)
		}
	}
	for name, c := range map[string]*loginCounter{"the Go client": nativeLogins, "franz-go": franzLogins} {
		logins, connections := c.logins.Load(), c.connections.Load()
		if t.Logf("%s logged in %d times on %d connections", name, logins, connections); inPlace && logins <= connections {
			t.Errorf("%s has not reauthenticated", name)
		}
	}
	t.Logf("expired sessions: %d", strings.Count(b.finish(t, p), "session expired"))
	return round
}

func TestOIDCSettingsThroughKafkaAndRestore(t *testing.T) {
	testenv.Long(t)
	p := oidctest.New(t)
	b := newOIDCBroker(t).trust(t, p)
	admin := b.kafkaClient(t, func(context.Context) (string, error) { return tokenOf(p, "eve", "admins"), nil })
	replace := kmsg.NewPtrAlterConfigsRequest() // it names no setting, so it would unset all
	replace.Resources = []kmsg.AlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker}}
	if resp, err := replace.RequestWith(t.Context(), admin); err != nil || resp.Resources[0].ErrorCode != kerr.ClusterAuthorizationFailed.Code {
		t.Errorf("AlterConfigs: %+v, %v", resp, err)
	}
	backup := t.TempDir() + string(os.PathSeparator) + "backup"
	expectExit(t, "backup "+backup+b.operator, cli.ExitOK)

	anonymous := newOIDCBroker(t)
	expectExit(t, "restore "+backup+anonymous.trusting, cli.ExitFailed, "any local client")
	expectExit(t, "restore --accept-new-readers "+backup+anonymous.trusting, cli.ExitOK, "oidc settings", "not restored")
	expectExit(t, "topic list"+anonymous.as(t, tokenOf(p, "ann", "dev")), cli.ExitFailed, "does not accept tokens")
	restored := newOIDCBroker(t)
	expectExit(t, "restore "+backup+restored.operator, cli.ExitOK, fmt.Sprintf("accept tokens from %q", p.URL))
	expectExit(t, "topic list"+restored.as(t, tokenOf(p, "ann", "dev")), cli.ExitOK, "orders")
}
