package gotest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
)

// FindSource returns the directory of the Troupe source that came with an executable: the copy that
// `make install` and the packages provide, or the checkout that the executable was built in.
func FindSource(executable string) (string, error) {
	executable, err := filepath.EvalSymlinks(executable)
	if err != nil {
		return "", err
	}
	prefix := filepath.Dir(filepath.Dir(executable))
	installed := filepath.Join(prefix, "share", "troupe", "src")
	for _, dir := range []string{installed, prefix} {
		if isSource(dir) {
			return dir, nil
		}
	}
	return "", fmt.Errorf("cannot find Troupe's source in %s; name a checkout, as in `troupe-sim init ../troupe`", installed)
}

func isSource(dir string) bool {
	_, errModule := os.Stat(filepath.Join(dir, "go.mod"))
	_, errPackage := os.Stat(filepath.Join(dir, strings.TrimPrefix(simtestPath, "troupe/")))
	return errModule == nil && errPackage == nil
}

// Init makes the module of the current directory use the Troupe source in a directory. If that path
// is relative, so is the one in go.mod.
func Init(ctx context.Context, source string, out io.Writer) error {
	if !isSource(source) {
		return fmt.Errorf("%s does not hold Troupe's source: it needs go.mod and simulation/simtest", source)
	}
	t, err := findToolchain(ctx)
	if err != nil {
		return err
	}
	if t.GOMOD == "" {
		return errNoModule
	}
	module := filepath.Dir(t.GOMOD)
	if sameFile(module, source) {
		return errors.New("this is Troupe's own module; run `troupe-sim init` in your application's module")
	}
	if source, err = replacementPath(module, source); err != nil {
		return err
	}
	before, err := readModuleFile(ctx)
	if err != nil {
		return err
	}
	if _, err := goOutput(ctx, "mod", "edit", "-require=troupe@v0.0.0", "-replace=troupe="+source); err != nil {
		return err
	}
	fmt.Fprintf(out, "go.mod: replace troupe => %s\n", source)
	steps := []string{"tidy"}
	if _, err := os.Stat(filepath.Join(module, "vendor", "modules.txt")); err == nil {
		steps = append(steps, "vendor")
	}
	for _, step := range steps {
		if _, err := goOutput(ctx, "mod", step); err != nil {
			return fmt.Errorf("go mod %s failed; fix the cause and run it again:\n%w", step, err)
		}
		fmt.Fprintln(out, "ran go mod", step)
		after, err := readModuleFile(ctx)
		if err != nil {
			return err
		}
		after.printChanges(out, before)
		before = after
	}
	return nil
}

// replacementPath converts a path that is relative to the current directory to the form that a
// replace directive in the module needs.
func replacementPath(module, source string) (string, error) {
	if filepath.IsAbs(source) {
		return filepath.Clean(source), nil
	}
	source, err := filepath.Abs(source)
	if err != nil {
		return "", err
	}
	if source, err = filepath.Rel(module, source); err == nil && filepath.IsLocal(source) {
		source = "./" + source
	}
	return source, err
}

func sameFile(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}
