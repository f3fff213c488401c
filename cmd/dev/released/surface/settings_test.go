package surface

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"troupe/cmd/troupe/config"
	"troupe/partitions/catalog"
)

// TestSettingsSurface lists the settings of brokers and of topics.
func TestSettingsSurface(t *testing.T) {
	var lines []string
	for _, s := range config.Settings() {
		lines = append(lines, fmt.Sprintf("%s %s, default %q, flag %q, environment %s", s.Name, s.Kind, s.Default(), s.Flag, s.Environment()))
	}
	for _, s := range catalog.Settings() {
		lines = append(lines, fmt.Sprintf("topic:%s %s, default %q", s.Name, s.Unit, s.Default))
	}
	Hold(t, "settings", lines)
}

// TestMetricsSurface lists the metrics with their types and labels. It reads the page that package
// metrics checks against its registry.
func TestMetricsSurface(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/reference/METRICS.md")
	if err != nil {
		t.Fatal(err)
	}
	var lines []string
	for line := range strings.Lines(string(page)) {
		if cells := strings.Split(line, " | "); strings.HasPrefix(line, "| `troupe_") && len(cells) > 3 {
			lines = append(lines, fmt.Sprintf("%s %s {%s}", strings.Trim(cells[0], "| `"), cells[1], cells[2]))
		}
	}
	Hold(t, "metrics", lines)
}
