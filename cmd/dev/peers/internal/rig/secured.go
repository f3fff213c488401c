package rig

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"troupe/cmd/internal/launch"
)

// Secured is a broker that requires authentication. Its directory holds the clients' files.
type Secured struct {
	Troupe, Directory string
	Gateway, Kafka    string
	Password          string // of the user ann
	Server            *Server
	runs              int // numbers the clients' logs
}

// The credential files in the broker's directory.
const (
	SecretFile    = "secret"
	AuthorityFile = "authority.pem"
	AnnFile       = "ann.pem"
)

// Start starts the broker and creates the user ann, with access to topics that start with "logins".
func (s *Secured) Start(ctx context.Context) error {
	s.Password = "ann and her horse"
	free, err := launch.FreeAddresses(4, 0)
	if err != nil {
		return err
	}
	s.Gateway, s.Kafka = free[0], free[1]
	err = errors.Join(s.SaveOutput(ctx, SecretFile, "secret", "new"), os.WriteFile(s.File("password"), []byte(s.Password), 0o600))
	if err != nil {
		return err
	}
	b := launch.Broker{Data: s.File("data"), Native: s.Gateway, Kafka: s.Kafka, Peer: free[2], Gossip: free[3]}
	sys := launch.Troupe{Binary: s.Troupe, Flags: []string{"--secret-file", s.File(SecretFile)}}
	s.Server, err = startBroker(ctx, sys, []launch.Broker{b}, 0)
	if err != nil {
		return err
	}
	err = errors.Join(
		s.SaveOutput(ctx, AuthorityFile, "cert", "authority", "--secret-file", s.File(SecretFile)),
		s.SaveOutput(ctx, AnnFile, "cert", "client", "ann", "--secret-file", s.File(SecretFile)),
		s.Admin(ctx, "user", "create", "ann", "--new-password-file", s.File("password")),
		s.Admin(ctx, "acl", "allow", "ann", "read,write", "topic:logins*", "group:*"),
	)
	if err != nil {
		s.Server.Stop()
	}
	return err
}

// SaveOutput writes the output of a troupe command only to a private file, because it may be
// secret.
func (s *Secured) SaveOutput(ctx context.Context, name string, arguments ...string) error {
	text, err := exec.CommandContext(ctx, s.Troupe, arguments...).Output()
	if err != nil {
		return fmt.Errorf("troupe %s: %w", strings.Join(arguments, " "), err)
	}
	return os.WriteFile(s.File(name), text, 0o600)
}

// File returns the path of a file in the broker's directory.
func (s *Secured) File(name string) string { return filepath.Join(s.Directory, name) }

// Admin runs a troupe command as the cluster's operator.
func (s *Secured) Admin(ctx context.Context, arguments ...string) error {
	_, err := s.Run(ctx, "", s.Troupe, append(arguments, "--broker", s.Gateway, "--secret-file", s.File(SecretFile))...)
	return err
}

// Run runs a program with a timeout and one line of input, and returns all its output.
func (s *Secured) Run(ctx context.Context, line, name string, arguments ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, ClientTimeout)
	defer cancel()
	s.runs++
	stdout, stderr, err := runWithInput(ctx, strings.NewReader(line+"\n"), s.File(fmt.Sprintf("%02d-%s.log", s.runs, filepath.Base(name))), name, arguments...)
	return stdout + stderr, err
}

// Properties writes a client's settings to a file, and returns its name.
func (s *Secured) Properties(name string, lines ...string) (string, error) {
	return s.File(name), os.WriteFile(s.File(name), []byte(strings.Join(lines, "\n")+"\n"), 0o600)
}

// ClientTimeout bounds one run of a client. A JVM takes seconds to start on a busy machine.
const ClientTimeout = 2 * time.Minute
