package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"troupe/partitions/catalog"
)

// TestSettingsPage checks the reference tables in SETTINGS.md against the catalog. -update rewrites
// them.
func TestSettingsPage(t *testing.T) {
	const heading = "## Topic settings\n"
	var want strings.Builder
	table := func(intro string, all []catalog.Setting) {
		fmt.Fprintf(&want, "%s\n| Setting | Default | Values | Effect |\n|---|---|---|---|\n", intro)
		for _, s := range all {
			if s.Synonym != "" {
				s.Description += ". Cluster default: `" + s.Synonym + "`"
			}
			if s.Name == catalog.RetentionMillis || s.Name == catalog.RetentionBytes || s.Name == catalog.CleanupPolicy {
				s.Description += ", only for [topics created by Kafka clients](#retention)"
			}
			fmt.Fprintf(&want, "| `%s` | %s | %s | %s |\n", s.Name, s.Default, s.Range, s.Description)
		}
	}
	topic := catalog.Settings()
	table(heading, topic)
	table("\n## Cluster and broker settings\n\nThese are in addition to the cluster-wide topic defaults above. The settings for threads, replication\n"+
		"rates and the log cleaner can also be set per broker.\n",
		slices.DeleteFunc(slices.Clone(catalog.ScopeCluster.Settings()), func(s catalog.Setting) bool {
			return slices.ContainsFunc(topic, func(of catalog.Setting) bool { return of.Synonym == s.Name })
		}))
	table("\n## Group settings\n", catalog.ScopeGroup.Settings())

	page, err := os.ReadFile("../../docs/reference/SETTINGS.md")
	if err != nil {
		t.Fatal(err)
	}
	text, _, _ := strings.Cut(string(page), heading)
	if *update {
		if err := os.WriteFile("../../docs/reference/SETTINGS.md", []byte(text+want.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if string(page) != text+want.String() {
		t.Error("SETTINGS.md is out of date: run go test ./cmd/troupe -run TestSettingsPage -update")
	}
}
