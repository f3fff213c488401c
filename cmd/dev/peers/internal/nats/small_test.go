package nats

import (
	"bufio"
	"strconv"
	"strings"
	"testing"

	"troupe/cmd/dev/peers/internal/rig"
)

// TestSmallTable compares each system with Troupe by the same protocol, in the same round, or else by its own.
func TestSmallTable(t *testing.T) {
	rates := func(all ...float64) (figures []smallFigure) {
		for _, rate := range all {
			figures = append(figures, smallFigure{PerSecond: rate, P50: 1, P99: 2, CPU: 3})
		}
		return figures
	}
	var out strings.Builder
	err := (&smallFlags{clients: 500, partitions: 1000, bytes: 100}).writeTable(&out, []*smallRow{
		{Label: rig.Label{System: rig.TroupeName, Protocol: "own", Settings: "always", Durable: true}, Few: rates(10, 20, 30), Many: rates(5, 5, 5), Created: 1.25},
		{Label: rig.Label{System: rig.TroupeName, Protocol: "theirs", Settings: "always", Durable: true}, Few: rates(100, 200, 300), Many: rates(50)},
		{Label: rig.Label{System: "Turtle", Protocol: "theirs", Settings: "default"}, Few: rates(50, 50, 50), Many: rates(100)},
		{Label: rig.Label{System: "Snail", Protocol: "slime", Settings: "default"}, Few: rates(10, 10)},
		{Label: rig.Label{System: "Ghost", Protocol: "none", Settings: "default"}, Problem: "java is not installed"},
	})
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(out.String(), "\n")
	for i, want := range []string{
		"SYSTEM PROTOCOL SETTINGS DURABLE 6 PARTITIONS/s OURS/THEIRS p50 ms p99 ms SERVER µs 1000 PARTITIONS/s OURS/THEIRS CREATED s",
		"Troupe own always yes 20 1.00 1.0 2.0 3.0 5 1.00 1.2",
		"Troupe theirs always yes 200 1.00 1.0 2.0 3.0 50 1.00 -",
		"Turtle theirs default no 50 4.00 1.0 2.0 3.0 100 0.50 -",
		"Snail slime default no 10 1.50 1.0 2.0 3.0 - - -",
		"Ghost none default no - - - - - - - -",
		"Ghost, none, default: java is not installed",
	} {
		if got := strings.Join(strings.Fields(lines[i+3]), " "); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

// TestReadNats reads what a server says of requests between what it says of itself.
func TestReadNats(t *testing.T) {
	from := bufio.NewReader(strings.NewReader("INFO {\"server_id\":\"x\"}\r\nPONG\r\nPING\r\nMSG _INBOX.small.1 1 26\r\n{\"stream\":\"few0\",\"seq\":1}\n\r\n-ERR 'no'\r\n"))
	for _, want := range []string{"PONG", `"seq":`, "-ERR"} {
		resp, err := readNats(from)
		if err != nil || checkNats(want)(resp) != nil {
			t.Errorf("%q, %v, want %s", resp, err, want)
		}
		if checkNats("else")(resp) == nil {
			t.Errorf("%q is taken for something else", resp)
		}
	}
	if _, err := readNats(from); err == nil {
		t.Error("nothing is an answer")
	}
}

// TestNatsWrites has every client write with its own inbox, and every partition written to.
func TestNatsWrites(t *testing.T) {
	for _, c := range []struct{ clients, partitions int }{{500, 6}, {4, 10}, {3, 3}, {16, 1000}} {
		all, err := (&smallNats{}).Writes(nil, c.clients, "t", c.partitions, []byte("v"))
		if err != nil || len(all)%c.clients != 0 {
			t.Fatalf("%d requests of %d clients, %v", len(all), c.clients, err)
		}
		streams := map[string]bool{}
		for i, r := range all {
			words := strings.Fields(string(r.Frame))
			streams[words[1]] = true
			if !strings.HasSuffix(words[2], "."+strconv.Itoa(i%c.clients)) {
				t.Errorf("request %d: %q", i, r.Frame)
			}
		}
		if len(streams) != c.partitions {
			t.Errorf("%d streams of %d are written to", len(streams), c.partitions)
		}
	}
}

// TestSmallMissing tells why a system is not there, and refuses what cannot be meant.
func TestSmallMissing(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	var out strings.Builder
	err := Small(t.Context(), []string{"--troupe", "absent/troupe", "--nats-server", "absent/nats-server", "--cache", t.TempDir(), "--out", t.TempDir()}, &out)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"absent/troupe not found", "absent/nats-server not found", "java is not installed"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("lacks %q:\n%s", want, out.String())
		}
	}
	if err := Small(t.Context(), []string{"--clients", "0"}, &out); err == nil {
		t.Error("no clients are fine")
	}
}
