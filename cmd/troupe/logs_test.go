package main

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/protocol"
	"troupe/simulation/testenv"
)

var update = flag.Bool("update", false, "write testdata/log.txt anew; read the difference before committing it")

// transcript runs a sequence of commands and records their output, without the parts that vary
// between runs.
type transcript struct {
	t    *testing.T
	data string
	text strings.Builder
}

func (s *transcript) run(code int, arguments ...string) {
	s.t.Helper()
	r := troupe(s.t, "", arguments...)
	if r.code != code {
		s.t.Errorf("%v: exit %d, want %d\n%s%s", arguments, r.code, code, r.out, r.problems)
	}
	fmt.Fprintf(&s.text, "$ troupe %s\n%s%s[exit %d]\n\n", strings.Join(arguments, " "), r.out, r.problems, r.code)
}

var varies = []struct{ pattern, mask string }{
	{`\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z`, "0000-00-00T00:00:00.000Z"},
	{`"append_time_ms":\d{10,}`, `"append_time_ms":TIME`},
	{`[0-9a-f]{16}, cluster [0-9a-f]{16}`, "NODE, cluster CLUSTER"},
	{`(?m)^[012]     \d+ .*$`, "a slot"}, // the last commit index may have needed its own write
	{`(?m)^(\d .*Z  )\d `, "${1}N "},     // the log's own file is synced until the commit journal is ready
	{`"synced":\d+`, `"synced":N`},
	{`(__catalog/0 .* )\d+ B`, "${1}430 B"}, // random IDs vary in encoded size
	{`"sequence": \d+`, `"sequence": N`},
	{`process \d+, clients at [0-9.:]+`, "process PID, clients at HOST:PORT"},
}

func (s *transcript) masked() string {
	text := strings.ReplaceAll(s.text.String(), s.data, "DATA")
	text = strings.ReplaceAll(text, filepath.Dir(s.data), "DIRECTORY")
	for _, v := range varies {
		text = regexp.MustCompile(v.pattern).ReplaceAllString(text, v.mask)
	}
	return text
}

// damagedLog creates a data directory with a topic of four records, and corrupts the second.
func damagedLog(t *testing.T) (directory string) {
	t.Helper()
	directory = t.TempDir()
	p := brokerAt(t, directory, "127.0.0.1:0")
	// After its two first records, the catalog gets this one from a timer.
	awaitTopic(t, p.Gateway, "__catalog", "the broker's advertised address", func(d *protocol.DescribedPartition) bool {
		return d.HighWatermark >= 3
	})
	must(t, "", "topic", "create", "hurt", "--broker", p.Gateway)
	for _, line := range []string{"first", "second", "third", "fourth"} {
		must(t, line+"\n", "produce", "hurt", "--broker", p.Gateway)
	}
	if r := troupe(t, "", "log", "verify", filepath.Join(directory, "data")); r.code != cli.ExitFailed || !strings.Contains(r.problems, "stop that process first") {
		t.Errorf("while a broker runs: exit %d\n%s", r.code, r.problems)
	}
	if err := p.Drain(); err != nil {
		t.Fatal(err)
	}
	return directory
}

// TestLogCommands runs each command on a log with a flipped bit, and compares the output with a
// golden file.
func TestLogCommands(t *testing.T) {
	t.Parallel()
	directory := damagedLog(t)
	s := &transcript{t: t, data: filepath.Join(directory, "data")}
	replica := filepath.Join(s.data, "replicas", "t16-p0-r2")
	s.run(cli.ExitOK, "log", "verify", s.data)
	s.run(cli.ExitOK, "log", "dump", s.data, "--partition", "hurt/0")
	s.run(cli.ExitOK, "log", "repair", s.data)
	flip(t, s.data, "second")
	s.run(cli.ExitUnhealthy, "log", "verify", s.data)
	s.run(cli.ExitUnhealthy, "log", "verify", replica, "--output", "json")
	s.run(cli.ExitOK, "log", "dump", replica, "--from", "3", "-n", "3")
	s.run(cli.ExitFailed, "log", "repair", s.data)
	s.run(cli.ExitUsage, "log", "repair", s.data, "--accept-loss")
	s.run(cli.ExitOK, "log", "repair", s.data, "--accept-loss", "--dry-run", "--partition", "hurt/0")
	s.run(cli.ExitUnhealthy, "log", "verify", replica)
	s.run(cli.ExitOK, "log", "repair", s.data, "--accept-loss", "--partition", "t16/0")
	s.run(cli.ExitOK, "log", "dump", replica, "--output", "json", "--from", "4", "-n", "2")
	s.run(cli.ExitOK, "log", "verify", s.data)
	s.run(cli.ExitFailed, "log", "verify", filepath.Join(s.data, "nothing"))
	s.run(cli.ExitFailed, "log", "verify", directory)
	s.run(cli.ExitFailed, "log", "dump", s.data, "--partition", "hurt/1")
	s.run(cli.ExitUsage, "log", "dump", s.data, "--partition", "hurt")
	s.run(cli.ExitUsage, "log", "dump")

	path := filepath.Join("testdata", "log.txt")
	if *update {
		if err := os.WriteFile(path, []byte(s.masked()), 0o640); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), s.masked()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}

	p := brokerAt(t, directory, "127.0.0.1:0")
	for from, want := range map[string]string{"0": "0 first\n2 third\n3 fourth\n", "1": "2 third\n3 fourth\n"} {
		r := troupe(t, "", "consume", "hurt", "--accept-gaps", "--from", from, "--until", "end", "--format", `%o %v\n`, "--broker", p.Gateway)
		if r.out != want || r.code != cli.ExitOK || !strings.Contains(r.problems, "records starting at offset 1 may have been "+
			"lost in a failover or a recovery; resuming at offset 2\n") {
			t.Errorf("from %s: exit %d\n%s%s", from, r.code, r.out, r.problems)
		}
	}
}

// TestLossAtTheEnd damages the end of a log in several ways. After the loss is accepted, the broker
// takes records at unused offsets, and a consumer gets past a gap at the very end.
func TestLossAtTheEnd(t *testing.T) {
	testenv.Long(t)
	directory := damagedLog(t)
	data := filepath.Join(directory, "data")
	replica := filepath.Join(data, "replicas", "t16-p0-r2")
	saved := filepath.Join(t.TempDir(), "saved")
	if err := os.CopyFS(saved, os.DirFS(data)); err != nil {
		t.Fatal(err)
	}
	segment := filepath.Join(replica, fmt.Sprintf("%020d", 2))
	whole, err := os.ReadFile(segment)
	if err != nil {
		t.Fatal(err)
	}
	third := bytes.Index(whole, []byte("third"))
	for name, damage := range map[string]func() error{
		"cut":               func() error { return os.Truncate(segment, int64(third)) },
		"zeroed":            func() error { return os.WriteFile(segment, append(whole[:third:third], make([]byte, 500)...), 0o640) },
		"missing segment":   func() error { return os.Remove(segment) },
		"missing hardstate": func() error { return os.Remove(filepath.Join(replica, "hardstate")) },
	} {
		if err := os.RemoveAll(data); err != nil {
			t.Fatal(err)
		}
		if err := os.CopyFS(data, os.DirFS(saved)); err != nil {
			t.Fatal(err)
		}
		if err := damage(); err != nil {
			t.Fatal(err)
		}
		for _, step := range []struct {
			code      int
			arguments []string
		}{
			{cli.ExitUnhealthy, []string{"verify"}}, {cli.ExitFailed, []string{"repair"}}, {cli.ExitOK, []string{"repair", "--accept-loss"}}, {cli.ExitOK, []string{"verify"}},
		} {
			r := troupe(t, "", append([]string{"log", step.arguments[0], replica}, step.arguments[1:]...)...)
			if r.code != step.code {
				t.Fatalf("%s: %v: exit %d\n%s%s", name, step.arguments, r.code, r.out, r.problems)
			}
		}
		p := brokerAt(t, directory, "127.0.0.1:0")
		r := troupe(t, "", "consume", "hurt", "--accept-gaps", "--until", "end", "--broker", p.Gateway)
		if want := "first\nsecond\nthird\nfourth\n"; !strings.HasPrefix(want,
			r.out) || r.code != cli.ExitOK || !strings.Contains(r.problems, "may have been lost") {
			t.Errorf("%s: read %q, exit %d\n%s", name, r.out, r.code, r.problems)
		}
		must(t, "fifth\n", "produce", "hurt", "--broker", p.Gateway)
		r = troupe(t, "", "consume", "hurt", "--accept-gaps", "--until", "end", "--format", `%o\n`, "--broker", p.Gateway)
		lines := strings.Fields(r.out)
		if last, err := strconv.Atoi(lines[len(lines)-1]); err != nil || last < 4 {
			t.Errorf("%s: the next record got an offset that was used: %q (%v)", name, lines, err)
		}
		if err := p.Drain(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestRepairIsLeftToPeers checks that nothing is discarded from a damaged log that has other
// replicas, and that the error says that the broker will repair it.
func TestRepairIsLeftToPeers(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	members := cluster(t, 3)
	at := "--broker=" + members[0].Gateway
	must(t, "", "topic", "create", "pets", "--replicas", "3", at)
	must(t, "cat\n", "produce", "pets", at)
	for _, topic := range []string{"__catalog", "pets"} {
		awaitTopic(t, members[0].Gateway, topic, "three replicas that have caught up", fullyInSync)
	}
	damaged := members[2]
	if err := damaged.Drain(); err != nil {
		t.Fatal(err)
	}
	data := filepath.Join(damaged.directory, "data")
	flip(t, data, "cat")
	want := "troupe: pets/0: other replicas may still have the lost data; nothing was changed; " +
		"start the broker to repair the log from the other replicas, then check it with `troupe cluster verify pets/0`; " +
		"if the other replicas are damaged or lost too, use `troupe partition recover pets/0 --accept-loss`\n"
	got := troupe(t, "", "log", "repair", data, "--partition", "pets/0", "--accept-loss")
	if diff := cmp.Diff(result{code: cli.ExitFailed, problems: want}, got, cmp.AllowUnexported(result{})); diff != "" {
		t.Error(diff)
	}
}

// TestCatalogIsNotGivenUp checks that catalog entries are not discarded, because the IDs that they
// assigned could be reused.
func TestCatalogIsNotGivenUp(t *testing.T) {
	t.Parallel()
	directory := damagedLog(t)
	data := filepath.Join(directory, "data")
	log := filepath.Join(data, "replicas", "t1-p0-r1")
	if err := os.Truncate(filepath.Join(log, fmt.Sprintf("%020d", 2)), 50); err != nil {
		t.Fatal(err)
	}
	checkpoints, err := filepath.Glob(filepath.Join(log, "checkpoint-*"))
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(checkpoints)
	newest := checkpoints[len(checkpoints)-1]
	content, err := os.ReadFile(newest)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(newest); err != nil {
		t.Fatal(err)
	}
	if r := troupe(t, "", "log", "repair", log, "--accept-loss"); r.code != cli.ExitFailed || !strings.Contains(r.problems, "IDs to be reused") {
		t.Errorf("exit %d\n%s%s", r.code, r.out, r.problems)
	}
	// No state is lost if a checkpoint covers all lost entries.
	if err := os.WriteFile(newest, content, 0o640); err != nil {
		t.Fatal(err)
	}
	r := troupe(t, "", "log", "repair", log, "--accept-loss", "--output", "json")
	var report struct{ Logs []struct{ Repaired bool } }
	if err := json.Unmarshal([]byte(r.out), &report); err != nil || r.code != cli.ExitOK || len(report.Logs) != 1 || !report.Logs[0].Repaired {
		t.Errorf("exit %d, %v\n%s%s", r.code, err, r.out, r.problems)
	}
}
