package gotest

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"go/version"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// toolchain holds the output of `go env` in the user's directory.
type toolchain struct{ GOVERSION, GOROOT, GOMODCACHE, GOMOD, GOWORK, GOFLAGS string }

// withoutOverlay is the remedy that always works.
const withoutOverlay = "or use plain `go test`, which injects the same faults but cannot replay a run exactly"

// check returns an error if the overlay cannot be used with the toolchain.
func (t toolchain) check() error {
	name, _, _ := strings.Cut(t.GOVERSION, " ") // experiments follow the version
	release := version.Lang(name)
	supported := strings.Join(releases, ".x or ") + ".x"
	if !slices.Contains(releases, release) || version.Compare(name, release+".0") < 0 {
		return fmt.Errorf("%s is not supported: troupe-sim edits a copy of the Go runtime, and knows only %s\n"+
			"Install that from https://go.dev/dl and put it first in PATH, %s", t.GOVERSION, supported, withoutOverlay)
	}
	return nil
}

// outsideModuleCache returns a path of GOROOT that is not in the module cache, where Go allows no overlay. For a
// toolchain that the go command has downloaded, that is a symbolic link in cache.
func (t toolchain) outsideModuleCache(cache string) (string, error) {
	if below, err := filepath.Rel(t.GOMODCACHE, t.GOROOT); err != nil || !filepath.IsLocal(below) {
		return t.GOROOT, nil
	}
	link := filepath.Join(cache, fmt.Sprintf("goroot-%.8x", sha256.Sum256([]byte(t.GOROOT))))
	err := os.MkdirAll(cache, 0o755)
	if err == nil {
		err = os.Symlink(t.GOROOT, link)
	}
	if err != nil && !errors.Is(err, os.ErrExist) {
		return "", fmt.Errorf("cannot link the toolchain: %w\nSet %s to a writable directory", err, cacheVariable)
	}
	return link, nil
}

func (t toolchain) sourceDir() string { return filepath.Join(t.GOROOT, "src") }

// editRuntime returns the edited files by their paths below sourceDir.
func (t toolchain) editRuntime() (map[string]string, error) {
	files := map[string]string{}
	for _, e := range edits {
		path := filepath.Join(t.sourceDir(), e.file)
		if _, ok := files[e.file]; !ok {
			text, err := os.ReadFile(path)
			if err != nil {
				return nil, fmt.Errorf("cannot read the source of the Go runtime: %w\nReinstall Go, %s", err, withoutOverlay)
			}
			files[e.file] = string(text)
		}
		if n := strings.Count(files[e.file], e.find); n != 1 {
			return nil, fmt.Errorf("the runtime of %s differs from the one that troupe-sim knows: %s contains %q %d times "+
				"instead of once\nUse an unmodified toolchain from https://go.dev/dl or a newer troupe-sim, %s",
				t.GOVERSION, path, e.find, n, withoutOverlay)
		}
		files[e.file] = strings.Replace(files[e.file], e.find, strings.Replace(e.replacement, "@", e.find, 1), 1)
	}
	files[additionsFile] += additions
	files[netAdditionsFile] += netAdditions
	return files, nil
}

// An overlay is a directory with the edited files and their index.
type overlay struct {
	dir     string
	goroot  string // the path under which the toolchain must run
	created bool   // the directory did not exist, so Go's build cache has nothing for it yet
}

const overlayIndex = "overlay.json"

// writeOverlay writes the overlay below cache. The directory's name depends only on the toolchain
// and the edits, so that Go's build cache stays valid. Concurrent calls are safe.
func writeOverlay(t toolchain, cache string) (overlay, error) {
	if err := t.check(); err != nil {
		return overlay{}, err
	}
	files, err := t.editRuntime()
	if err != nil {
		return overlay{}, err
	}
	if t.GOROOT, err = t.outsideModuleCache(cache); err != nil {
		return overlay{}, err
	}
	// fmt prints a map in the order of its keys.
	sum := sha256.Sum256(fmt.Append(nil, t.GOROOT, files))
	o := overlay{dir: filepath.Join(cache, fmt.Sprintf("overlay-%x", sum[:8])), goroot: t.GOROOT}
	_, err = os.Stat(o.dir)
	o.created = err != nil
	replace := map[string]string{}
	for name := range files { // any order: it fills a map
		replace[filepath.Join(t.sourceDir(), name)] = filepath.Join(o.dir, name)
	}
	index, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return overlay{}, err
	}
	files[overlayIndex] = string(index)
	for name, text := range files { // any order: the files are independent
		if err := updateFile(filepath.Join(o.dir, name), []byte(text)); err != nil {
			return overlay{}, fmt.Errorf("cannot write the runtime overlay: %w\nSet %s to a writable directory",
				err, cacheVariable)
		}
	}
	return o, nil
}

// cacheVariable overrides the directory that holds overlays.
const cacheVariable = "TROUPE_SIM_CACHE"

// cacheDir returns the directory that holds overlays.
func cacheDir() (string, error) {
	if dir := os.Getenv(cacheVariable); dir != "" {
		return filepath.Abs(dir)
	}
	dir, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("no directory for the runtime overlay: %w\nSet %s to a writable directory", err, cacheVariable)
	}
	return filepath.Join(dir, "troupe-sim"), nil
}

// updateFile replaces a file atomically, unless it already has the contents.
func updateFile(path string, contents []byte) error {
	if old, err := os.ReadFile(path); err == nil && bytes.Equal(old, contents) {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(path), ".partial-")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	_, err = f.Write(contents)
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), path)
}

// buildFlags returns the flags that make the go command use the overlay.
func (o overlay) buildFlags() []string {
	flags := []string{"-overlay=" + filepath.Join(o.dir, overlayIndex)}
	// The compiler records the runtime's files as $GOROOT/..., but overlaid ones by their full path.
	// That difference would reach the export data, and every package would be compiled again.
	if !strings.ContainsAny(o.dir, "';") {
		flags = append(flags, "-gcflags=runtime='-trimpath="+o.dir+"=>$GOROOT/src'")
	}
	return flags
}
