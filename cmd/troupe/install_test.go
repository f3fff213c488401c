package main

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/simulation/testenv"
)

// TestInstall installs this binary for a package, and removes it.
func TestInstall(t *testing.T) {
	testenv.Need(t, "make")
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	directory := t.TempDir()
	for _, step := range []struct {
		target string
		want   []string
	}{
		{"install", []string{"usr/bin/troupe", "usr/share/bash-completion/completions/troupe", "usr/share/fish/vendor_completions.d/troupe.fish",
			"usr/share/man/man1/troupe.1", "usr/share/zsh/site-functions/_troupe"}},
		{"uninstall", nil},
	} {
		if out, err := exec.Command("make", "-C", "../..", step.target, "BUILT="+self, "PREFIX=/usr", "DESTDIR="+directory).CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		var got []string
		err := fs.WalkDir(os.DirFS(directory), ".", func(path string, e fs.DirEntry, err error) error {
			if err != nil || e.IsDir() {
				return err
			}
			info, err := e.Info()
			if err == nil && info.Size() == 0 {
				t.Errorf("%s is empty", path)
			}
			if !strings.Contains(path, "/man1/troupe-") { // pages of single commands
				got = append(got, path)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(step.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", step.target, diff)
		}
	}
}

// TestManual checks the man pages' contents, and renders them with groff if it is installed.
func TestManual(t *testing.T) {
	directory := t.TempDir()
	must(t, "", "man", directory)
	pages, err := filepath.Glob(filepath.Join(directory, "*.1"))
	if err != nil {
		t.Fatal(err)
	}
	create, err := os.ReadFile(filepath.Join(directory, "troupe-topic-create.1"))
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"\\-\\-if\\-not\\-exists", "troupe topic create hello \\-\\-partitions 3\n", ".BR troupe\\-topic (1)"} {
		if !strings.Contains(string(create), want) {
			t.Errorf("the page of troupe topic create lacks %q:\n%s", want, create)
		}
	}
	testenv.Need(t, "groff")
	if printed, err := exec.Command("groff", append([]string{"-man", "-ww", "-z", "-Tutf8", "-Kutf8"}, pages...)...).CombinedOutput(); err != nil || len(printed) > 0 {
		t.Errorf("groff: %v\n%s", err, printed)
	}
}
