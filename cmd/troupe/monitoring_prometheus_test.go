package main

import (
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"troupe/cmd/troupe/local"
	"troupe/gateway/client"
	"troupe/simulation/testenv"
)

// TestPrometheusAlertsOnIdleCluster runs Prometheus with the shipped rules against three brokers
// without traffic, and kills two. Only the waiting times (for:) are shortened.
func TestPrometheusAlertsOnIdleCluster(t *testing.T) {
	if os.Getenv("TROUPE_PACKAGES") == "" {
		testenv.Elsewhere(t, "check-packages")
	}
	testenv.Need(t, "prometheus")
	members := startLaggingCluster(t)
	address := startPrometheus(t, members)
	awaitQuery := func(query string, want ...string) {
		t.Helper()
		await(t, members[0].Gateway, fmt.Sprint(query, " = ", want), func(*client.Client) (bool, error) {
			got, err := queryPrometheus(address, query)
			return err == nil && slices.Equal(got, want), fmt.Errorf("got %q, %v", got, err)
		})
	}
	const firing = `count by (alertname) (ALERTS{alertstate="firing", ` +
		`alertname=~"TroupeUnderReplicated|TroupePartitionsOffline|TroupeStuckBatches"})`
	const lag = `sum(troupe_partitions_group_lag_records{group="g0", topic="orders"})`

	awaitQuery(`sum(up)`, "3")
	awaitQuery(lag, "110")
	awaitQuery(firing)
	members[2].Kill()
	awaitQuery(firing, "TroupeUnderReplicated1")
	awaitQuery(lag, "110")
	members[1].Kill()
	awaitQuery(firing, "TroupePartitionsOffline1")
	awaitQuery(`sum(up)`, "1")
}

// startPrometheus starts a server that scrapes the brokers, and returns its address.
func startPrometheus(t *testing.T, members []*member) string {
	rules, err := os.ReadFile("metrics/alerts.yml")
	if err != nil {
		t.Fatal(err)
	}
	dir, address := t.TempDir(), freeAddress(t)
	for name, text := range map[string]string{
		"alerts.yml": regexp.MustCompile(`for: \d+m`).ReplaceAllString(string(rules), "for: 3s"),
		"prometheus.yml": fmt.Sprintf(`
global: {scrape_interval: 2s, evaluation_interval: 1s}
rule_files: [alerts.yml]
scrape_configs: [{job_name: troupe, static_configs: [{targets: [%q, %q, %q]}]}]
`, members[0].HTTP, members[1].HTTP, members[2].HTTP),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	server := exec.CommandContext(t.Context(), "prometheus", "--config.file=prometheus.yml",
		"--storage.tsdb.path=data", "--web.listen-address="+address, "--log.level=warn")
	server.Dir, server.Stderr, server.SysProcAttr = dir, t.Output(), local.ChildAttributes()
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Wait() }) // the end of the test kills it
	return address
}

// queryPrometheus returns the value of each series in the result, after its alertname if it has one.
func queryPrometheus(address, query string) ([]string, error) {
	body, err := httpGet("http://" + address + "/api/v1/query?query=" + url.QueryEscape(query))
	if err != nil {
		return nil, err
	}
	var resp struct {
		Status string
		Data   struct {
			Result []struct {
				Metric map[string]string
				Value  [2]any
			}
		}
	}
	if err := json.Unmarshal([]byte(body), &resp); err != nil || resp.Status != "success" {
		return nil, fmt.Errorf("unexpected response %q", body)
	}
	var values []string
	for _, series := range resp.Data.Result {
		values = append(values, fmt.Sprint(series.Metric["alertname"], series.Value[1]))
	}
	return values, nil
}
