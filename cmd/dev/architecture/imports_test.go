package architecture

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const module = "troupe"

// TestImports checks every import against the table in layers_test.go.
func TestImports(t *testing.T) { checkAll(t, wrongImports) }

// wrongImports returns each forbidden import, with the permitted ones.
func wrongImports(f *file) []string {
	r := layerOf(f.folder())
	if r == nil {
		return []string{fmt.Sprintf("%s: no layer of the house holds %s; add it to the table on purpose or move the file", f.path, f.folder())}
	}
	var problems []string
	for _, spec := range f.tree.Imports {
		target, err := strconv.Unquote(spec.Path.Value)
		if err != nil {
			return []string{fmt.Sprintf("%s: %v", f.at(spec.Pos()), err)}
		}
		if permitted, ok := mayImport(r, f, target); !ok {
			problems = append(problems, fmt.Sprintf("%s: %s ──► %s, but permitted is %s ──► %s",
				f.at(spec.Pos()), r.folder, target, r.folder, permitted))
		}
	}
	return problems
}

// mayImport reports whether an import is permitted, and describes the permitted imports of its
// kind.
func mayImport(r *layer, f *file, target string) (permitted string, ok bool) {
	switch {
	case within(target, module):
		folder := strings.TrimPrefix(strings.TrimPrefix(target, module), "/")
		to := layerOf(folder)
		if to == nil {
			return "the layers of the table", false
		}
		ok = to == r && !r.separate || slices.Contains(r.imports, to.folder) || f.isTest() && (slices.Contains(r.tests, to.folder) || to.folder == testEnv)
		ok = ok || within(r.folder, "cmd") && slices.Contains(plumbing, folder)
		return "{" + strings.Join(r.imports, ", ") + "}", ok
	case strings.Contains(strings.SplitN(target, "/", 2)[0], "."):
		ok = anyWithin(target, r.libraries) || f.isTest() && (anyWithin(target, testLibraries) || anyWithin(target, r.tests))
		return "third parties {" + strings.Join(r.libraries, ", ") + "}", ok
	default:
		exempt := f.isTest() || slices.Contains(r.exempt, f.path)
		return "the standard library without {" + strings.Join(r.banned, ", ") + "}", exempt || !anyWithin(target, r.banned)
	}
}

// TestNoImportPointsUp checks the table itself: no library may import from cmd.
func TestNoImportPointsUp(t *testing.T) {
	for _, r := range layers {
		for _, folder := range r.imports {
			if within(folder, "cmd") && !within(r.folder, "cmd") {
				t.Errorf("%s may import %s; move that code down", r.folder, folder)
			}
		}
	}
}
