package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"troupe/gateway/tools/task"
)

const (
	tokenLifetime = 20 * time.Second
	// A client renews its token after 80% of the lifetime. Before the outage, each gets a token for
	// which that moment comes after the outage.
	outageTokenLifetime = 60 * time.Second
	providerOutage      = 12 * time.Second
)

// oidcClients are the names of the clients, and their IDs at the provider.
var oidcClients = []string{"java4", "librdkafka", "franz-go"}

// oidcRun is the state of the scenario.
type oidcRun struct {
	*trial
	provider *provider
	tls      *tls.Config // for the brokers
	forged   []string    // the tokens that the runner has made
}

// runOIDC has clients log in with short-lived tokens from a real OpenID provider. They must produce
// and consume without an error while their tokens expire, the provider rotates its key, and the
// provider is down. Then the brokers must refuse invalid tokens.
func runOIDC(ctx context.Context, t *trial) (summary string, err error) {
	r := &oidcRun{trial: t}
	if r.provider, err = t.startProvider(ctx, tokenLifetime); err != nil {
		return "", err
	}
	if r.tls, err = t.requireTokens(ctx, r.provider.issuer); err != nil {
		return "", err
	}
	for _, step := range []func(context.Context) error{
		r.startClients, r.outliveTokens, r.rotateKey, r.stopProvider, r.judgeClients, r.checkGroups, r.checkRefusals,
	} {
		if err := errors.Join(step(ctx), r.clientFailure()); err != nil {
			return "", err
		}
	}
	sent := 0
	for _, s := range r.sessions {
		sent += inspect(s, func(h *history) int { return len(h.sends) })
	}
	return fmt.Sprintf("Java, librdkafka and franz-go exchanged %d records with %d tokens, through a key rotation and "+
		"an outage of %v; each broker refused %d kinds of invalid token and logged no token",
		sent, len(r.provider.issued()), providerOutage, len(invalidTokens)), r.checkNoTokenIsLogged()
}

func (r *oidcRun) clientFailure() error {
	for _, s := range r.sessions {
		if o := s.failed(); o != nil {
			return fmt.Errorf("%s %s: %s", s.name, o.verdict, o.detail)
		}
	}
	return nil
}

func (r *oidcRun) startClients(ctx context.Context) error {
	r.topics, r.partitions = oidcClients, brokerCount
	if err := r.cluster.createTopics(ctx, r.topics, r.partitions, nil); err != nil {
		return err
	}
	tokenURL := r.provider.issuer + "/token"
	for _, c := range clients {
		if !slices.Contains(oidcClients, c.name) {
			continue
		}
		if c.library == "Java" {
			c.command = func(dirs directories, version string) []string {
				argv := jvm(dirs.installed("oauth-"+version), "Client")
				return slices.Insert(argv, 1, "-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls="+tokenURL)
			}
		}
		file, err := r.writeLogin(c, tokenURL)
		s := newSession(c)
		if err := errors.Join(err, r.startSession(ctx, s, c.name, 0)); err != nil {
			return err
		}
		s.command("set login " + file)
		s.setSteady(true)
	}
	r.join()
	r.awaitStable(ctx, "warming up", 0)
	return nil
}

// keepWorking lets the load run for a time, after which each client must still make progress.
func (r *oidcRun) keepWorking(ctx context.Context, d time.Duration, step string) error {
	err := task.Sleep(ctx, d)
	r.awaitProgress(ctx, step)
	return err
}

func (r *oidcRun) outliveTokens(ctx context.Context) error {
	return r.keepWorking(ctx, 2*tokenLifetime, "two token lifetimes")
}

// rotateKey has the provider sign with a key that it has not published before, and waits until
// all tokens with the old key have expired.
func (r *oidcRun) rotateKey(ctx context.Context) error {
	if err := r.provider.command(ctx, "rotate"); err != nil {
		return err
	}
	if err := r.keepWorking(ctx, tokenLifetime, "a token lifetime after the key rotation"); err != nil {
		return err
	}
	issued := r.provider.issued()
	for _, name := range oidcClients {
		if !slices.ContainsFunc(issued, func(t issuedToken) bool { return t.client == name && t.keyID == rotatedKey }) {
			return fmt.Errorf("%s has no token with the new key", name)
		}
	}
	return nil
}

// stopProvider closes the provider's port while the clients have valid tokens. New connections must
// still log in, also after a broker has failed to fetch the keys.
func (r *oidcRun) stopProvider(ctx context.Context) error {
	if err := r.provider.command(ctx, "lifetime", outageTokenLifetime.Seconds()); err != nil {
		return err
	}
	if err := r.keepWorking(ctx, tokenLifetime, "renewing the tokens"); err != nil {
		return err
	}
	if err := errors.Join(r.provider.command(ctx, "stop"), r.checkNoErrorIsLogged()); err != nil {
		return err
	}
	if err := r.keepWorking(ctx, providerOutage, "while the provider is down"); err != nil {
		return err
	}
	issued := r.provider.issued()
	unknown, err := r.forge(func(f *forgery) { f.header["kid"] = "unpublished" })
	if err != nil {
		return err
	}
	for i := range brokerCount {
		if r.describeWith(ctx, i, unknown) == nil {
			return fmt.Errorf("broker %d accepts a token with an unknown key ID", i)
		}
		if err := r.describeWith(ctx, i, issued[len(issued)-1].text); err != nil {
			return fmt.Errorf("broker %d refuses a valid token while the provider is down: %w", i, err)
		}
	}
	if err := r.provider.command(ctx, "start"); err != nil {
		return err
	}
	return r.keepWorking(ctx, outageTokenLifetime-providerOutage, "renewing the tokens after the outage")
}

func (r *oidcRun) judgeClients(ctx context.Context) error {
	outcomes, err := r.finish(ctx, scenario{})
	for i, o := range outcomes {
		if o.verdict != pass {
			err = errors.Join(err, fmt.Errorf("%s %s: %s", r.sessions[i].name, o.verdict, o.detail))
		}
	}
	return errors.Join(err, r.checkClientLogs())
}

// clientError matches the log lines with which the libraries report errors and lost connections.
var clientError = regexp.MustCompile(`(?m)^.*(\] ERROR |\[ERROR\]|\[WARN\]|%[0-4]\||\|FAIL\||KafkaError| partition -?\d+: ` +
	`|Cancelled in-flight).*$`)

func (r *oidcRun) checkClientLogs() error {
	for _, name := range oidcClients {
		log, err := os.ReadFile(r.file(name + ".log"))
		if err != nil {
			return err
		}
		if line := clientError.Find(log); line != nil {
			return fmt.Errorf("%s has logged an error: %s", name, line)
		}
	}
	return nil
}

// checkNoErrorIsLogged must be called before the runner sends an invalid token.
func (r *oidcRun) checkNoErrorIsLogged() error {
	for i := range brokerCount {
		for line := range strings.Lines(r.brokerLog(i)) {
			if strings.Contains(line, "login failed") && !strings.Contains(line, `"as":"runner"`) ||
				strings.Contains(line, "authorization denied") {
				return fmt.Errorf("broker %d has refused a client: %s", i, line)
			}
		}
	}
	return nil
}

// checkNoTokenIsLogged looks for each part of each token.
func (r *oidcRun) checkNoTokenIsLogged() error {
	tokens := slices.Clone(r.forged)
	for _, t := range r.provider.issued() {
		tokens = append(tokens, t.text)
	}
	const prefix = 32 // A log line may truncate what it quotes.
	for i := range brokerCount {
		log := r.brokerLog(i)
		for _, token := range tokens {
			for part := range strings.SplitSeq(token, ".") {
				if part = part[:min(len(part), prefix)]; part != "" && strings.Contains(log, part) {
					return fmt.Errorf("the log of broker %d contains a part of a token: %s", i, part)
				}
			}
		}
	}
	return nil
}
