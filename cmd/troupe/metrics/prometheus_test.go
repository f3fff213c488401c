package metrics

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"troupe/simulation/testenv"
)

// The configuration files for Prometheus and Grafana.
const (
	alerts      = "alerts.yml"
	alertsTests = "alerts_test.yml"
	dashboard   = "dashboard.json"
)

// seriesName matches Troupe's metric names. The page lists the Prometheus library's metrics only by
// prefix.
var seriesName = regexp.MustCompile(`\btroupe_[a-z_]+`)

func text(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// TestPrometheusFilesNameMetrics checks the alerts and the dashboard against the page. Every metric
// that they use is in its table, and every metric that it recommends watching has an alert with a
// test.
func TestPrometheusFilesNameMetrics(t *testing.T) {
	about := text(t, page)
	known := func(name string) bool { return strings.Contains(about, "| `"+name+"` |") }
	for _, file := range []string{alerts, dashboard} {
		for _, name := range seriesName.FindAllString(text(t, file), -1) {
			family := name
			for _, part := range []string{"_bucket", "_sum", "_count"} {
				family = strings.TrimSuffix(family, part)
			}
			if !known(name) && !known(family) {
				t.Errorf("%s asks for %s, which %s does not have", file, name, page)
			}
		}
	}
	_, watch, _ := strings.Cut(about, "## Alerts\n\n")
	watch, _, _ = strings.Cut(watch, "\n\n")
	names := seriesName.FindAllString(watch, -1)
	if len(names) < 5 {
		t.Fatalf("%s tells to watch %q only", page, names)
	}
	for _, name := range names {
		if !strings.Contains(text(t, alerts), name) {
			t.Errorf("%s tells to watch %s, and no alert does", page, name)
		}
	}
	for _, alert := range regexp.MustCompile(`(?m)alert: (\w+)$`).FindAllStringSubmatch(text(t, alerts), -1) {
		if !strings.Contains(text(t, alertsTests), `alertname="`+alert[1]+`"`) {
			t.Errorf("%s has no test of %s", alertsTests, alert[1])
		}
		if !strings.Contains(watch, "| "+alert[1]+" |") {
			t.Errorf("%s does not list the alert %s", page, alert[1])
		}
	}
}

// TestPromtool checks every query with promtool, and runs the tests of the alerts.
func TestPromtool(t *testing.T) {
	testenv.Long(t)
	testenv.Need(t, "promtool")
	var board struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	if err := json.Unmarshal([]byte(text(t, dashboard)), &board); err != nil {
		t.Fatal(err)
	}
	type rule struct {
		Record string `json:"record"`
		Expr   string `json:"expr"`
	}
	var rules []rule
	for _, panel := range board.Panels {
		for _, target := range panel.Targets {
			rules = append(rules, rule{fmt.Sprintf("dashboard:%d", len(rules)), strings.ReplaceAll(target.Expr, "$__rate_interval", "5m")})
		}
	}
	if len(rules) < 20 {
		t.Fatalf("the dashboard has %d queries", len(rules))
	}
	// JSON is valid YAML
	file, err := json.Marshal(map[string]any{"groups": []any{map[string]any{"name": "dashboard", "rules": rules}}})
	if err != nil {
		t.Fatal(err)
	}
	queries := filepath.Join(t.TempDir(), "dashboard.yml")
	if err := os.WriteFile(queries, file, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, arguments := range [][]string{{"check", "rules", alerts, queries}, {"test", "rules", alertsTests}} {
		if printed, err := exec.Command("promtool", arguments...).CombinedOutput(); err != nil {
			t.Errorf("promtool %s: %v\n%s", strings.Join(arguments, " "), err, printed)
		}
	}
}
