package gotest

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const simtestPath = "troupe/simulation/simtest"

// A testPackage is a package in the output of `go list`.
type testPackage struct {
	ImportPath, Name, Dir, ForTest string
	Deps                           []string
	Error                          *struct{ Err string }
}

// list returns the selected packages whose tests import simtest, directly or not.
func (s *session) list(ctx context.Context) ([]testPackage, error) {
	args := slices.Concat([]string{"list", "-e", "-test", "-json=ImportPath,Name,Dir,ForTest,Deps,Error"},
		s.tagFlags(), s.Packages)
	out, err := goOutput(ctx, args...)
	if err != nil {
		return nil, withRemedy(err)
	}
	var plain []testPackage
	wanted := map[string]bool{}
	for input := json.NewDecoder(bytes.NewReader(out)); input.More(); {
		var p testPackage
		if err := input.Decode(&p); err != nil {
			return nil, fmt.Errorf("cannot read the output of go list: %w", err)
		}
		// The imports of a package with an error are unknown. Building it reports the error.
		if tested, ok := strings.CutSuffix(p.ImportPath, ".test"); ok && p.Name == "main" {
			wanted[tested] = wanted[tested] || p.Error != nil || slices.ContainsFunc(p.Deps, isSimtest)
		} else if p.ForTest == "" {
			wanted[p.ImportPath] = wanted[p.ImportPath] || p.Error != nil
			plain = append(plain, p)
		}
	}
	plain = slices.DeleteFunc(plain, func(p testPackage) bool { return !wanted[p.ImportPath] })
	if len(plain) == 0 {
		where := "this directory"
		if len(s.Packages) > 0 {
			where = strings.Join(s.Packages, " ")
		}
		return nil, fmt.Errorf("no test in %s imports %s\nName the packages, as in `troupe-sim test ./...`; "+
			"`troupe-sim test --help` shows how to write a test", where, simtestPath)
	}
	return plain, nil
}

// isSimtest reports whether a dependency is simtest. A suffix marks a variant built for a test.
func isSimtest(dependency string) bool {
	path, _, _ := strings.Cut(dependency, " ")
	return path == simtestPath
}

func (s *session) tagFlags() []string {
	if s.Tags == "" {
		return nil
	}
	return []string{"-tags=" + s.Tags}
}

// build compiles the tests of a package with the overlay, and returns the path of the binary.
func (s *session) build(ctx context.Context, p testPackage) (string, error) {
	binary := filepath.Join(s.temp, "simulation.test")
	args := slices.Concat([]string{"test", "-c", "-vet=off", "-o", binary}, s.overlay.buildFlags(), s.tagFlags())
	if !strings.Contains(s.toolchain.GOFLAGS, "-ldflags") {
		args = append(args, "-ldflags=-s -w") // as `go test` does; it halves the time to link
	}
	program, env := "go", append(os.Environ(), "GOTMPDIR="+s.temp) // a killed go command leaves its files behind
	if root := s.overlay.goroot; root != s.toolchain.GOROOT {
		program, env = filepath.Join(root, "bin", "go"), append(env, "GOROOT="+root, "GOTOOLCHAIN=local")
	}
	cmd := command(ctx, program, append(args, p.ImportPath)...)
	cmd.Env = env
	if out, err := cmd.CombinedOutput(); err != nil {
		if len(out) == 0 {
			out = []byte(err.Error())
		}
		return "", withRemedy(fmt.Errorf("cannot build the tests of %s:\n%s", p.ImportPath, bytes.TrimSpace(out)))
	}
	return binary, nil
}

// missingSource matches the go command's messages for a module that does not require Troupe, or
// replaces it with a directory that does not exist.
var missingSource = regexp.MustCompile(simtestPath + ` is not in std|malformed module path "troupe"|` +
	`module troupe provides package .* not required|troupe@\S+:? (replacement directory|\(replaced by)`)

// withRemedy extends an error of the go command that means that Troupe's source is missing.
func withRemedy(err error) error {
	if missingSource.MatchString(err.Error()) {
		return fmt.Errorf("%w\nThis module cannot find Troupe's source. Run `troupe-sim init` to add it to go.mod", err)
	}
	return err
}
