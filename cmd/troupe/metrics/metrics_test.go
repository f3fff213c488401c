package metrics

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/actors"
	"troupe/gateway"
	"troupe/gateway/protocol"
	"troupe/membership"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/wal/directory"
)

var update = flag.Bool("update", false, "rewrite METRICS.md's table")

// page is the page that lists every metric.
const page = "../../../docs/reference/METRICS.md"

// scrape returns every sample by its name and labels, and every family's comment lines.
func scrape(t *testing.T, m *Metrics) (samples map[string]string, comments []string) {
	t.Helper()
	w := httptest.NewRecorder()
	hidesNothing := func(*http.Request, catalog.ResourceType, string) bool { return false }
	m.HandlerWithout(hidesNothing).ServeHTTP(w, httptest.NewRequest("GET", "/metrics", nil))
	if w.Code != 200 {
		t.Fatalf("%d %s", w.Code, w.Body)
	}
	samples = map[string]string{}
	lines := bufio.NewScanner(w.Body)
	for lines.Scan() {
		line := lines.Text()
		if strings.HasPrefix(line, "#") {
			comments = append(comments, line)
			continue
		}
		name, value, _ := strings.Cut(line, " ")
		if strings.Contains(line, "} ") {
			i := strings.LastIndex(line, " ")
			name, value = line[:i], line[i+1:]
		}
		samples[name] = value
	}
	return samples, comments
}

// running starts a broker's actors on files, with a meter.
func running(t *testing.T, m *Metrics) *actors.Node {
	t.Helper()
	return runningOn(t, m, func(d *directory.Directory) actors.Disk { return d })
}

// runningOn is running with a wrapper around the disk.
func runningOn(t *testing.T, m *Metrics, wrap func(*directory.Directory) actors.Disk) *actors.Node {
	t.Helper()
	return runningWith(t, m, wrap, nil)
}

// runningWith is runningOn with an object store.
func runningWith(t *testing.T, m *Metrics, wrap func(*directory.Directory) actors.Disk, store actors.Store) *actors.Node {
	t.Helper()
	directory, err := directory.OpenDirectory(t.TempDir(), directory.Options{Random: rand.New(rand.NewPCG(1, 2))})
	if err != nil {
		t.Fatal(err)
	}
	seams, release := actors.RealSeams(wrap(directory), 2, nil)
	t.Cleanup(release)
	seams.Store = store
	node, err := actors.NewNode(actors.Options{
		Seams:   seams,
		Cluster: 1, Node: directory.Identity().Node, Bootstrap: true, Meter: m.Actors, Level: catalog.NewestLevel,
		Limits: actors.Limits{SpaceEvery: 20 * time.Millisecond},
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := node.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		if err := node.Shutdown(ctx); err != nil {
			t.Error(err)
		}
		if err := directory.Close(); err != nil {
			t.Error(err)
		}
	})
	return node
}

func create(t *testing.T, node *actors.Node, name id.Topic, count int32) *catalog.Topic {
	t.Helper()
	created := make(chan *catalog.Topic, 1)
	node.Router().CreateTopic(catalog.CreateTopic{Name: name, Partitions: count}, func(topic *catalog.Topic, err error) {
		if err != nil {
			t.Error(err)
		}
		created <- topic
	})
	return <-created
}

// TestFollowers counts in-sync, lagging and unreachable followers, and their lag. Learners are in
// none of the three states.
func TestFollowers(t *testing.T) {
	got := followersIn([]partitions.Status{
		{HighWatermark: 100, Peers: []partitions.PeerStatus{
			{Active: true, State: "replicate", Next: 100}, {Active: true, State: partitions.StateBehind, Next: 40}, {State: "probe", Next: -1},
			{Learner: true, Active: true, State: "snapshot", Next: 90}}},
		{HighWatermark: 7, Peers: []partitions.PeerStatus{{State: partitions.StateBehind, Next: 5}}},
		{HighWatermark: 9},
	})
	if want := (followers{inSync: 1, behind: 1, unreachable: 2, lag: 72}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// TestCounts runs a broker and checks that its activity appears in the metrics.
func TestCounts(t *testing.T) {
	m := New("test", 3)
	if samples, _ := scrape(t, m); samples[`troupe_cmd_build_info{version="test"}`] != "1" || samples["troupe_actors_problems"] != "" {
		t.Errorf("before there is a broker: %v", samples)
	}
	node := running(t, m)
	m.Watch(node, membership.Single(membership.Member{Node: 1}))
	topic := create(t, node, "orders", 2)
	create(t, node, "more", 2)
	before, _ := scrape(t, m)
	builder := batch.NewBuilder(batch.None)
	for range 5 {
		builder.Append(1, nil, []byte("value"), nil)
	}
	bytes, err := builder.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	if err != nil {
		t.Fatal(err)
	}
	produced := make(chan error, 1)
	node.Router().Produce(id.Partition{Topic: topic.ID, Number: 1}, partitions.Produce{Batch: bytes, Acks: partitions.AcksQuorum},
		func(a partitions.ProduceAnswer) { produced <- a.Err })
	if err := <-produced; err != nil {
		t.Fatal(err)
	}
	after, _ := scrape(t, m)
	for name, want := range map[string]string{
		`troupe_partitions_replicas{role="leader"}`:                             "5",
		`troupe_partitions_replicas{role="quarantined"}`:                        "0",
		`troupe_partitions_high_watermark_offset{partition="1",topic="orders"}`: "5",
		`troupe_partitions_high_watermark_offset{partition="0",topic="orders"}`: "0",
		`troupe_partitions_high_watermark_offset{partition="0",topic="more"}`:   "0",
		`troupe_partitions_high_watermark_offset{partition="1",topic="more"}`:   "", // the fourth partition, with a limit of three
		`troupe_cmd_omitted_partitions`:                                         "1",
		`troupe_actors_silent_partitions`:                                       "0",
		`troupe_actors_problems`:                                                "0",
		`troupe_partitions_log_start_offset{partition="1",topic="orders"}`:      "0",
	} {
		if after[name] != want {
			t.Errorf("%s is %q, want %q", name, after[name], want)
		}
	}
	for name, more := range map[string]int{
		"troupe_partitions_appended_batches_total": 1,
		"troupe_partitions_appended_records_total": 5,
		"troupe_partitions_appended_bytes_total":   len(bytes),
	} {
		var from, to int
		fmt.Sscan(before[name], &from)
		fmt.Sscan(after[name], &to)
		if to-from != more {
			t.Errorf("%s went from %s to %s, want %d more", name, before[name], after[name], more)
		}
	}
	if after["troupe_wal_sync_duration_seconds_count"] == "0" || after["troupe_wal_log_bytes"] == "0" {
		t.Error("no sync was measured, or no log has a byte")
	}
}

// TestGatewayMeter counts requests, known and unknown.
func TestGatewayMeter(t *testing.T) {
	m := New("test", 3)
	g := m.Gateway
	g.Connected()
	g.Connected()
	g.Disconnected()
	g.TurnedAway()
	g.Received(100)
	g.Received(7)
	g.Received(1)
	g.Answered(gateway.Answered{API: "Produce", Took: 3 * time.Millisecond, Bytes: 50})
	g.Answered(gateway.Answered{API: "surprise", Errors: []protocol.Code{protocol.CodeUnknownAPI, protocol.CodeUnknownAPI}})
	samples, _ := scrape(t, m)
	for name, want := range map[string]string{
		"troupe_gateway_connections":                                               "1",
		"troupe_gateway_accepted_connections_total":                                "2",
		"troupe_gateway_refused_connections_total":                                 "1",
		"troupe_gateway_inflight_requests":                                         "1",
		"troupe_gateway_received_bytes_total":                                      "108",
		"troupe_gateway_sent_bytes_total":                                          "50",
		`troupe_gateway_requests_total{api="Produce"}`:                             "1",
		`troupe_gateway_requests_total{api="Fetch"}`:                               "0",
		`troupe_gateway_requests_total{api="other"}`:                               "1",
		`troupe_gateway_errors_total{code="UNKNOWN_API"}`:                          "2",
		`troupe_gateway_errors_total{code="DISK_FULL"}`:                            "0",
		`troupe_gateway_request_duration_seconds_bucket{api="Produce",le="0.002"}`: "0",
		`troupe_gateway_request_duration_seconds_bucket{api="Produce",le="0.005"}`: "1",
	} {
		if samples[name] != want {
			t.Errorf("%s is %q, want %q", name, samples[name], want)
		}
	}
}

// TestNames checks every name against the naming rule.
func TestNames(t *testing.T) {
	for _, row := range rows(t) {
		parts := strings.Split(row.name, "_")
		if len(parts) < 3 || parts[0] != "troupe" || !slices.Contains([]string{"partitions", "wal", "membership", "actors", "gateway", "cmd"}, parts[1]) {
			t.Errorf("%s is not troupe_<room>_<thing>_<unit>", row.name)
		}
		if last := parts[len(parts)-1]; (row.kind == "counter") != (last == "total") {
			t.Errorf("%s is a %s", row.name, row.kind)
		}
		for _, wrong := range []string{"_ms", "_millis", "_kib", "_mb"} {
			if strings.Contains(row.name, wrong) {
				t.Errorf("%s has a unit that is neither seconds nor bytes", row.name)
			}
		}
	}
}

// row is one metric as the page shows it.
type row struct{ name, kind, labels, help string }

func (r row) String() string {
	return fmt.Sprintf("| `%s` | %s | %s | %s |", r.name, r.kind, r.labels, r.help)
}

// rows lists the metrics of a broker that exports all of them, without those of libraries.
func rows(t *testing.T) []row {
	t.Helper()
	m := New("test", 3)
	node := running(t, m)
	m.Watch(node, membership.Single(membership.Member{Node: 1}))
	m.ExportLag(1)
	m.ExportLimits(1, 1)
	m.ExportJournal(func() JournalCounts { return JournalCounts{} })
	m.WatchQuotas(func() []gateway.QuotaUsage { return []gateway.QuotaUsage{{Rate: 1}} })
	orders := id.Partition{Topic: create(t, node, "orders", 1).ID}
	commit(t, node, "billing", orders, 0)
	joinStreams(t, node, "app", "missing")
	startQueue(t, node, "mail", orders)
	scheduleRecord(t, node, id.Partition{Topic: create(t, node, "later", 1).ID})
	produceTiered(t, node)
	families, err := m.registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	var all []row
	for _, f := range families {
		if !strings.HasPrefix(f.GetName(), "troupe_") {
			continue
		}
		var labels []string
		for _, l := range f.GetMetric()[0].GetLabel() {
			labels = append(labels, l.GetName())
		}
		all = append(all, row{f.GetName(), strings.ToLower(f.GetType().String()), strings.Join(labels, ", "), f.GetHelp()})
	}
	// It has a series only near a limit on idle groups.
	all = append(all, row{nextToExpireName, "gauge", "group", nextToExpireHelp})
	// It has series only for transactions that have been open for a long time.
	all = append(all, row{heldName, "gauge", "partition, topic, transactional_id", heldHelp})
	// These have series only while a queue holds expired records.
	all = append(all, row{keptName, "gauge", "queue, topic", keptHelp}, row{refusedName, "gauge", "queue, topic", refusedHelp})
	slices.SortFunc(all, func(a, b row) int { return strings.Compare(a.name, b.name) })
	return all
}

// TestPage checks METRICS.md against the registry. -update rewrites its table.
func TestPage(t *testing.T) {
	var table []string
	for _, r := range rows(t) {
		table = append(table, r.String())
	}
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	var before, there, after []string
	for _, line := range strings.Split(string(text), "\n") {
		switch {
		case strings.HasPrefix(line, "| `troupe_"):
			there = append(there, line)
		case len(there) == 0:
			before = append(before, line)
		default:
			after = append(after, line)
		}
	}
	diff := cmp.Diff(there, table)
	if diff == "" {
		return
	}
	if !*update {
		t.Fatalf("%s and the registry differ (-page +registry); go test -update mends the page, read it then\n%s", page, diff)
	}
	if err := os.WriteFile(page, []byte(strings.Join(slices.Concat(before, table, after), "\n")), 0o644); err != nil {
		t.Fatal(err)
	}
}
