package simulation

import (
	"encoding/binary"
	"errors"
	"regexp"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"troupe/simulation/internal/fault"

	"github.com/google/go-cmp/cmp"
)

func parsed(t *testing.T, text string) *Scenario {
	t.Helper()
	s, err := ParseScenario("x", text)
	must(t, err)
	return s
}

func asUTF16(text string, order binary.AppendByteOrder) string {
	var b []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		b = order.AppendUint16(b, unit)
	}
	return string(b)
}

func TestScenarioEncodings(t *testing.T) {
	const text = "# café\nbrokers 3\ntopic orders\n\n1s kill a\n"
	windows := strings.ReplaceAll(text, "\n", "\r\n")
	for name, saved := range map[string]string{
		"BOM": "\ufeff" + text, "CRLF": windows, "CR": strings.ReplaceAll(text, "\n", "\r"),
		"UTF-16LE": asUTF16("\ufeff"+windows, binary.LittleEndian), "UTF-16BE": asUTF16("\ufeff"+text, binary.BigEndian),
		"Latin-1":         strings.ReplaceAll(text, "é", "\xe9"),
		"no-break spaces": strings.ReplaceAll(text, " ", "\u00a0"),
	} {
		s, err := ParseScenario("x", saved)
		if err != nil || s.String() != parsed(t, text).String() || s.Steps()[0].Line != 5 {
			t.Errorf("%s: got %q, %v", name, s, err)
		}
	}
}

// TestScenarioSpellings checks that other spellings give the very same run.
func TestScenarioSpellings(t *testing.T) {
	want := parsed(t, "brokers 3\ntopic t partitions 2 replicas 1\n0s name old a\n100ms kill old,c\n1s start old,c").Run(nil)
	got := parsed(t, `TOPIC "t" Replication-Factor=1 PARTITIONS 2
0S NAME Old A
at 100 ms: CRASH OLD , Broker-C
1 second start all
Nodes: 3`).Run(nil)
	if got.Hash != want.Hash || got.Violation != nil {
		t.Errorf("got hash %s and %v, want %s", got.Hash, got.Violation, want.Hash)
	}
}

// The simulator's own workloads give a meaning to some prefixes, which must not affect a scenario.
func TestScenarioTopicNames(t *testing.T) {
	text, steps := "", ""
	for _, name := range []string{"Orders.v1", "2024_events", "__mine", "txn-log", "queue-dead", strings.Repeat("t", 249)} {
		text += "topic " + name + "\n"
		steps += "0s consume " + name + "\n0s expect writes " + name + " within 5s\n0s expect consumed " + name + " within 5s\n"
	}
	if r := parsed(t, text+steps).Run(nil); r.Violation != nil {
		t.Error(r.Violation)
	}
}

func TestScenarioReportsAllErrors(t *testing.T) {
	_, err := ParseScenario("x", `0s produce orders every 5
brokers three
topic orders replicas 2
1s kill c
2s kill c
3s expect consumed order
3s name old ledaer
4s kill old`)
	var lines []string
	for _, found := range regexp.MustCompile(`(?m)^scenario x:(\d+): `).FindAllStringSubmatch(err.Error(), -1) {
		lines = append(lines, found[1])
	}
	if diff := cmp.Diff([]string{"1", "2", "3", "5", "6", "7"}, lines); diff != "" {
		t.Errorf("lines (-want +got):\n%s\n%v", diff, err)
	}
	_, err = ParseScenario("x", strings.Repeat("nonsense\n", maxProblems+5))
	if strings.Count(err.Error(), "\n") != maxProblems || !strings.HasSuffix(err.Error(), "5 more invalid lines") {
		t.Errorf("got %v", err)
	}
}

// The outline must not reject what some run could execute.
func TestScenarioMayBePossible(t *testing.T) {
	for _, steps := range []string{
		"0s kill leader\n1s start a",
		"0s kill leader\n5s kill leader",
		"0s kill a for 1s\n2s kill a\n3s start a",
		"0s name old leader\n0s kill old\n1s start all\n2s kill old",
		"0s name old leader\n0s kill old\n1s start a\n2s kill old",
		"0s name old leader\n0s kill old\n5s name old leader\n5s kill old",
		"0s kill a for 1s\n0s name old leader\n0s kill old\n2s kill old",
		"0s kill a\n1s restart a\n2s kill a",
		"0s join d\n1s decommission d\n9s join d",
	} {
		parsed(t, "brokers 3\ntopic t\n"+steps)
	}
}

func TestScenarioMistakeIsNoFailure(t *testing.T) {
	for _, c := range []struct {
		steps   string
		mistake bool
	}{
		{"0s kill leader\n0s kill a", true},
		{"0s kill a\n0s expect up a within 1s", false},
		// The catalog has lost its quorum, so only the running producer can write.
		{"brokers 3\ntopic u replicas 1 compacted\n0s produce u every 100ms through a\n5s kill b,c\n6s expect no-write u for 3s", false},
		// Nothing has been acknowledged yet, so nothing is missing either.
		{"0s consume t\n0s produce t every 1s\n0s expect consumed t", false},
	} {
		r := parsed(t, "topic t\n"+c.steps).Run(nil)
		if r.Step == nil || r.Step.Line != strings.Count(c.steps, "\n")+2 || r.Mistake != c.mistake {
			t.Errorf("%q: step %v, mistake %v, violation %v", c.steps, r.Step, r.Mistake, r.Violation)
		}
	}
}

func TestFaultsEndByThemselves(t *testing.T) {
	s := parsed(t, `brokers 3
topic t
0s isolate a,b for 1s
0s partition a from b for 1s
0s expect no-write t for 900ms
1s expect writes t within 10s
1s pause all for 1s
1s expect no-write t for 900ms
1s expect writes t within 10s
1s fill all for 1s
1s expect no-write t for 900ms
1s expect writes t within 20s
1s unplug a for 30s`)
	if r := s.Run(nil); r.Violation != nil || r.Length < 30*time.Second {
		t.Errorf("the run took %v: %v", r.Length, r.Violation)
	}
}

func TestHostedScenario(t *testing.T) {
	s, err := ParseHostedScenario("x", "brokers 3\n1s CRASH Billing for 2s\n1s crash a for 1s\n2s isolate leaderboard for 1s\n"+
		"3s stop a for 1s\n3s stop x for 1s\n5s crash x after 2 effects for 1s")
	must(t, err)
	want := []*ProcessFault{
		{"crash", "Billing", 2 * time.Second, 0}, nil, {"isolate", "leaderboard", time.Second, 0},
		nil, {"stop", "x", time.Second, 0}, {"crash", "x", time.Second, 2},
	}
	for i, step := range s.Steps() {
		if diff := cmp.Diff(want[i], step.Process); diff != "" {
			t.Errorf("%v (-want +got):\n%s", step, diff)
		}
	}
	for text, want := range map[string]string{
		"1s crash billing": `missing "for DURATION"`, "topic t\n0s consume t": "built-in clients", "random 1s": "built-in clients",
		"1s crash x after 0 effects for 1s": "from 1 to 1000", "1s crash x after 2 for 1s": `missing "effects"`,
		"1s lose-responses a for 1s": "refers to a broker", "1s lose-response x for 1s": "closest match: lose-responses",
	} {
		if _, err := ParseHostedScenario("x", text); !errors.Is(err, ErrScenario) || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestReplayFileRepeatsTheRun(t *testing.T) {
	whole := Run(Config{Seed: 3, Nodes: 3, Length: time.Second, Compaction: CompactionNever, Queues: QueuesNever})
	c := configOf(whole)
	c.Choice = fault.Choice{Only: whole.Struck, Operations: whole.Done}
	for _, name := range []string{"producer-a", "producer-b"} { // a short run need not reach both
		delete(c.Choice.Operations, name)
	}
	want := Run(c)
	if got := parsed(t, want.ReplayFile()).Run(nil); got.Hash != want.Hash || got.Hash == whole.Hash {
		t.Errorf("got hash %s, want %s and not %s, from\n%s", got.Hash, want.Hash, whole.Hash, want.ReplayFile())
	}
}

// A scenario injects few kinds of fault, however many seeds run it.
func TestScenariosNeedNoCoverage(t *testing.T) {
	var set Set
	for range minCoverageRuns {
		set.Add(&Report{Scenario: "x"})
	}
	must(t, set.Err())
}
