package figures

import (
	"bytes"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"troupe/cmd/dev/peers/results"
	"troupe/cmd/dev/peers/workload"
)

const root = "../../../../.."

func published(t *testing.T) record {
	t.Helper()
	r, err := load(filepath.Join(root, recordPath))
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestPagesAreCurrent(t *testing.T) {
	pages, err := renderPages(root, published(t))
	if err != nil {
		t.Fatal(err)
	}
	for path, want := range pages {
		if got, _ := os.ReadFile(path); string(got) != want {
			t.Errorf("the tables of %s differ from %s; run `make figures PARTS=none`", path, recordPath)
		}
	}
	if words := len(strings.Fields(pages[filepath.Join(root, "README.md")])); words > 800 {
		t.Errorf("the README has %d words, want at most 800", words)
	}
}

func TestHeadlinesEndWithTheWorstResult(t *testing.T) {
	for _, c := range comparisons() {
		r, terrible := published(t), 1e9
		if c.higherIsBetter() {
			terrible = 1e-3
		}
		r[c.part].Rounds[key(c.row, results.Troupe, c.name)] = []float64{terrible}
		written := &tables{record: r}
		if written.headlines(); !strings.Contains(written.text.String(), "worst result: "+c.title+" |") {
			t.Errorf("with a terrible result for %q, the headlines are\n%s", c.title, &written.text)
		}
	}
}

func TestIncompleteRecordWritesNothing(t *testing.T) {
	for want, spoil := range map[string]func(record){
		"part scale is missing": func(r record) { delete(r, "scale") },
		"another machine":       func(r record) { r["idle"] = measurement{setup: setup{Machine: "other"}} },
		"has no figure":         func(r record) { delete(r["tls-1"].Rounds, key("read-100", results.Kafka, cost)) },
	} {
		r := published(t)
		spoil(r)
		if pages, err := renderPages(root, r); pages != nil || err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %d pages and the error %v, want %q", len(pages), err, want)
		}
	}
}

func TestResume(t *testing.T) {
	current, r := setup{Commit: "new", Machine: "here"}, record{}
	for _, p := range parts {
		r[p.name] = measurement{setup: current}
	}
	r["idle"] = measurement{setup: setup{Commit: "old", Machine: "here"}}
	r["tls-1"] = measurement{setup: setup{Commit: "new", Machine: "elsewhere"}}
	delete(r, "scale")
	for list, want := range map[string]string{"": "idle tls-1 scale", "segments,tls-3": "tls-3 segments"} {
		due, err := r.due(list, current)
		var names []string
		for _, p := range due {
			names = append(names, p.name)
		}
		if got := strings.Join(names, " "); err != nil || got != want {
			t.Errorf("due(%q) = %q, %v; want %q", list, got, err, want)
		}
	}
	if _, err := r.due("idle,tls", current); err == nil || !strings.Contains(err.Error(), `unknown part "tls"`) {
		t.Errorf("an unknown part gave the error %v", err)
	}
}

func TestSaveKeepsThePublishedFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "figures.json")
	if err := published(t).save(path); err != nil {
		t.Fatal(err)
	}
	got, _ := os.ReadFile(path)
	if want, _ := os.ReadFile(filepath.Join(root, recordPath)); !bytes.Equal(got, want) {
		t.Errorf("loading and saving changes %s", recordPath)
	}
}

func TestColdKafkaCountsWithItsBestRound(t *testing.T) {
	directory := t.TempDir()
	samples := []results.Sample{{Records: 100, Seconds: 1, BrokerCPU: 1}, {Records: 200, Seconds: 1, BrokerCPU: 1}}
	report := results.Report{Series: []results.Series{{Workload: "w", Kind: workload.Write, Cold: true,
		Rounds: map[string][]results.Sample{results.Troupe: samples, results.Kafka: samples}}}}
	if err := report.Save(filepath.Join(directory, "kafka.json")); err != nil {
		t.Fatal(err)
	}
	got, err := readComparison(directory)
	maps.DeleteFunc(got, func(k string, _ []float64) bool { return strings.HasPrefix(k, conditions) })
	want := rounds{
		key("w", results.Troupe, rate): {100, 200}, key("w", results.Troupe, cost): {10000, 5000},
		key("w", results.Kafka, rate): {200}, key("w", results.Kafka, cost): {5000},
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}
