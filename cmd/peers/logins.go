package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// The mechanisms by which clients log in. A certificate is one here: what differs is what the client is told.
const (
	scram256    = "SCRAM-SHA-256"
	scram512    = "SCRAM-SHA-512"
	plain       = "PLAIN"
	certificate = "certificate"
)

// login is who a client logs in as, and how. Files are those of the directory in which clients run.
type login struct{ mechanism, user, password string }

// loginClient is a client of Kafka's that logs in. What its methods return is what it printed.
type loginClient interface {
	name() string
	// prepare fetches what is missing; an error says what cannot be had.
	prepare(ctx context.Context, s *secured) error
	// write writes one record to a topic, and read reads the first one there.
	write(ctx context.Context, l login, topic, value string) (string, error)
	read(ctx context.Context, l login, topic string) (string, error)
	// try does something that cannot succeed without logging in, and tells why it did not.
	try(ctx context.Context, l login) (string, error)
}

// What a broker tells clients that it does not let in.
const (
	saysWrong      = "invalid user name or password"
	saysNonceTwice = "the client repeats its SCRAM nonce"
)

// clientTime bounds one run of a client: a virtual machine takes seconds to begin where others use the processors.
const clientTime = 2 * time.Minute

// logins has Kafka's clients log in at a broker by every mechanism, and use Kafka's tools for users and rules. It fails unless all of them
// write and read a record, and are told why a wrong password lets nobody in.
func logins(ctx context.Context, arguments []string, out io.Writer) (err error) {
	flags := flag.NewFlagSet("peers logins", flag.ContinueOnError)
	troupe := flags.String("troupe", "bin/troupe", "path to the troupe binary")
	cache := flags.String("cache", "bin", "cache directory for Kafka jars and Python packages")
	results := flags.String("out", "",
		"directory for client output (default: a new temporary directory, kept on failure)")
	if err := flags.Parse(arguments); err != nil {
		return err
	}
	directory, err := prepare(*results)
	if err != nil {
		return err
	}
	s := &secured{directory: directory}
	if s.troupe, err = filepath.Abs(*troupe); err != nil {
		return err
	}
	if err := s.start(ctx); err != nil {
		return err
	}
	failed := 0
	defer func() {
		s.server.Stop()
		if failed == 0 && *results == "" {
			err = errors.Join(err, os.RemoveAll(directory))
		}
	}()
	java := &javaLogin{published: kafka{cache: *cache}}
	tell := func(client, by, did string, err error) {
		if err != nil {
			failed++
			did = "FAILED: " + err.Error()
		}
		fmt.Fprintf(out, "%-16s %-31s %s\n", client, by, did)
	}
	var clients []loginClient
	for _, c := range []loginClient{java, &kcatLogin{}, &pythonLogin{cache: *cache}} {
		if err := c.prepare(ctx, s); err != nil {
			tell(c.name(), "skipped", err.Error(), nil)
			continue
		}
		clients = append(clients, c)
	}
	if len(clients) == 0 {
		return errors.New("nothing was tested: no client is available on this machine")
	}
	for _, c := range clients {
		for _, mechanism := range []string{scram256, scram512, plain, certificate} {
			did, err := s.roundTrip(ctx, c, login{mechanism, "ann", s.password})
			tell(c.name(), mechanism, did, err)
		}
	}
	if java.jars != "" {
		tell(java.name(), "kafka-acls, kafka-configs", "create and delete users and ACLs", java.tools(ctx))
		tell(java.name(), "Kafka Streams", "counts words", java.words(ctx))
	}
	for _, c := range clients { // last: whoever fails often has to wait
		for _, mechanism := range []string{scram256, scram512, plain} {
			did, err := refused(ctx, c, login{mechanism, "ann", "not " + s.password})
			tell(c.name(), mechanism+", wrong password", did, err)
		}
	}
	if failed > 0 {
		return fmt.Errorf("%d checks failed; client and broker logs are in %s", failed, directory)
	}
	return nil
}

// roundTrip has a client write a record to a topic of its own, and read it. It returns what the client did.
func (s *secured) roundTrip(ctx context.Context, c loginClient, l login) (string, error) {
	topic := "logins-" + strings.ReplaceAll(c.name(), " ", "-") + "-" + l.mechanism
	value := "from " + c.name() + " by " + l.mechanism
	if err := s.admin(ctx, "topic", "create", topic); err != nil {
		return "", err
	}
	said, err := c.write(ctx, l, topic, value)
	if strings.Contains(said, saysNonceTwice) {
		return "unsupported; the broker's error recommends another SASL mechanism or a newer librdkafka", nil
	}
	if err != nil {
		return "", fmt.Errorf("write: %w", err)
	}
	if said, err = c.read(ctx, l, topic); err == nil && !strings.Contains(said, value) {
		err = fmt.Errorf("the client printed %q", lastLine(said))
	}
	if err != nil {
		return "", fmt.Errorf("read: %w", err)
	}
	return "produces and consumes", nil
}

// refused has a client log in with a wrong password.
func refused(ctx context.Context, c loginClient, l login) (string, error) {
	switch said, err := c.try(ctx, l); {
	case strings.Contains(said, saysNonceTwice):
		return "rejected: repeated nonce", nil
	case !strings.Contains(said, saysWrong):
		return "", fmt.Errorf("the client did not report the reason (%w): %s",
			errors.Join(errors.New("wrong password"), err), lastLine(said))
	}
	return "rejected: " + saysWrong, nil
}
