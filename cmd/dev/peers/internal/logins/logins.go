package logins

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/simulation/testenv"
)

// The authentication mechanisms. A client certificate counts as one.
const (
	scram256    = "SCRAM-SHA-256"
	scram512    = "SCRAM-SHA-512"
	plain       = "PLAIN"
	certificate = "certificate"
)

// login is a mechanism and its credentials.
type login struct{ mechanism, user, password string }

// loginClient is a Kafka client that authenticates. Its methods return its output.
type loginClient interface {
	name() string
	// prepare installs the client, or returns why it is unavailable.
	prepare(ctx context.Context, s *rig.Secured) error
	// write writes one record to a topic, and read reads the first one there.
	write(ctx context.Context, l login, topic, value string) (string, error)
	read(ctx context.Context, l login, topic string) (string, error)
	// try sends a request that needs authentication, so that the output shows why it failed.
	try(ctx context.Context, l login) (string, error)
}

// Parts of the broker's authentication errors.
const (
	wrongPasswordText = "invalid user name or password"
	repeatedNonceText = "the client repeats its SCRAM nonce"
)

// Run tests every authentication mechanism with Kafka's clients, and Kafka's tools for users and
// ACLs. Each client must produce and consume a record, and report why a wrong password is rejected.
func Run(ctx context.Context, arguments []string, out io.Writer) (err error) {
	flags := flag.NewFlagSet("peers logins", flag.ContinueOnError)
	troupe := flags.String("troupe", "bin/troupe", "path to the troupe binary")
	cache := flags.String("cache", "bin", "cache directory for Kafka jars and Python packages")
	results := flags.String("out", "",
		"directory for client output (default: a new temporary directory, kept on failure)")
	if err := flags.Parse(arguments); err != nil {
		return err
	}
	directory, err := rig.ResultsDirectory(*results)
	if err != nil {
		return err
	}
	s := &rig.Secured{Directory: directory}
	if s.Troupe, err = filepath.Abs(*troupe); err != nil {
		return err
	}
	if err := s.Start(ctx); err != nil {
		return err
	}
	failed := 0
	defer func() {
		s.Server.Stop()
		if failed == 0 && *results == "" {
			err = errors.Join(err, os.RemoveAll(directory))
		}
	}()
	java := &javaLogin{published: rig.Kafka{Cache: *cache}}
	report := func(client, by, result string, err error) {
		if err != nil {
			failed++
			result = "FAILED: " + err.Error()
		}
		fmt.Fprintf(out, "%-16s %-31s %s\n", client, by, result)
	}
	var clients []loginClient
	for _, c := range []loginClient{java, &kcatLogin{}, &pythonLogin{cache: *cache}} {
		if err := c.prepare(ctx, s); err != nil {
			if testenv.Strict() {
				return fmt.Errorf("%s: %w", c.name(), err)
			}
			report(c.name(), "skipped", err.Error(), nil)
			continue
		}
		clients = append(clients, c)
	}
	if len(clients) == 0 {
		return errors.New("nothing was tested: no client is available on this machine")
	}
	for _, c := range clients {
		for _, mechanism := range []string{scram256, scram512, plain, certificate} {
			result, err := roundTrip(ctx, s, c, login{mechanism, "ann", s.Password})
			report(c.name(), mechanism, result, err)
		}
	}
	if java.jars != "" {
		report(java.name(), "kafka-acls, kafka-configs", "create and delete users and ACLs", java.tools(ctx))
		report(java.name(), "Kafka Streams", "counts words", java.words(ctx))
	}
	for _, c := range clients { // last, because repeated failures are rate-limited
		for _, mechanism := range []string{scram256, scram512, plain} {
			result, err := checkRejected(ctx, c, login{mechanism, "ann", "not " + s.Password})
			report(c.name(), mechanism+", wrong password", result, err)
		}
	}
	if failed > 0 {
		return fmt.Errorf("%d checks failed; client and broker logs are in %s", failed, directory)
	}
	return nil
}

// roundTrip has a client produce a record to a new topic and consume it. It returns a summary.
func roundTrip(ctx context.Context, s *rig.Secured, c loginClient, l login) (string, error) {
	topic := "logins-" + strings.ReplaceAll(c.name(), " ", "-") + "-" + l.mechanism
	value := "from " + c.name() + " by " + l.mechanism
	if err := s.Admin(ctx, "topic", "create", topic); err != nil {
		return "", err
	}
	output, err := c.write(ctx, l, topic, value)
	if strings.Contains(output, repeatedNonceText) {
		return "unsupported; the broker's error recommends another SASL mechanism or a newer librdkafka", nil
	}
	if err != nil {
		return "", fmt.Errorf("write: %w", err)
	}
	if output, err = c.read(ctx, l, topic); err == nil && !strings.Contains(output, value) {
		err = fmt.Errorf("the client printed %q", rig.LastLine(output))
	}
	if err != nil {
		return "", fmt.Errorf("read: %w", err)
	}
	return "produces and consumes", nil
}

// checkRejected has a client log in with a wrong password, and checks the error that it prints.
func checkRejected(ctx context.Context, c loginClient, l login) (string, error) {
	switch output, err := c.try(ctx, l); {
	case strings.Contains(output, repeatedNonceText):
		return "rejected: repeated nonce", nil
	case !strings.Contains(output, wrongPasswordText):
		return "", fmt.Errorf("the client did not report the reason (%w): %s",
			errors.Join(errors.New("wrong password"), err), rig.LastLine(output))
	}
	return "rejected: " + wrongPasswordText, nil
}
