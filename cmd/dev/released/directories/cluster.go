package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"troupe/cmd/internal/launch"
	"troupe/gateway/tools/task"
	"troupe/simulation/seaweed"
)

// cluster is a set of brokers of a released binary.
type cluster struct {
	ctx        context.Context // bounds all commands
	name       string          // of the fixture, and its prefix in the bucket
	store      *seaweed.Server
	program    string
	directory  string
	transcript *bytes.Buffer // of every command
	processes  []*launch.Process
	flags      []string // added to the brokers' command lines
	kafka      bool     // the brokers serve Kafka clients
	level      int      // the feature level that start waits for, if kafka is set
	login      []string // flags added to each command once there are users
}

// line is a command's input and its space-separated arguments.
type line struct{ in, words string }

func (c *cluster) data(i int) string { return filepath.Join(c.directory, fmt.Sprint(i+1), "data") }

// address returns a broker's address. Ports 0 to 3 are for clients, peers, gossip and Kafka
// clients.
func address(i, port int) string { return fmt.Sprintf("127.83.0.%d:%d", i+1, 9642+port) }

// kafkaPort is the Kafka port's number for address.
const kafkaPort = 3

// record adds a command to the transcript.
func (c *cluster) record(in string, arguments []string) {
	text := "troupe " + strings.ReplaceAll(strings.Join(arguments, " "), c.directory+string(filepath.Separator), "")
	if in != "" {
		text = fmt.Sprintf("printf %q | %s", in, text)
	}
	fmt.Fprintln(c.transcript, text)
}

// start starts all brokers, and returns when they are one healthy cluster.
func (c *cluster) start() error {
	layout := make([]launch.Broker, len(c.processes))
	for i := range layout {
		layout[i] = launch.Broker{Data: c.data(i), Native: address(i, 0), Peer: address(i, 1), Gossip: address(i, 2)}
		if c.kafka {
			layout[i].Kafka = address(i, kafkaPort)
		}
	}
	for i := range layout {
		command := exec.CommandContext(c.ctx, c.program, append(launch.Arguments(layout, i), c.flags...)...)
		command.Env = append(os.Environ(), seaweed.Environment(c.store.Address())...)
		c.record("", command.Args[1:])
		if err := os.MkdirAll(filepath.Dir(c.data(i)), 0o755); err != nil {
			return err
		}
		p, err := launch.Start(command, os.DevNull)
		if err != nil {
			return err
		}
		c.processes[i] = p
	}
	level := regexp.MustCompile(fmt.Sprintf(`\nfeature level %d\b`, c.level))
	for deadline := time.Now().Add(commandTimeout); ; {
		output, err := c.run("", "cluster", "nodes", "--output", "json")
		switch {
		case err == nil && strings.Count(output, `"state": "active"`) == len(layout): // registered, which health does not imply
			output, err = c.run("", "cluster", "status", "--exit-when-healthy", "--interval", "100ms", "--timeout", "60s")
			if err != nil || !c.kafka || level.MatchString(output) { // groups and users need it
				return err
			}
		case time.Now().After(deadline) || c.ctx.Err() != nil:
			return fmt.Errorf("the brokers do not become a cluster: %s: %w", output, err)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// await repeats a check until it succeeds.
func (c *cluster) await(what string, check func() error) error {
	for deadline := time.Now().Add(commandTimeout); ; time.Sleep(100 * time.Millisecond) {
		if err := check(); err == nil {
			return nil
		} else if time.Now().After(deadline) || c.ctx.Err() != nil {
			return fmt.Errorf("waiting until %s: %w", what, err)
		}
	}
}

// run runs a command against the first broker.
func (c *cluster) run(in string, arguments ...string) (string, error) {
	ctx, cancel := context.WithTimeout(c.ctx, commandTimeout)
	defer cancel()
	var problems bytes.Buffer
	command := exec.CommandContext(ctx, c.program, arguments...)
	command.Env = append(os.Environ(), "TROUPE_BROKER="+address(0, 0))
	command.Stdin, command.Stderr = strings.NewReader(in), &problems
	output, err := command.Output()
	if err != nil {
		err = fmt.Errorf("troupe %s: %w: %s%s", strings.Join(arguments, " "), err, output, &problems)
	}
	return string(output), err
}

// runRecorded runs a command and adds it to the transcript.
func (c *cluster) runRecorded(in string, arguments ...string) (string, error) {
	arguments = slices.Concat(arguments, c.login)
	c.record(in, arguments)
	return c.run(in, arguments...)
}

func (c *cluster) each(lines ...line) error {
	for _, l := range lines {
		if _, err := c.runRecorded(l.in, strings.Fields(l.words)...); err != nil {
			return err
		}
	}
	return nil
}

// stop kills the given brokers, and stops the others gracefully.
func (c *cluster) stop(killed ...int) error {
	for _, i := range killed {
		fmt.Fprintf(c.transcript, "# broker %d is killed with SIGKILL\n", i+1)
		c.processes[i].Kill()
	}
	fmt.Fprintln(c.transcript, "# every broker stops")
	return task.All(c.processes, len(c.processes), func(p *launch.Process) error {
		if slices.Contains(killed, slices.Index(c.processes, p)) {
			return nil
		}
		p.Stop()
		return p.Err
	})
}

// kill kills the brokers that are still running.
func (c *cluster) kill() {
	for _, p := range c.processes {
		if p != nil {
			p.Kill()
		}
	}
}

// flip changes one bit of a text in a stopped broker's logs.
func (c *cluster) flip(broker int, text string) error {
	segments, err := filepath.Glob(filepath.Join(c.data(broker), "replicas", "*", "0*"))
	if err != nil {
		return err
	}
	for _, path := range segments {
		b, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		if at := bytes.Index(b, []byte(text)); at >= 0 {
			b[at] ^= 1
			fmt.Fprintf(c.transcript, "# one bit of %q changes in %s\n", text, strings.TrimPrefix(path, c.directory+string(filepath.Separator)))
			return os.WriteFile(path, b, 0o640)
		}
	}
	return fmt.Errorf("%q is in no log of broker %d", text, broker+1)
}

// pack writes a directory's files into a compressed archive.
func pack(directory, file string) (err error) {
	out, err := os.Create(file)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, out.Close()) }()
	compressed, err := gzip.NewWriterLevel(out, gzip.BestCompression)
	if err != nil {
		return err
	}
	archive := tar.NewWriter(compressed)
	return errors.Join(archive.AddFS(os.DirFS(directory)), archive.Close(), compressed.Close())
}
