package architecture

import (
	"slices"
	"strings"
	"testing"
)

// hubs lists each hub with the features that lie above it, and the number of source files that it may have.
// Lower a number when a feature moves out.
var hubs = []struct {
	folder   string
	features []string
	files    int
}{
	{"partitions", []string{"replica", "catalog", "groups", "transactions", "schemas"}, 45},
	{"partitions/replica", nil, 100},
	{"wal", []string{"directory"}, 50},
	{"actors", []string{"admin", "remote"}, 160},
	{"gateway", []string{"kafka", "native", "rest", "console", "registry", "client", "troupetest"}, 35},
	{"simulation", []string{"simtest", "serve", "real"}, 170},
}

// TestHubsDoNotImportTheirFeatures checks the table of layers itself.
func TestHubsDoNotImportTheirFeatures(t *testing.T) {
	for _, h := range hubs {
		hub := layerOf(h.folder)
		for _, name := range h.features {
			feature := layerOf(h.folder + "/" + name)
			if feature == hub || slices.Contains(hub.imports, feature.folder) {
				t.Errorf("%s may import %s/%s; let the program connect them", h.folder, h.folder, name)
			}
		}
	}
}

func TestHubsDoNotGrow(t *testing.T) {
	files := map[string]int{}
	for _, f := range moduleFiles(t) {
		if !f.isTest() {
			files[f.folder()]++
		}
	}
	for _, h := range hubs {
		if files[h.folder] > h.files {
			t.Errorf("%s has %d source files, at most %d; give the feature its own package", h.folder, files[h.folder], h.files)
		}
	}
}

// TestNothingIsDeprecated finds names that are kept only for old programs.
func TestNothingIsDeprecated(t *testing.T) {
	checkAll(t, func(f *file) (problems []string) {
		for _, group := range f.tree.Comments {
			if strings.Contains("\n"+group.Text(), "\nDeprecated"+":") {
				problems = append(problems, f.at(group.Pos())+": delete it, and add the step to UPGRADING.md")
			}
		}
		return problems
	})
}
