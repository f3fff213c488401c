package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
)

// TestProduceConsume produces and consumes records with all the options of the command line.
func TestProduceConsume(t *testing.T) {
	at := "--broker=" + startBroker(t).Gateway
	must(t, "", "topic", "create", "pets", at)
	file := filepath.Join(t.TempDir(), "lines")
	if err := os.WriteFile(file, []byte("cat purrs\nno animal"), 0o644); err != nil {
		t.Fatal(err)
	}
	must(t, "plain\n\n", "produce", "pets", at)                                                       // 0, 1
	must(t, "dog:barks\nnothing\n", "produce", "pets", "--key-delimiter", ":", "-H", "from:test", at) // 2, 3
	must(t, "", "produce", "pets", "--key-regex", `^(cat|bird) `, "--compression", "zstd", file, at)  // 4, 5
	must(t, "one\n", "produce", "pets", "--acks", "leader", "--partition", "0", at)                   // 6
	middle := time.Now().Add(-time.Minute).UTC().Format(time.RFC3339)

	for _, c := range []struct {
		name string
		line string
		want string
	}{
		{"from the start", "consume pets --until end", "plain\n\nbarks\nnothing\ncat purrs\nno animal\none\n"},
		{"keys", `consume pets --until end --format %o=%k;`, "0=;1=;2=dog;3=;4=cat;5=;6=;"},
		{"headers", `consume pets --from 2 --until 4 --format %p/%o\t%h\n`, "0/2\tfrom=test\n0/3\tfrom=test\n"},
		{"a range", "consume pets --from 3 --until 5 --partition 0", "nothing\ncat purrs\n"},
		{"a number of them", "consume pets -n 2 --from 4", "cat purrs\nno animal\n"},
		{"from a time ago", "consume pets --from -1h -n 1", "plain\n"},
		{"from a time", "consume pets -n 1 --from " + middle, "plain\n"},
		{"from the end until the end", "consume pets --from end --until end", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := must(t, "", append(strings.Fields(c.line), at)...)
			if diff := cmp.Diff(c.want, got); diff != "" {
				t.Error(diff)
			}
		})
	}
	t.Run("json", func(t *testing.T) {
		var r struct {
			Topic      string
			Offset     int64
			Key, Value *string
			Headers    []struct{ Value *string }
		}
		line := must(t, "", "consume", "pets", "--from", "2", "-n", "1", "--format", "json", at)
		decode(t, line, &r)
		if r.Topic != "pets" || r.Offset != 2 || *r.Key != "dog" || *r.Value != "barks" || *r.Headers[0].Value != "test" {
			t.Errorf("%+v", r)
		}
		if diff := cmp.Diff(line, must(t, "", "consume", "pets", "--from", "2", "-n", "1", "--format", "JSON", at)); diff != "" {
			t.Errorf("--format JSON is not --format json:\n%s", diff)
		}
		if diff := cmp.Diff(line, must(t, "", "consume", "pets", "--from", "2", "-n", "1", "--output", "json", at)); diff != "" {
			t.Errorf("--output json is not --format json:\n%s", diff)
		}
		if got := must(t, "", "consume", "pets", "--from", "2", "-n", "1", "--output", "json", "--format", "%k", at); got != "dog" {
			t.Errorf("--format does not win: %q", got)
		}
	})
}

// TestProduceTombstone produces a null value, with and without --expect-end.
func TestProduceTombstone(t *testing.T) {
	at := "--broker=" + startBroker(t).Gateway
	must(t, "", "topic", "create", "pets", at)
	must(t, "dog:-\n", "produce", "pets", "--key-delimiter", ":", "--null-value", "-", at)
	must(t, "dog:\n", "produce", "pets", "--key-delimiter", ":", "--null-value", "", "--partition", "0", "--expect-end", "1", at)
	must(t, "dog:\n", "produce", "pets", "--key-delimiter", ":", at)
	if got := must(t, "", "consume", "pets", "--until", "end", "--null-value", "-", "--format", "%k:%v;", at); got != "dog:-;dog:-;dog:;" {
		t.Errorf("printed %q", got)
	}
	var values []*string
	for line := range strings.Lines(must(t, "", "consume", "pets", "--until", "end", "--format", "json", at)) {
		var r struct{ Value *string }
		decode(t, line, &r)
		values = append(values, r.Value)
	}
	empty := ""
	if diff := cmp.Diff([]*string{nil, nil, &empty}, values); diff != "" {
		t.Error(diff)
	}
}

// TestProduceSummary checks the summary in text and JSON.
func TestProduceSummary(t *testing.T) {
	at := "--broker=" + startBroker(t).Gateway
	must(t, "", "topic", "create", "pets", at)
	r := troupe(t, "a:1\nb\n", "produce", "pets", "--key-delimiter", ":", at)
	if r.code != cli.ExitOK || !strings.Contains(r.problems, "wrote 2 records") || !strings.Contains(r.problems, "1 line had no key") {
		t.Errorf("exit %d\n%s", r.code, r.problems)
	}
	r = troupe(t, "a\rb\rc\r", "produce", "pets", at)
	if r.code != cli.ExitOK || !strings.Contains(r.problems,
		"standard input has no line feeds and was read as one record containing 2 carriage returns") {
		t.Errorf("exit %d\n%s", r.code, r.problems)
	}
	var summary struct{ Acknowledged, Failed int }
	decode(t, must(t, "a\nb\n", "produce", "pets", "--output", "json", at), &summary)
	if summary.Acknowledged != 2 || summary.Failed != 0 {
		t.Errorf("%+v", summary)
	}
}

// TestStreamRefusals checks the errors of produce and consume.
func TestStreamRefusals(t *testing.T) {
	at := "--broker=" + startBroker(t).Gateway
	must(t, "", "topic", "create", "pets", "--set", "max.message.bytes=1KiB", at)
	for _, c := range []struct {
		name, line, in string
		code           int
		problems       string
	}{
		{"no such topic to write", "produce birds", "x\n", cli.ExitFailed, "troupe topic create"},
		{"no such topic, and nothing to write", "produce birds", "", cli.ExitFailed, "troupe topic create"},
		{"no such partition, and nothing to write", "produce pets --partition 7", "", cli.ExitFailed, "pets/7"},
		{"the same where it has to end somewhere", "produce pets --partition 7 --expect-end 0", "", cli.ExitFailed, "pets/7"},
		{"no such topic to read", "consume birds --until end", "", cli.ExitFailed, "troupe topic list"},
		{"no such partition to write", "produce pets --partition 7", "x\n", cli.ExitFailed, "partition 7 of topic pets does not exist"},
		{"no such partition to read", "consume pets --partition 7", "", cli.ExitFailed, "7"},
		{"no such file", "produce pets /nowhere", "", cli.ExitFailed, "/nowhere"},
		{"a directory", "produce pets .", "", cli.ExitFailed, ". is a directory"},
		{"no such offset, with an end", "consume pets --partition 0 --from 99 --until end", "", cli.ExitFailed,
			"start offset 0 and end offset 0"},
		{"no such offset", "consume pets --partition 0 --from 99", "", cli.ExitFailed, "99"},
		{"an offset that no partition has come to", "consume pets --from 99 -n 1", "", cli.ExitFailed,
			"is 0; use --from end"},
		{"the same, with an end", "consume pets --from 99 --until end", "", cli.ExitFailed,
			"out of range: the highest end offset in topic pets"},
		{"too large for the topic", "produce pets", strings.Repeat("x", 2000) + "\n", cli.ExitFailed, "max.message.bytes"},
		{"two rules for keys", "produce pets --key-delimiter : --key-regex x", "", cli.ExitUsage,
			"cannot be used together"},
		{"no pattern", "produce pets --key-regex (", "", cli.ExitUsage, "--key-regex"},
		{"no header", "produce pets -H x", "", cli.ExitUsage, "key:value"},
		{"no codec", "produce pets --compression rar", "", cli.ExitUsage, "zstd"},
		{"no acks", "produce pets --acks 2", "", cli.ExitUsage, "quorum"},
		{"no position", "consume pets --from yesterday", "", cli.ExitUsage, "-1h"},
		{"no bound", "consume pets --until later", "", cli.ExitUsage, "end or an offset"},
		{"no field", "consume pets --format %z", "", cli.ExitUsage, "%z"},
		{"no topic", "consume", "", cli.ExitUsage, "--help"},
		{"no command", "conssume pets", "", cli.ExitUsage, "consume"},
		{"no verb", "topic destroy pets", "", cli.ExitUsage, "destroy"},
		{"no output", "topic list --output xml", "", cli.ExitUsage, "table or json"},
		{"no number", "topic create many --partitions three", "", cli.ExitUsage,
			`"three" for "-p, --partitions" flag: must be an integer`},
		{"nearly a command", "serv", "", cli.ExitUsage, `unknown command "serv" for "troupe"; did you mean serve?`},
		{"no flag", "topic list --every", "", cli.ExitUsage, "--every"},
		{"no address", "topic list --broker here", "", cli.ExitUsage, "HOST:PORT"},
		{"a URL", "topic list --broker http://localhost:9642", "", cli.ExitUsage, "HOST:PORT, such as 127.0.0.1:9642, without http://"},
		{"the end of a URL", "topic list --broker localhost:9642/", "", cli.ExitUsage, "HOST:PORT"},
		{"no port", "topic list --broker localhost:99999", "", cli.ExitUsage, "HOST:PORT"},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := troupe(t, c.in, append([]string{at}, strings.Fields(c.line)...)...)
			if got.code != c.code || !strings.Contains(got.problems, c.problems) || got.out != "" {
				t.Errorf("troupe %s: exit %d\n%s%s\nwant exit %d with %q", c.line, got.code, got.out, got.problems, c.code, c.problems)
			}
		})
	}
}

// TestNoBroker checks that a command fails immediately, with the next step, if no broker is
// listening.
func TestNoBroker(t *testing.T) {
	address := freeAddress(t)
	got := troupe(t, "", "topic", "list", "--broker", address)
	want := "troupe: no broker is listening at " + address + "; start one with `troupe serve`"
	if got.code != cli.ExitFailed || !strings.HasPrefix(got.problems, want) {
		t.Errorf("exit %d, %q, want %q", got.code, got.problems, want)
	}
}

// TestProduceExpectEnd checks that a write succeeds only at the expected end offset.
func TestProduceExpectEnd(t *testing.T) {
	at := "--broker=" + startBroker(t).Gateway
	must(t, "", "topic", "create", "pets", at)
	must(t, "a\nb\n", "produce", "pets", "--partition", "0", "--expect-end", "0", at)
	got := troupe(t, "c\n", "produce", "pets", "--partition", "0", "--expect-end", "1", at)
	if got.code != cli.ExitFailed || !strings.Contains(got.problems, "OFFSET_MISMATCH") || !strings.Contains(got.problems, "--expect-end 2") {
		t.Errorf("exit %d: %s", got.code, got.problems)
	}
	must(t, "c\n", "produce", "pets", "--partition", "0", "--expect-end", "2", at)
	if out := must(t, "", "consume", "pets", "--until", "end", at); out != "a\nb\nc\n" {
		t.Errorf("consumed %q", out)
	}
	if got := troupe(t, "c\n", "produce", "pets", "--expect-end", "1", at); got.code != cli.ExitUsage || !strings.Contains(got.problems, "--partition") {
		t.Errorf("exit %d: %s", got.code, got.problems)
	}
}

// TestNotABroker connects to a server that speaks another protocol.
func TestNotABroker(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			fmt.Fprint(conn, "HTTP/1.1 400 Bad Request\r\n\r\n")
			conn.Close()
		}
	}()
	address := listener.Addr().String()
	got := troupe(t, "", "topic", "list", "--broker", address)
	if got.code != cli.ExitFailed || !strings.HasPrefix(got.problems, "troupe: cannot reach a Troupe broker at "+address) ||
		strings.Count(got.problems, "\n") != 1 {
		t.Errorf("exit %d\n%s", got.code, got.problems)
	}
	silent := cli.Explain(fmt.Errorf("ping: %w: %w", client.ErrUnreachable, context.DeadlineExceeded), address)
	if !strings.Contains(silent.Error(),
		"accepts connections but does not respond") || !strings.Contains(silent.Error(), address) {
		t.Error(silent)
	}
}

// TestProduceInterrupted interrupts a produce whose input has not ended. The lines read so far are
// written and reported.
func TestProduceInterrupted(t *testing.T) {
	at := "--broker=" + startBroker(t).Gateway
	must(t, "", "topic", "create", "pets", at)
	ctx, interrupt := context.WithCancel(context.WithoutCancel(t.Context()))
	defer interrupt()
	in, lines := io.Pipe()
	defer lines.Close()
	var problems bytes.Buffer
	ended := make(chan int, 1)
	go func() { ended <- execute(ctx, []string{"produce", "pets", at}, in, io.Discard, &problems) }()
	fmt.Fprint(lines, "cat\ndog\n")
	must(t, "", "consume", "pets", "-n", "2", at)
	interrupt()
	if code := <-ended; code != cli.ExitFailed || !strings.Contains(problems.String(), "wrote 2 records") ||
		!strings.HasSuffix(problems.String(), "troupe: interrupted\n") {
		t.Errorf("exit %d\n%s", code, &problems)
	}
}
