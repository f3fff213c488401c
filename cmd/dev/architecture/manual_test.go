package architecture

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const manualIndex = "docs/README.md"

// manualFolders hold every page of the manual except its index. Other tests rely on that to find
// the pages with one pattern.
var manualFolders = []string{"docs/guides", "docs/operations", "docs/reference", "docs/internals"}

// pageMention matches the name of a page in a message. It captures a heading quoted before it, the
// name with any path from the root, and a heading quoted after it.
var pageMention = regexp.MustCompile(
	`(?:"([^"\\\n]+)\\?" in )?\b((?:docs/(?:\w+/)?)?[A-Z][A-Z0-9_-]+\.md)\b(?:[\w ,]* under \\?"([^"\\\n]+))?`)

// filesUnder returns the paths of all files under a folder, except test data and build output.
func filesUnder(t *testing.T, folder string) (names []string) {
	t.Helper()
	err := fs.WalkDir(os.DirFS(root), folder, func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.Type().IsRegular():
			names = append(names, name)
		case entry.IsDir() && (slices.Contains(ignoredAtRoot, name) || entry.Name() == "testdata"):
			return fs.SkipDir
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}

func readText(t *testing.T, name string) string {
	t.Helper()
	text, err := fs.ReadFile(os.DirFS(root), name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestManualLayout checks that every page is in one of the manual's folders and in its index. Names
// must be unique, because messages omit the folder.
func TestManualLayout(t *testing.T) {
	index, byName := readText(t, manualIndex), map[string]string{path.Base(manualIndex): manualIndex}
	for _, page := range filesUnder(t, "docs") {
		if path.Ext(page) != ".md" || page == manualIndex {
			continue
		}
		if !slices.Contains(manualFolders, path.Dir(page)) {
			t.Errorf("%s is not in one of %v", page, manualFolders)
		}
		if !strings.Contains(index, "]("+strings.TrimPrefix(page, "docs/")+")") {
			t.Errorf("%s does not list %s", manualIndex, page)
		}
		if other, taken := byName[path.Base(page)]; taken {
			t.Errorf("%s and %s have the same name", page, other)
		}
		byName[path.Base(page)] = page
	}
}

// TestMentionedPages checks the pages and headings that help, errors, alerts, the console, the
// packages and the chart name.
func TestMentionedPages(t *testing.T) {
	headings := 0
	for _, name := range filesUnder(t, ".") {
		if path.Ext(name) == ".md" || strings.HasSuffix(name, "_test.go") || strings.Contains(name, "/node_modules/") {
			continue
		}
		text := readText(t, name)
		if !strings.Contains(text, ".md") {
			continue
		}
		for _, match := range pageMention.FindAllStringSubmatch(address.ReplaceAllString(text, ""), -1) {
			page, heading := locate(path.Dir(name), match[2]), match[1]+match[3]
			if page == "" {
				t.Errorf("%s names %s, and there is no such page", name, match[2])
			} else if heading != "" {
				headings++
				if !strings.Contains(readText(t, page), "# "+heading+"\n") {
					t.Errorf("%s names %q in %s, and there is no such heading", name, heading, page)
				}
			}
		}
	}
	if headings == 0 {
		t.Error("found no message that quotes a heading")
	}
}
