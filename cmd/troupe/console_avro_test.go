package main

import (
	"bytes"
	"flag"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"troupe/cmd/troupe/accesslog"
	"troupe/cmd/troupe/local"
	"troupe/simulation/browsertest"
	"troupe/simulation/testenv"
)

var confluentPython = flag.String("confluent-python", "", "path of a Python interpreter that has confluent-kafka[avro]")

// TestAvroAccessLogInABrowser produces the access log through Confluent's Avro serializer, and
// filters it by status in the console: first on that broker, then on a new one after a restore.
func TestAvroAccessLogInABrowser(t *testing.T) {
	if *confluentPython == "" {
		testenv.Elsewhere(t, "console-avro")
	}
	browser := browsertest.Start(t)
	log, err := accesslog.Read()
	if err != nil {
		t.Fatal(err)
	}
	kafka := freeAddress(t)
	source := consoleBroker(t, "--kafka", kafka, "--registry", "127.0.0.1:0")
	must(t, "", "topic", "create", "access", "--partitions", "3", "--broker", source.Gateway)
	producer := exec.CommandContext(t.Context(), *confluentPython, "../dev/interop/clients/python/access_log_avro.py",
		kafka, "http://"+source.Registry, "access")
	producer.Stdin = bytes.NewReader(log)
	if output, err := producer.CombinedOutput(); err != nil {
		t.Fatalf("the producer failed: %v\n%s", err, output)
	}
	t.Run("produced", func(t *testing.T) { filterByStatus(t, browser.Open(t), source, string(log)) })

	directory := filepath.Join(t.TempDir(), "backup")
	must(t, "", "backup", directory, "--broker", source.Gateway)
	source.Kill()
	target := consoleBroker(t)
	must(t, "", "restore", directory, "--broker", target.Gateway)
	t.Run("restored", func(t *testing.T) { filterByStatus(t, browser.Open(t), target, string(log)) })
}

func consoleBroker(t *testing.T, flags ...string) *local.Process {
	t.Helper()
	p := processAt(t, t.TempDir(), "127.0.0.1:0", append(flags, "--http", "127.0.0.1:0")...)
	if p == nil {
		t.FailNow()
	}
	return p
}

// filterByStatus searches the topic as a user does, and compares the rows with the log's lines.
func filterByStatus(t *testing.T, tab *browsertest.Tab, broker *local.Process, log string) {
	follow := func(link string) {
		tab.Focus(link)
		tab.Press("Enter")
		tab.Load()
	}
	for _, status := range []string{"301", "404", "500"} { // 404 takes two pages
		var want, got []string
		for line := range strings.Lines(log) {
			if f := strings.Fields(line); f[8] == status {
				want = append(want, fmt.Sprintf("%q %s %s", f[0], f[6], status))
			}
		}
		tab.Visit("http://" + broker.HTTP + "/topics/access")
		follow(`.act a.main`)
		tab.Eval(`document.querySelector("[name=field]").select()`)
		tab.Focus(`[name=field]`)
		tab.Press("value.status")
		tab.Focus(`[name=what]`)
		tab.Press(status)
		follow(`[name=what]`)
		for {
			got = slices.AppendSeq(got, strings.FieldsFuncSeq(tab.Eval(`[...document.querySelectorAll(".records details")].map(e => {
				const request = JSON.parse(e.querySelector("pre").textContent);
				return [e.closest("tr").querySelector(".key").textContent, request.path, request.status].join(" ");
			}).join("\n")`), func(r rune) bool { return r == '\n' }))
			if tab.Eval(`!!document.querySelector(".end a")`) != "true" {
				break
			}
			follow(`.end a`)
		}
		slices.Sort(want)
		if slices.Sort(got); len(want) == 0 || !slices.Equal(got, want) {
			t.Fatalf("status %s: found %d records, want %d\n%s\n%q", status, len(got), len(want),
				tab.Eval(`document.querySelector(".end").innerText`), got[:min(len(got), 3)])
		}
	}
	follow(`.records .offset a`)
	follow(`a[href^="/subject?name=access-value"]`)
	tab.Until(`document.querySelector("#schema + pre").textContent.includes("timestamp-millis")`)
}
