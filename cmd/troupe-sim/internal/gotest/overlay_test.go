package gotest

import (
	"encoding/json"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// copyToolchain returns a toolchain with copies of the installed runtime's files that are edited.
func copyToolchain(t *testing.T) toolchain {
	t.Helper()
	installed, err := findToolchain(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	copied := installed
	copied.GOROOT = t.TempDir()
	for _, e := range edits {
		write(t, filepath.Join(copied.sourceDir(), e.file), read(t, filepath.Join(installed.sourceDir(), e.file)))
	}
	return copied
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := updateFile(path, []byte(text)); err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("the error is %v; want one with %q", err, part)
		}
	}
}

func TestOverlayEditsCopiesAndKeepsLineNumbers(t *testing.T) {
	tools, cache := copyToolchain(t), t.TempDir()
	before := read(t, filepath.Join(tools.sourceDir(), "runtime/proc.go"))
	o, err := writeOverlay(tools, cache)
	if err != nil {
		t.Fatal(err)
	}
	if read(t, filepath.Join(tools.sourceDir(), "runtime/proc.go")) != before {
		t.Error("the toolchain was changed")
	}
	var index struct{ Replace map[string]string }
	if err := json.Unmarshal([]byte(read(t, filepath.Join(o.dir, overlayIndex))), &index); err != nil {
		t.Fatal(err)
	}
	for _, e := range edits {
		original := filepath.Join(tools.sourceDir(), e.file)
		edited := read(t, index.Replace[original])
		if _, err := parser.ParseFile(token.NewFileSet(), e.file, edited, 0); err != nil {
			t.Error(err)
		}
		edited = strings.TrimSuffix(strings.TrimSuffix(edited, additions), netAdditions)
		if old := read(t, original); edited == old || strings.Count(edited, "\n") != strings.Count(old, "\n") {
			t.Errorf("%s is unchanged, or its lines have moved", e.file)
		}
	}
}

func TestOverlayHasAStablePathAndRepairsItself(t *testing.T) {
	tools, cache := copyToolchain(t), t.TempDir()
	first, err := writeOverlay(tools, cache)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(first.dir, "runtime/select.go")
	want := read(t, path)
	write(t, path, want[:100])
	second, err := writeOverlay(tools, cache)
	if err != nil || !first.created || second.created || !slices.Equal(first.buildFlags(), second.buildFlags()) {
		t.Errorf("the overlay was %+v and then %+v, %v", first, second, err)
	}
	if read(t, path) != want {
		t.Error("the truncated file was not repaired")
	}
	if other, err := writeOverlay(copyToolchain(t), cache); err != nil || other.dir == first.dir {
		t.Errorf("another toolchain got %+v, %v", other, err)
	}
}

func TestOverlayRefusesUnknownVersions(t *testing.T) {
	for _, v := range []string{"go1.26.8", "go1.28.0", "go1.27rc1", "go1.270.0", "devel go1.27-abcdef", ""} {
		wantError(t, toolchain{GOVERSION: v}.check(), v+" is not supported", "go1.27.x", "plain `go test`")
	}
	for _, v := range []string{"go1.27.0", "go1.27.3", "go1.27.5 X:nogreenteagc", "go1.27.5-X:nodwarf5"} {
		if err := (toolchain{GOVERSION: v, GOROOT: "/home/go/pkg/modern", GOMODCACHE: "/home/go/pkg/mod"}).check(); err != nil {
			t.Error(err)
		}
	}
}

func TestOverlayLinksAToolchainInTheModuleCache(t *testing.T) {
	tools := copyToolchain(t)
	tools.GOMODCACHE = filepath.Dir(tools.GOROOT)
	cache := t.TempDir()
	for range 2 {
		o, err := writeOverlay(tools, cache)
		if err != nil || !sameFile(o.goroot, tools.GOROOT) ||
			!strings.Contains(read(t, filepath.Join(o.dir, overlayIndex)), filepath.Join(cache, "goroot-")) {
			t.Errorf("got %+v, %v", o, err)
		}
	}
}

func TestOverlayRefusesChangedSource(t *testing.T) {
	const line = "t.rand = cheaprand()"
	for replacement, want := range map[string]string{"t.rand = 0": "0 times", line + "; " + line: "2 times"} {
		tools, cache := copyToolchain(t), t.TempDir()
		path := filepath.Join(tools.sourceDir(), "runtime/time.go")
		write(t, path, strings.Replace(read(t, path), line, replacement, 1))
		_, err := writeOverlay(tools, cache)
		wantError(t, err, path, line, want, "unmodified toolchain")
		if left, _ := os.ReadDir(cache); len(left) > 0 {
			t.Errorf("the cache holds %v", left)
		}
	}
}

func TestOverlayNamesTheRemedyForAnUnwritableCache(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	write(t, file, "")
	_, err := writeOverlay(copyToolchain(t), file)
	wantError(t, err, cacheVariable)
}
