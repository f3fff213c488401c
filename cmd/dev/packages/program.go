package main

import (
	"context"
	"debug/buildinfo"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"time"
)

// release is the build information of a packaged binary.
type release struct {
	architecture string // a GOARCH value
	version      string // a Go module version, such as v1.2.3 or v1.2.4-0.20260102150405-0123456789ab
	commit       string // "" outside a repository
	time         time.Time
	modules      []*debug.Module // linked in
}

// noCommit is the file time for a build outside a repository. Tools warn about older times.
var noCommit = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

// plain returns the version without its "v".
func (r release) plain() string { return strings.TrimPrefix(r.version, "v") }

// sortable returns the version for dpkg and rpm, in which "~" sorts a pre-release before its
// release.
func (r release) sortable() string {
	version := strings.Replace(r.plain(), "-", "~", 1)
	return strings.ReplaceAll(version, "-", ".")
}

// tag returns the version in the characters that an image tag allows.
func (r release) tag() string { return strings.ReplaceAll(r.plain(), "+", "_") }

// environment returns this process's environment without the variables that would change the binary
// or its help text.
func environment(more ...string) []string {
	var kept []string
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		switch {
		case strings.HasPrefix(name, "TROUPE_"), strings.HasPrefix(name, "MAKE"), name == "MFLAGS":
		case name == "GOOS", name == "GOARCH", name == "GOFLAGS", name == "GOAMD64", name == "GOARM64", name == "GOEXPERIMENT", name == "GOWORK":
		default:
			kept = append(kept, variable)
		}
	}
	return append(kept, more...)
}

// notInlined lists large packages that no produce or fetch spends its time in: each has about 0.2 % of the
// profile or less. They are compiled without inlining, which makes the compressed binaries about 3 MB smaller.
var notInlined = []string{
	"encoding/gob", "encoding/xml", "html/template", "text/template/...",
	"github.com/bufbuild/...", "github.com/go-jose/...", "github.com/gogo/...", "github.com/hashicorp/...",
	"github.com/jhump/...", "github.com/miekg/...", "github.com/minio/...", "github.com/prometheus/...",
	"github.com/santhosh-tekuri/...", "github.com/spf13/...", "github.com/twmb/...", "github.com/xdg-go/...",
	"go.opentelemetry.io/...", "go.yaml.in/...", "golang.org/x/text/...", "google.golang.org/protobuf/types/...",
	"troupe/actors/planner", "troupe/gateway/registry/...", "troupe/membership",
	"troupe/partitions/catalog", "troupe/partitions/schemas", "troupe/wal/internal/offline",
	"troupe/cmd/troupe/backup/...", "troupe/cmd/troupe/broker", "troupe/gateway/console",
	"troupe/cmd/troupe/internal/command/...", "troupe/cmd/troupe/internal/migrate/...",
	"troupe/cmd/troupe/internal/objectstore",
	"troupe/cmd/troupe-sim", "troupe/simulation", "troupe/simulation/oracle", "troupe/simulation/real",
}

// profilePath is the profile that guides the compiler, relative to the source. The simulator is built
// with it too, so that the two programs share their compiled packages.
const profilePath = "cmd/dev/packages/troupe.pgo"

// buildArguments returns the arguments of the go command that builds a main package.
func buildArguments(output, main string) []string {
	// The tag removes gRPC's debug pages, which no broker serves.
	arguments := []string{"build", "-trimpath", "-buildvcs=auto", "-ldflags=-s -w", "-tags=grpcnotrace", "-pgo=" + profilePath}
	for _, pattern := range notInlined {
		arguments = append(arguments, "-gcflags="+pattern+"=-l")
	}
	return append(arguments, "-o", output, main)
}

// build builds static Linux binaries, or ones for this machine if architecture is empty. The broker
// goes to program, and the simulator beside it.
func build(ctx context.Context, source, program, architecture string) error {
	program, err := filepath.Abs(program)
	if err != nil {
		return err
	}
	for _, suffix := range []string{"", simulatorSuffix} {
		command := exec.CommandContext(ctx, "go", buildArguments(program+suffix, "./cmd/troupe"+suffix)...)
		command.Dir, command.Env = source, environment("CGO_ENABLED=0", "GOWORK=off")
		if architecture != "" {
			command.Env = append(command.Env, "GOOS=linux", "GOARCH="+architecture)
		}
		if output, err := command.CombinedOutput(); err != nil {
			return fmt.Errorf("go build of troupe%s for %s: %w\n%s", suffix, architecture, err, output)
		}
	}
	return nil
}

// describe reads the build information of the binaries that build wrote, for any architecture.
func describe(program, architecture string) (release, error) {
	r := release{architecture: architecture, time: noCommit}
	info, err := buildinfo.ReadFile(program)
	if err != nil {
		return r, err
	}
	simulator, err := buildinfo.ReadFile(program + simulatorSuffix)
	if err != nil {
		return r, err
	}
	r.version, r.modules = info.Main.Version, info.Deps
	for _, m := range simulator.Deps {
		if !slices.ContainsFunc(r.modules, func(other *debug.Module) bool { return other.Path == m.Path }) {
			r.modules = append(r.modules, m)
		}
	}
	if r.version == "" || r.version == "(devel)" {
		r.version = "v0.0.0-development"
	}
	for _, setting := range info.Settings {
		switch setting.Key {
		case "vcs.revision":
			r.commit = setting.Value
		case "vcs.time":
			if r.time, err = time.Parse(time.RFC3339, setting.Value); err != nil {
				return r, err
			}
		}
	}
	return r, nil
}

// install runs `make install` with native binaries, which generate the completions and man pages.
// It returns the staging root.
func install(ctx context.Context, source, work string) (string, error) {
	program, root := filepath.Join(work, "troupe"), filepath.Join(work, "installed")
	if err := build(ctx, source, program, ""); err != nil {
		return "", err
	}
	command := exec.CommandContext(ctx, "make", "install", "BUILT="+program, "PREFIX=/usr", "DESTDIR="+root)
	command.Dir, command.Env = source, environment()
	if output, err := command.CombinedOutput(); err != nil {
		return "", fmt.Errorf("make install: %w\n%s", err, output)
	}
	return root, nil
}
