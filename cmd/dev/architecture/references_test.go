package architecture

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// fileName matches what looks like the name of a file in the repository, with or without folders.
var fileName = regexp.MustCompile(`(?:[\w-]+/)*[\w-]+\.(?:go|md|txt|hex)\b`)

// address matches a URL.
var address = regexp.MustCompile(`https?://\S+`)

// link matches a Markdown link to a file or folder, and captures its target.
var link = regexp.MustCompile(`\[[^]]*\]\(([^)#:]+)(?:#[^)]*)?\)`)

// sourcePath matches a code span that holds a path in the repository. The manual names source
// files this way, because links to them would break in an installed package.
var sourcePath = regexp.MustCompile("`((?:actors|cmd|docs|gateway|membership|partitions|simulation|wal)/[\\w./-]+)`")

// anyFile lists names that stand for a kind of file.
var anyFile = []string{"doc.go", "_test.go"}

// usersFiles lists files that the manual places in the module of its reader.
var usersFiles = []string{
	"hello.go", "hello_test.go", "bank.go", "billing.go", "billing_test.go",
	"testdata/sim/TestBilling-2.txt", "testdata/sim/TEST-SEED.txt",
}

// TestReferences checks that every file that a comment or a document names exists.
func TestReferences(t *testing.T) {
	checkAll(t, deadReferences)
	err := filepath.WalkDir(root, func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		relative, err := filepath.Rel(root, name)
		if err != nil {
			return err
		}
		switch {
		case entry.IsDir() && slices.Contains(ignoredAtRoot, filepath.ToSlash(relative)):
			return fs.SkipDir
		case !strings.HasSuffix(name, ".md"):
			return nil
		}
		text, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		for _, problem := range deadLinks(filepath.ToSlash(relative), string(text)) {
			t.Error(problem)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// deadReferences returns the files that a Go file's comments name and that do not exist.
func deadReferences(f *file) []string {
	var problems []string
	for _, group := range f.tree.Comments {
		for _, comment := range group.List {
			for _, name := range fileName.FindAllString(address.ReplaceAllString(comment.Text, ""), -1) {
				if !found(f.folder(), name) {
					problems = append(problems, fmt.Sprintf("%s: the comment names %s, and there is no such file", f.at(comment.Pos()), name))
				}
			}
		}
	}
	return problems
}

// deadLinks returns the files that a document links to or names and that do not exist.
func deadLinks(name, text string) []string {
	var problems []string
	for number, line := range strings.Split(text, "\n") {
		targets := fileName.FindAllString(link.ReplaceAllString(address.ReplaceAllString(line, ""), ""), -1)
		for _, match := range link.FindAllStringSubmatch(line, -1) {
			if !exists(path.Join(path.Dir(name), match[1])) {
				problems = append(problems, fmt.Sprintf("%s:%d: the link to %s is broken", name, number+1, match[1]))
			}
		}
		for _, match := range sourcePath.FindAllStringSubmatch(line, -1) {
			if !slices.Contains(targets, match[1]) {
				targets = append(targets, match[1])
			}
		}
		for _, target := range targets {
			if !found(path.Dir(name), target) {
				problems = append(problems, fmt.Sprintf("%s:%d: names %s, and there is no such file", name, number+1, target))
			}
		}
	}
	return problems
}

func found(folder, name string) bool {
	return slices.Contains(anyFile, name) || slices.Contains(usersFiles, name) || locate(folder, name) != ""
}

// locate looks for a file in a folder, the root and the manual. It returns its path, or "".
func locate(folder, name string) string {
	for _, base := range append([]string{folder, ".", "docs"}, manualFolders...) {
		if at := path.Join(base, name); exists(at) {
			return at
		}
	}
	return ""
}

func exists(name string) bool {
	_, err := os.Stat(filepath.Join(root, filepath.FromSlash(name)))
	return err == nil
}
