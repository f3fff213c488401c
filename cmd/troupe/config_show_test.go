package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	servecmd "troupe/cmd/troupe/internal/command/serve"
)

// TestConfigShow prints the effective settings and their sources.
func TestConfigShow(t *testing.T) {
	file := filepath.Join(t.TempDir(), "troupe.yaml")
	if err := os.WriteFile(file, []byte("gateway:\n  idle_time: 7d\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("TROUPE_LOG_LEVEL", "warn")
	t.Setenv("TROUPE_SERVE_SIZING_MEMORY", "2GiB") // the same defaults on any machine
	arguments := []string{"config", "show", "--config", file, "--pprof", "--set", "gateway.connections=5", "--data", "/d"}
	var values []servecmd.JSONValue
	decode(t, must(t, "", append(arguments, "--output", "json")...), &values)
	got := map[string]servecmd.JSONValue{}
	for _, v := range values {
		got[v.Name] = v
	}
	for name, want := range map[string][2]string{
		"gateway.idle_time":      {"7d", file + ":2"},
		"log.level":              {"warn", "environment TROUPE_LOG_LEVEL"},
		"http.pprof":             {"true", "flag --pprof"},
		"gateway.connections":    {"5", "flag --set"},
		"data.directory":         {"/d", "flag --data"},
		"gateway.address":        {"127.0.0.1:9642", "default"},
		"gateway.insecure":       {"false", "default"},
		"gateway.frame_bytes":    {"66MiB", "default"},
		"gateway.linger_time":    {"1s", "default"},
		"gateway.decompressions": {"4", "default"},
	} {
		if v := got[name]; v.Value != want[0] || v.From != want[1] {
			t.Errorf("%s is %q from %s, want %q from %s", name, v.Value, v.From, want[0], want[1])
		}
	}
	if v := got["gateway.address"]; v.Flag != "--gateway" || v.Environment != "TROUPE_GATEWAY_ADDRESS" || v.Default != "127.0.0.1:9642" {
		t.Errorf("%+v", v)
	}
	table := must(t, "", arguments...)
	if !strings.Contains(table, "gateway.idle_time") || !strings.Contains(table, file+":2") {
		t.Errorf("\n%s", table)
	}
}

// TestConfigRefusals passes invalid settings to serve and to config show. Both must say what is
// valid.
func TestConfigRefusals(t *testing.T) {
	file := filepath.Join(t.TempDir(), "troupe.yaml")
	if err := os.WriteFile(file, []byte("gateway:\n  adress: 127.0.0.1:0\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name      string
		arguments []string
		code      int
		problems  string
	}{
		{"a key in the file", []string{"--config", file}, cli.ExitUsage, file + `:2: unknown setting "gateway.adress"; the closest match is gateway.address`},
		{"a key of --set", []string{"--set", "gateway.idletime=5s"}, cli.ExitUsage, "gateway.idle_time"},
		{"no value", []string{"--set", "gateway.idle_time"}, cli.ExitUsage, "name=value"},
		{"no duration", []string{"--drain-time", "soon"}, cli.ExitUsage, `flag --drain-time: invalid value "soon" for serve.drain_time`},
		{"limits that contradict", []string{"--set", "gateway.frame_bytes=1MiB"}, cli.ExitUsage, "frame_bytes"},
		{"no file", []string{"--config", "/nowhere/troupe.yaml"}, cli.ExitFailed, "--config"},
		{"pprof for all", []string{"--pprof", "--http", "0.0.0.0:0"}, cli.ExitUsage, "tunnel"},
	} {
		t.Run(c.name, func(t *testing.T) {
			verbs := [][]string{{"serve", "--data", t.TempDir(), "--gateway", "127.0.0.1:0"}, {"config", "show"}}
			if c.name == "pprof for all" { // only serve checks this
				verbs = verbs[:1]
			}
			for _, verb := range verbs {
				got := troupe(t, "", append(verb, c.arguments...)...)
				if got.code != c.code || !strings.Contains(got.problems, c.problems) {
					t.Errorf("%s: exit %d\n%s\nwant exit %d with %q", verb[0], got.code, got.problems, c.code, c.problems)
				}
			}
		})
	}
}
