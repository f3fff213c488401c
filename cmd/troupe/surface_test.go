package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"troupe/cmd/dev/released/surface"
	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	clustercmd "troupe/cmd/troupe/internal/command/cluster"
	logcmd "troupe/cmd/troupe/internal/command/log"
	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// TestCommandSurface lists the commands with their arguments, and their flags with types and
// defaults.
func TestCommandSurface(t *testing.T) {
	var lines []string
	var walk func(c *cobra.Command)
	walk = func(c *cobra.Command) {
		name := strings.ReplaceAll(c.CommandPath(), " ", "/")
		_, arguments, _ := strings.Cut(c.Use, " ")
		lines = append(lines, strings.TrimSpace(name+" "+arguments))
		for _, alias := range c.Aliases {
			lines = append(lines, name+"="+alias)
		}
		flags := func(f *pflag.Flag) {
			lines = append(lines, fmt.Sprintf("%s:--%s %s, short %q, default %q, alone %q", name, f.Name, f.Value.Type(), f.Shorthand, f.DefValue, f.NoOptDefVal))
		}
		c.LocalNonPersistentFlags().VisitAll(flags)
		c.PersistentFlags().VisitAll(flags)
		for _, below := range c.Commands() {
			walk(below)
		}
	}
	walk(rootCommand(&cli.Session{}))
	for _, code := range []int{cli.ExitOK, cli.ExitFailed, cli.ExitUsage, cli.ExitUnhealthy} {
		lines = append(lines, fmt.Sprintf("exit-code-%d", code))
	}
	surface.Hold(t, "commands", lines)
}

// TestJSONSurface lists the keys and types of all JSON output, from commands and over HTTP.
func TestJSONSurface(t *testing.T) {
	directory := t.TempDir()
	b := processAt(t, directory, "127.0.0.1:0", "--http", "127.0.0.1:0")
	if b == nil {
		t.FailNow()
	}
	k := keys{}
	addKeys := func(in, line string) {
		t.Helper()
		out := must(t, in, append(strings.Fields(line), "--output", "json", "--broker", b.Gateway)...)
		k.read(t, strings.Join(verbs(line), "/"), strings.NewReader(out))
	}
	addKeys("", "topic create orders --partitions 2")
	addKeys("k=v\n\xff=\xfe\n", "produce orders --partition 0 --key-delimiter = --header a:b")
	addKeys("", "consume orders --until end")
	addKeys("", "topic alter orders --set max.message.bytes=2MiB")
	addKeys("", "topic trim orders --before 1 --partition 0")
	for _, line := range []string{"topic list", "topic describe orders", "cluster status", "cluster nodes", "cluster partitions", "cluster rebalance", "cluster rebalance --dry-run",
		"cluster verify", "cluster assign orders/1 --nodes " + b.Node, "cluster transfer orders/1 --to " + b.Node, "config show", "secret new", "version",
		"bench produce --records 100 --warmup 1ms", "topic delete orders --dry-run"} {
		addKeys("", line)
	}
	for _, route := range []string{"/", "/metrics", "/healthz", "/readyz", "/cluster"} {
		resp, err := http.Get("http://" + b.HTTP + route)
		if err != nil {
			t.Fatal(err)
		}
		kind := resp.Header.Get("Content-Type")
		k["GET"+route+" "+strings.SplitN(kind, ";", 2)[0]] = true
		if kind == "application/json" {
			k.read(t, "GET"+route, resp.Body)
		}
		resp.Body.Close()
	}
	if err := b.Drain(); err != nil {
		t.Fatal(err)
	}
	data := filepath.Join(directory, "data")
	for _, line := range []string{"log verify ", "log dump ", "log repair --dry-run ", "cluster recover --from "} {
		addKeys("", line+data)
	}
	// These appear only after a loss or during a reassignment.
	for name, value := range map[string]any{
		"partition/recover.recovery": view.JSONRecoveryOf(&protocol.Recovery{GivenUp: []id.Replica{1}, Nodes: []id.Node{2}}),
		"log/repair.logs[].lost[]":   logcmd.LostRange{},
		"log/verify.findings[]":      logcmd.Finding{File: "f", At: 1, Index: 1},
		"cluster/rebalance.moves[]":  clustercmd.PlannedMove{From: []string{"a"}, To: []string{"b"}},
	} {
		text, err := json.Marshal(value)
		if err != nil {
			t.Fatal(err)
		}
		k.read(t, name, strings.NewReader(string(text)))
	}
	var lines []string
	for line := range k {
		lines = append(lines, line)
	}
	surface.Hold(t, "json", lines)
}

// verbs returns the words of a command line that name the command.
func verbs(line string) []string {
	words := strings.Fields(line)
	if words[0] == "produce" || words[0] == "consume" || words[0] == "version" {
		return words[:1]
	}
	return words[:2]
}

// keys are paths to values in JSON documents, with the values' types.
type keys map[string]bool

func (k keys) read(t *testing.T, name string, from io.Reader) {
	t.Helper()
	decoder := json.NewDecoder(from)
	for {
		var v any
		if err := decoder.Decode(&v); err == io.EOF {
			return
		} else if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		k.add(name, v)
	}
}

func (k keys) add(name string, v any) {
	switch v := v.(type) {
	case map[string]any:
		for key, below := range v {
			k.add(name+"."+key, below)
		}
	case []any:
		k[name+"[]"] = true
		for _, below := range v {
			k.add(name+"[]", below)
		}
	case nil: // the type of a null value comes from another document
	case float64:
		k[name+" number"] = true
	default:
		k[fmt.Sprintf("%s %T", name, v)] = true
	}
}
