package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"troupe/cmd/internal/launch"
)

// secured is a broker that requires authentication. Its directory holds the clients' files.
type secured struct {
	troupe, directory string
	gateway, kafka    string
	password          string // of the user ann
	server            *server
	runs              int // numbers the clients' logs
}

// The credential files in the broker's directory.
const (
	secretFile    = "secret"
	authorityFile = "authority.pem"
	annFile       = "ann.pem"
)

// start starts the broker and creates the user ann, with access to topics that start with "logins".
func (s *secured) start(ctx context.Context) error {
	s.password = "ann and her horse"
	free, err := launch.FreeAddresses(4, 0)
	if err != nil {
		return err
	}
	s.gateway, s.kafka = free[0], free[1]
	err = errors.Join(s.saveOutput(ctx, secretFile, "secret", "new"), os.WriteFile(s.file("password"), []byte(s.password), 0o600))
	if err != nil {
		return err
	}
	b := launch.Broker{Data: s.file("data"), Native: s.gateway, Kafka: s.kafka, Peer: free[2], Gossip: free[3]}
	sys := launch.Troupe{Binary: s.troupe, Flags: []string{"--secret-file", s.file(secretFile)}}
	s.server, err = startBroker(ctx, sys, []launch.Broker{b}, 0)
	if err != nil {
		return err
	}
	err = errors.Join(
		s.saveOutput(ctx, authorityFile, "cert", "authority", "--secret-file", s.file(secretFile)),
		s.saveOutput(ctx, annFile, "cert", "client", "ann", "--secret-file", s.file(secretFile)),
		s.admin(ctx, "user", "create", "ann", "--new-password-file", s.file("password")),
		s.admin(ctx, "acl", "allow", "ann", "read,write", "topic:logins*", "group:*"),
	)
	if err != nil {
		s.server.Stop()
	}
	return err
}

// saveOutput writes the output of a troupe command only to a private file, because it may be
// secret.
func (s *secured) saveOutput(ctx context.Context, name string, arguments ...string) error {
	text, err := exec.CommandContext(ctx, s.troupe, arguments...).Output()
	if err != nil {
		return fmt.Errorf("troupe %s: %w", strings.Join(arguments, " "), err)
	}
	return os.WriteFile(s.file(name), text, 0o600)
}

func (s *secured) file(name string) string { return filepath.Join(s.directory, name) }

// admin runs a troupe command as the cluster's operator.
func (s *secured) admin(ctx context.Context, arguments ...string) error {
	_, err := s.run(ctx, "", s.troupe, append(arguments, "--broker", s.gateway, "--secret-file", s.file(secretFile))...)
	return err
}

// run runs a program with a timeout and one line of input, and returns all its output.
func (s *secured) run(ctx context.Context, line, name string, arguments ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, clientTimeout)
	defer cancel()
	s.runs++
	stdout, stderr, err := runWithInput(ctx, strings.NewReader(line+"\n"), s.file(fmt.Sprintf("%02d-%s.log", s.runs, filepath.Base(name))), name, arguments...)
	return stdout + stderr, err
}

// properties writes a client's settings to a file, and returns its name.
func (s *secured) properties(name string, lines ...string) (string, error) {
	return s.file(name), os.WriteFile(s.file(name), []byte(strings.Join(lines, "\n")+"\n"), 0o600)
}
