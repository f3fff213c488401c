package main

import (
	"os"
	"strings"
	"testing"

	"troupe/cmd/internal/launch"
)

var repository = directories{"../../.."}

func TestManualShowsRecordedResults(t *testing.T) {
	want, err := renderManual(repository)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(manualFile(repository)); err != nil || string(got) != want {
		t.Errorf("the table in COMPATIBILITY.md differs from the recorded results (%v); run bin/interop/interop -table", err)
	}
}

func TestEveryCellIsRecorded(t *testing.T) {
	for _, system := range []string{"kafka", "troupe"} {
		r, err := loadResults(repository, system)
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range clients {
			for _, sc := range scenarios {
				if sc.applies(system, c) && r[c.title()][sc.name] == "" {
					t.Errorf("%s has no result for %s in scenario %s", resultsFile(repository, system), c.name, sc.name)
				}
			}
		}
	}
}

// The table's versions must be those that are installed.
func TestVersionsArePinned(t *testing.T) {
	pins := map[string]struct{ file, prefix string }{
		"Kafka":        {"Makefile", "KAFKA "},
		"Flink":        {"Makefile", "FLINK "},
		"Java":         {"Makefile", "JAVA_CLIENTS "},
		"librdkafka":   {"clients/python/requirements.txt", "confluent-kafka[avro,json,protobuf]=="},
		"kafka-python": {"clients/python/requirements.txt", "kafka-python=="},
		"aiokafka":     {"clients/python/requirements.txt", "aiokafka=="},
		"kafkajs":      {"clients/node/package.json", `"kafkajs":`},
		"Sarama":       {"go.mod", "github.com/IBM/sarama "},
		"franz-go":     {"go.mod", "github.com/twmb/franz-go "},
		"kafka-go":     {"go.mod", "github.com/segmentio/kafka-go "},
		"Quix Streams": {"clients/quix/requirements.txt", "quixstreams=="},
	}
	others := []client{
		{library: "Kafka", version: launch.KafkaVersion},
		{library: "Flink", version: flinkVersion},
		{library: "Quix Streams", version: quixVersion},
	}
	for _, c := range append(others, clients...) {
		pin := pins[c.library]
		text, err := os.ReadFile(pin.file)
		if err != nil {
			t.Fatal(err)
		}
		_, rest, _ := strings.Cut(string(text), pin.prefix)
		if line, _, _ := strings.Cut(rest, "\n"); !strings.Contains(line, c.version) {
			t.Errorf("%s does not pin %s", pin.file, c.title())
		}
	}
}

func TestOnlyKafkasOwnVerdictExcusesAFailure(t *testing.T) {
	for _, tc := range []struct {
		troupe, kafka verdict
		fails         bool
		cell          string
	}{
		{pass, pass, false, "pass"},
		{stalled, pass, true, "**stalls** (Kafka: pass)"},
		{stalled, stalled, false, "stalls (Kafka: stalls)"},
		{stalled, died, true, "**stalls** (Kafka: dies)"},
		{pass, died, false, "pass (Kafka: dies)"},
		{stalled, "", true, "not run"},
	} {
		var out strings.Builder
		o := options{dirs: directories{t.TempDir()}, system: "troupe", clients: clients[:1], out: &out}
		if err := os.MkdirAll(o.dirs.source("results"), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := (results{clients[0].title(): {scenarios[0].name: tc.kafka}}).save(o.dirs, "kafka"); err != nil {
			t.Fatal(err)
		}
		if err := report(o, scenarios[0], []outcome{{verdict: tc.troupe}}); (err != nil) != tc.fails {
			t.Errorf("Troupe %q, Kafka %q: report() = %v, want an error: %t", tc.troupe, tc.kafka, err, tc.fails)
		}
		if want := tc.troupe != pass && !tc.fails; strings.Contains(out.String(), "\nCLIENT FAULT: ") != want {
			t.Errorf("Troupe %q, Kafka %q: printed %q, want a client's fault: %t", tc.troupe, tc.kafka, &out, want)
		}
		if got := renderCell(tc.troupe, tc.kafka); got != tc.cell {
			t.Errorf("renderCell(%q, %q) = %q, want %q", tc.troupe, tc.kafka, got, tc.cell)
		}
	}
}

func TestInvalidFlags(t *testing.T) {
	for args, want := range map[string]string{
		"-clients java4,java5": `unknown name "java5": must be one of java3, `,
		"-scenarios flood":     `unknown name "flood": must be one of kill, `,
		"-system pulsar":       "must be troupe or kafka",
		"kill":                 `unexpected argument "kill"`,
	} {
		if _, err := parseFlags(strings.Fields(args)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("parseFlags(%q) = %v, want an error with %q", args, err, want)
		}
	}
}
