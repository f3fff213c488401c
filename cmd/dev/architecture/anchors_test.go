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

var (
	// sectionLink matches a Markdown link to a heading, and captures the page and the anchor.
	sectionLink = regexp.MustCompile(`\]\(([^)#:]*)#([^)]+)\)`)
	notInAnchor = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
)

// anchors returns the anchors that GitHub derives from a page's headings.
func anchors(text string) []string {
	var all []string
	inCode := false
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "```") {
			inCode = !inCode
		}
		if !inCode && strings.HasPrefix(line, "#") {
			title := strings.ToLower(strings.TrimSpace(strings.TrimLeft(line, "#")))
			all = append(all, strings.ReplaceAll(notInAnchor.ReplaceAllString(title, ""), " ", "-"))
		}
	}
	return all
}

// TestAnchors checks that every link to a section of a page leads to a heading.
func TestAnchors(t *testing.T) {
	tree := os.DirFS(root)
	err := fs.WalkDir(tree, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains(ignoredAtRoot, name):
			return fs.SkipDir
		case path.Ext(name) != ".md":
			return nil
		}
		text, err := fs.ReadFile(tree, name)
		for _, match := range sectionLink.FindAllStringSubmatch(string(text), -1) {
			page := name
			if match[1] != "" {
				page = path.Join(path.Dir(name), match[1])
			}
			if target, _ := fs.ReadFile(tree, page); !slices.Contains(anchors(string(target)), match[2]) {
				t.Errorf("%s links to %s#%s, but there is no such heading", name, page, match[2])
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
