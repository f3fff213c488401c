package main

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"troupe/simulation/testenv"
)

func TestVersion(t *testing.T) {
	for _, word := range []string{"--version", "-version", "version"} {
		if out := execute(t, word); !strings.HasPrefix(out, "troupe-sim ") || !strings.Contains(out, ", commit ") {
			t.Errorf("%s printed %q", word, out)
		}
	}
}

func TestCompletions(t *testing.T) {
	contains(t, execute(t, "__complete", "--faults", "pause,cra"), "pause,crash\t")
	contains(t, execute(t, "__complete", "--disk", ""), "twin\nreal\n")
	for _, c := range subcommands() {
		contains(t, execute(t, "__complete", ""), c.Name()+"\t")
	}
}

// TestInstall installs this binary under a prefix with a space, and removes it.
func TestInstall(t *testing.T) {
	testenv.Need(t, "make")
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	built, root := filepath.Join(t.TempDir(), "troupe"), filepath.Join(t.TempDir(), "my root")
	for _, link := range []string{built, built + "-sim"} { // any program with man pages will do for troupe
		if err := os.Symlink(self, link); err != nil {
			t.Fatal(err)
		}
	}
	installed := func(target string) (paths string) {
		if out, err := exec.Command("make", "-C", "../..", target, "BUILT="+built, "PREFIX=/usr", "DESTDIR="+root).CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		if err := fs.WalkDir(os.DirFS(root), ".", func(path string, e fs.DirEntry, err error) error {
			if err == nil && !e.IsDir() {
				paths += path + "\n"
			}
			return err
		}); err != nil {
			t.Fatal(err)
		}
		return paths
	}
	paths := installed("install")
	contains(t, paths, "usr/bin/troupe-sim\n", "/man1/troupe-sim.1\n", "/completions/troupe-sim\n", "/_troupe-sim\n", "/troupe-sim.fish\n")
	for _, c := range subcommands() {
		contains(t, paths, "/man1/troupe-sim-"+c.Name()+".1\n")
	}
	list := exec.Command("go", "list", "-deps", "./simulation/...") // it fails for a missing package or embedded file
	list.Dir = filepath.Join(root, "usr/share/troupe/src")
	if out, err := list.CombinedOutput(); err != nil {
		t.Errorf("the installed source is incomplete: %v\n%s", err, out[max(0, len(out)-1000):])
	}
	t.Run("man pages", func(t *testing.T) {
		testenv.Need(t, "groff")
		pages, _ := filepath.Glob(filepath.Join(root, "usr/share/man/man1/*"))
		if out, err := exec.Command("groff", append([]string{"-man", "-ww", "-z", "-Tutf8", "-Kutf8"}, pages...)...).CombinedOutput(); err != nil || len(out) > 0 {
			t.Errorf("groff: %v\n%s", err, out)
		}
	})
	if left := installed("uninstall"); left != "" {
		t.Errorf("uninstall left:\n%s", left)
	}
}
