package main

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	// relativeLink matches a Markdown link or image without a scheme, and captures its file and anchor.
	relativeLink = regexp.MustCompile(`\]\(([^)#:]*)(?:#([^)]+))?\)`)
	codeBlock    = regexp.MustCompile("(?ms)^```.*?^```")
	heading      = regexp.MustCompile(`(?m)^#+ +(.*)`)
	notInAnchor  = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
	// installedPage matches the full path of a page, and captures its path in the manual.
	installedPage = regexp.MustCompile(documentation + `(\S+\.md)`)
)

// TestManualLinks checks that packages hold every page of the manual and every page that their
// files name, and that every link and anchor in those pages resolves among the installed files.
func TestManualLinks(t *testing.T) {
	files, err := contents(checkout, nil, t.TempDir(), nil)
	if err != nil {
		t.Fatal(err)
	}
	installed := map[string]string{}
	for _, f := range files {
		installed[f.path] = codeBlock.ReplaceAllString(string(f.body), "")
	}
	pages, err := fs.Glob(os.DirFS(filepath.Join(checkout, "docs")), "*/*.md")
	if err != nil || len(pages) == 0 {
		t.Fatalf("found no pages: %v", err)
	}
	// The configuration file of early releases names OPERATING.md.
	pages = append(pages, "README.md", "OPERATING.md")
	for _, f := range files {
		for _, match := range installedPage.FindAllSubmatch(f.body, -1) {
			pages = append(pages, string(match[1]))
		}
	}
	for _, page := range pages {
		name := documentation + page
		if installed[name] == "" {
			t.Errorf("%s is not installed", name)
		}
		if !slices.Contains(ownDirectories(files), path.Dir(name)) {
			t.Errorf("removing the rpm leaves the directory of %s", name)
		}
		for _, match := range relativeLink.FindAllStringSubmatch(installed[name], -1) {
			target, anchor := name, match[2]
			if match[1] != "" {
				target = path.Join(path.Dir(name), match[1])
			}
			if text, ok := installed[target]; !ok {
				t.Errorf("%s links to %s, which is not installed", name, match[1])
			} else if anchor != "" && !slices.Contains(anchors(text), anchor) {
				t.Errorf("%s links to %s#%s, but there is no such heading", name, match[1], anchor)
			}
		}
	}
}

// anchors returns the anchors that GitHub derives from a page's headings.
func anchors(text string) []string {
	var all []string
	for _, match := range heading.FindAllStringSubmatch(text, -1) {
		all = append(all, strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(match[1]), ""), " ", "-"))
	}
	return all
}
