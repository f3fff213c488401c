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

// secured is a broker that asks for a login, and what its clients are told. They run in its directory, where the files are.
type secured struct {
	troupe, directory string
	gateway, kafka    string
	password          string // of the user ann
	server            *server
	runs              int // so far, for the names of their logs
}

// The files that clients are given.
const (
	secretFile    = "secret"
	authorityFile = "authority.pem"
	annFile       = "ann.pem"
)

// start starts the broker, and makes the user ann, who may use topics whose names begin with logins.
func (s *secured) start(ctx context.Context) error {
	s.password = "ann and her horse"
	free, err := launch.FreeAddresses(4, 0)
	if err != nil {
		return err
	}
	s.gateway, s.kafka = free[0], free[1]
	err = errors.Join(s.make(ctx, secretFile, "secret", "new"), os.WriteFile(s.file("password"), []byte(s.password), 0o600))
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
		s.make(ctx, authorityFile, "cert", "authority", "--secret-file", s.file(secretFile)),
		s.make(ctx, annFile, "cert", "client", "ann", "--secret-file", s.file(secretFile)),
		s.admin(ctx, "user", "create", "ann", "--new-password-file", s.file("password")),
		s.admin(ctx, "acl", "allow", "ann", "read,write", "topic:logins*", "group:*"),
	)
	if err != nil {
		s.server.Stop()
	}
	return err
}

// make writes what a command of Troupe's prints to a file that nobody else can read, and nowhere else: it may be secret.
func (s *secured) make(ctx context.Context, name string, arguments ...string) error {
	text, err := exec.CommandContext(ctx, s.troupe, arguments...).Output()
	if err != nil {
		return fmt.Errorf("troupe %s: %w", strings.Join(arguments, " "), err)
	}
	return os.WriteFile(s.file(name), text, 0o600)
}

func (s *secured) file(name string) string { return filepath.Join(s.directory, name) }

// admin runs a command of Troupe's as the cluster's operator.
func (s *secured) admin(ctx context.Context, arguments ...string) error {
	_, err := s.run(ctx, "", s.troupe, append(arguments, "--broker", s.gateway, "--secret-file", s.file(secretFile))...)
	return err
}

// run runs a program for a limited time, has it read a line, and returns all that it prints.
func (s *secured) run(ctx context.Context, line, name string, arguments ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, clientTime)
	defer cancel()
	s.runs++
	printed, said, err := feed(ctx, strings.NewReader(line+"\n"), s.file(fmt.Sprintf("%02d-%s.log", s.runs, filepath.Base(name))), name, arguments...)
	return printed + said, err
}

// properties writes a client's settings to a file, and returns its name.
func (s *secured) properties(name string, lines ...string) (string, error) {
	return s.file(name), os.WriteFile(s.file(name), []byte(strings.Join(lines, "\n")+"\n"), 0o600)
}
