package main

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"troupe/simulation/testenv"
)

// TestDashboard runs Prometheus against a cluster of three, and checks that every query of the
// dashboard has a result.
func TestDashboard(t *testing.T) {
	testenv.Need(t, "prometheus", "dpkg-deb")
	root := t.TempDir()
	run(t, "dpkg-deb", "-x", one(t, ".deb"), root)
	program := filepath.Join(root, programPath)
	brokers := cluster(t, program)
	var targets []string
	for _, b := range brokers {
		targets = append(targets, b.HTTP)
	}
	prometheus := watch(t, targets, filepath.Join(root, shared, "alerts.yml"))

	// Exercise every kind of metric: a group, a queue, fetches from disk, and an error.
	script := `seq 100000 | troupe produce seen && troupe consume seen --group readers -n 1000 >/dev/null && troupe consume seen --until end >/dev/null
		troupe queue work workers -n 10 -- true
		troupe consume unseen --until end 2>/dev/null || true`
	traffic := func() {
		command := exec.CommandContext(t.Context(), "sh", "-ec", script)
		command.Env = environment("PATH="+filepath.Dir(program)+":"+os.Getenv("PATH"), "TROUPE_BROKER="+brokers[0].Gateway)
		if output, err := command.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, output)
		}
	}
	run(t, program, "topic", "create", "seen", "--partitions", "6", "--broker", brokers[0].Gateway)
	run(t, program, "queue", "create", "workers", "--topic", "seen", "--broker", brokers[0].Gateway)

	var board struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	text, err := os.ReadFile(filepath.Join(root, shared, "dashboard.json"))
	if err == nil {
		err = json.Unmarshal(text, &board)
	}
	if err != nil {
		t.Fatal(err)
	}
	left := map[string]string{} // queries without a result so far, and their panels
	for _, panel := range board.Panels {
		for _, target := range panel.Targets {
			left[strings.NewReplacer("$__rate_interval", "30s", "$instance", ".*").Replace(target.Expr)] = panel.Title
		}
	}
	for end := time.Now().Add(time.Minute); len(left) > 0 && time.Now().Before(end); {
		traffic()
		for query := range left {
			if answers(t, prometheus, query) > 0 {
				delete(left, query)
			}
		}
	}
	for query, panel := range left {
		t.Errorf("%s has nothing to show: %s", panel, query)
	}
	// The disk alerts describe the machine that runs the test.
	if n := answers(t, prometheus, `ALERTS{alertstate="firing", alertname!~".*Disk.*"}`); n > 0 {
		t.Errorf("%d alerts fire while all is well", n)
	}
}

// broker is a broker of `troupe dev`.
type broker struct{ Gateway, HTTP string }

// cluster starts three brokers that end with the test.
func cluster(t *testing.T, program string) (brokers []broker) {
	t.Helper()
	command := exec.Command(program, "dev", "--port", "0", "--output", "json", "--data", t.TempDir())
	command.Env = environment()
	out, err := command.StdoutPipe()
	if err == nil {
		err = command.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	stopped(t, command)
	if err := json.NewDecoder(out).Decode(&brokers); err != nil || len(brokers) != 3 {
		t.Fatalf("%d brokers, %v", len(brokers), err)
	}
	return brokers
}

// stopped stops a process gracefully when the test ends.
func stopped(t *testing.T, command *exec.Cmd) {
	t.Cleanup(func() {
		_ = command.Process.Signal(syscall.SIGTERM)
		if err := command.Wait(); err != nil {
			t.Errorf("%s: %v", command, err)
		}
	})
}

// watch starts a Prometheus for the brokers, with the alerts, and returns its address.
func watch(t *testing.T, targets []string, alerts string) string {
	t.Helper()
	free, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	address := free.Addr().String()
	free.Close()
	settings, err := json.Marshal(map[string]any{ // JSON is valid YAML
		"global": map[string]string{"scrape_interval": "1s", "evaluation_interval": "1s"}, "rule_files": []string{alerts},
		"scrape_configs": []any{map[string]any{"job_name": "troupe", "static_configs": []any{map[string]any{"targets": targets}}}},
	})
	if err != nil {
		t.Fatal(err)
	}
	directory := t.TempDir()
	file := filepath.Join(directory, "prometheus.yml")
	if err := os.WriteFile(file, settings, 0o600); err != nil {
		t.Fatal(err)
	}
	command := exec.Command("prometheus", "--config.file="+file, "--storage.tsdb.path="+filepath.Join(directory, "data"), "--web.listen-address="+address, "--log.level=error")
	command.Stderr = t.Output()
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	stopped(t, command)
	return "http://" + address
}

// answers returns the number of series that Prometheus has for a query, or 0 before it listens.
func answers(t *testing.T, prometheus, query string) int {
	t.Helper()
	response, err := http.Get(prometheus + "/api/v1/query?query=" + url.QueryEscape(query))
	if err != nil {
		return 0
	}
	defer response.Body.Close()
	var answer struct {
		Status, Error string
		Data          struct{ Result []any }
	}
	if err := json.NewDecoder(response.Body).Decode(&answer); err != nil || answer.Status != "success" {
		t.Fatal(fmt.Errorf("%s: %s %w", query, answer.Error, err))
	}
	return len(answer.Data.Result)
}
