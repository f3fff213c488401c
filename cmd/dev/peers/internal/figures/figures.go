package figures

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/internal/launch"
	"troupe/cmd/troupe/bench"
)

// Run measures the parts that are due, and rewrites the tables. It runs at the root of the checkout.
func Run(ctx context.Context, arguments []string, out io.Writer) error {
	flags := flag.NewFlagSet("peers figures", flag.ContinueOnError)
	binary := flags.String("troupe", "bin/optimized/troupe", "path to a troupe binary that is built from this checkout")
	directory := flags.String("out", "", "directory for data and logs (default: a new temporary directory)")
	list := flags.String("parts", "", "parts to measure: none, or some of "+partNames()+
		" (default: those that were not measured with the broker's current code on this machine)")
	if err := flags.Parse(arguments); err != nil {
		return err
	}
	if flags.NArg() > 0 {
		return errors.New("`peers figures` takes no positional arguments")
	}
	r, err := load(recordPath)
	if err != nil {
		return err
	}
	if *list != "none" {
		m := &measurer{record: r, binary: *binary, out: out}
		if err := m.measureParts(ctx, *list, *directory); err != nil {
			return err
		}
	}
	return writePages(".", r)
}

// A measurer runs parts, and adds their results to a record.
type measurer struct {
	record record
	binary string
	setup  setup
	out    io.Writer
}

// measureParts continues after a failed part, which keeps its earlier results.
func (m *measurer) measureParts(ctx context.Context, list, directory string) (failures error) {
	commit, err := brokerCommit(ctx)
	if err != nil {
		return err
	}
	if directory, err = rig.ResultsDirectory(directory); err != nil {
		return err
	}
	e := bench.Observe(directory)
	m.setup = setup{Commit: commit, Machine: fmt.Sprintf("%s with %d cores", e.CPU, e.Cores),
		Kafka: fmt.Sprintf("Kafka %s on Java %d", launch.KafkaVersion, rig.JavaVersion(ctx))}
	due, err := m.record.due(list, m.setup)
	if err != nil {
		return err
	}
	if rig.JavaVersion(ctx) < rig.MinTLSJava {
		return fmt.Errorf("the comparison needs Java %d or newer first in PATH; with make, set JDK=directory",
			rig.MinTLSJava)
	}
	for _, p := range due {
		fmt.Fprintln(m.out, "measuring the part", p.name)
		if err := m.measure(ctx, p, filepath.Join(directory, p.name)); err != nil {
			failures = errors.Join(failures, fmt.Errorf("part %s: %w", p.name, err))
		}
		if ctx.Err() != nil {
			return errors.Join(failures, ctx.Err())
		}
	}
	return failures
}

func (m *measurer) measure(ctx context.Context, p part, directory string) error {
	self, err := os.Executable()
	if err = errors.Join(err, os.RemoveAll(directory), os.MkdirAll(directory, 0o755)); err != nil {
		return err
	}
	argv := strings.Fields(p.command)
	expand := strings.NewReplacer("$PEERS", self, "$TROUPE", m.binary, "$OUT", directory)
	for i := range argv {
		argv[i] = expand.Replace(argv[i])
	}
	output, err := os.Create(filepath.Join(directory, outputName))
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr = io.MultiWriter(m.out, output), os.Stderr, launch.Attributes(false)
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(syscall.SIGTERM) }, time.Minute
	if err := errors.Join(cmd.Run(), output.Close()); err != nil {
		return err
	}
	rounds, err := p.read(directory)
	if err != nil {
		return err
	}
	m.record[p.name] = measurement{setup: m.setup, Date: time.Now().Format(time.DateOnly), Rounds: rounds}
	return m.record.save(recordPath)
}

// brokerSources are git's path patterns for the code of the broker.
var brokerSources = strings.Fields(
	"go.mod go.sum actors cmd/internal cmd/troupe gateway membership partitions wal :!*_test.go :!*/testdata/*")

// brokerCommit returns the last commit that changed the broker. Others leave its figures valid.
func brokerCommit(ctx context.Context) (string, error) {
	git := func(arguments ...string) (string, error) {
		output, err := exec.CommandContext(ctx, "git", slices.Concat(arguments, []string{"--"}, brokerSources)...).Output()
		if err != nil {
			err = fmt.Errorf("git %s: %w", arguments[0], err)
		}
		return strings.TrimSpace(string(output)), err
	}
	changes, err := git("status", "--porcelain")
	if err != nil {
		return "", err
	}
	if changes != "" {
		return "", fmt.Errorf("figures are labeled with a commit, so commit these changes first:\n%s", changes)
	}
	return git("log", "-1", "--format=%h", "--abbrev=8")
}

// due returns the parts in a list. If that is empty, it returns those without results for a setup.
func (r record) due(list string, s setup) (due []part, err error) {
	names := strings.FieldsFunc(list, func(c rune) bool { return c == ',' })
	for _, name := range names {
		if !slices.ContainsFunc(parts, func(p part) bool { return p.name == name }) {
			return nil, fmt.Errorf("unknown part %q; choose from %s", name, partNames())
		}
	}
	for _, p := range parts {
		if slices.Contains(names, p.name) || len(names) == 0 && r[p.name].setup != s {
			due = append(due, p)
		}
	}
	return due, nil
}
