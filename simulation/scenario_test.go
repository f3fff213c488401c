package simulation

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"troupe/simulation/tier"
)

func scenarioFiles(t testing.TB) []string {
	t.Helper()
	files, err := filepath.Glob("scenarios/*.txt")
	must(t, err)
	if len(files) < 10 {
		t.Fatalf("there are %d scenarios", len(files))
	}
	return files
}

func readScenario(t testing.TB, file string) *Scenario {
	t.Helper()
	text, err := os.ReadFile(file)
	must(t, err)
	s, err := ParseScenario(file, string(text))
	must(t, err)
	return s
}

// TestScenarios runs each named regression twice with its own seed, which must give the same hash,
// and once with another seed, which must pass too. The short tier runs each once.
func TestScenarios(t *testing.T) {
	files := scenarioFiles(t)
	for _, file := range files {
		readScenario(t, file)
	}
	if !apart(t) {
		return
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			s := readScenario(t, file)
			first := s.Run(nil)
			if first.Violation != nil {
				t.Errorf("%v\nreplay: %s", first.Violation, first.Replay())
			}
			if tier.Reduced() {
				return
			}
			if second := s.Run(nil); first.Hash != second.Hash {
				t.Errorf("hash %s, then %s", first.Hash, second.Hash)
			}
			s.Seed++
			if r := s.Run(nil); r.Violation != nil {
				t.Errorf("%v\nreplay: %s", r.Violation, r.Replay())
			}
		})
	}
}

// TestScenarioTellsWhatIsNotSo checks that a failed line ends the run, and that the error names it.
func TestScenarioTellsWhatIsNotSo(t *testing.T) {
	for _, c := range []struct{ lines, want string }{
		{"0s expect leader orders is not leader", "x:3: 0s expect leader orders is not leader: broker-"},
		{"1s unplug all\n1s expect writes orders within 2s", "x:4: 1s expect writes orders within 2s: 0 of 1 new batches were acknowledged"},
		{"0s expect no-write orders for 5s", "1 of 1 new batches were acknowledged"},
		{"0s expect mark hole-filled within 1s", "the simulation did not reach the marked code path"},
		{"0s kill a\n1s kill a", "x:4: 1s kill a: broker-a is down"},
		{"0s start a", "broker-a is already running"},
		{"0s corrupt a orders flip", "kill, unplug or stop it first"},
		{"0s resume b", "broker-b is not paused"},
		{"0s kill a,b\n1s wipe c", "would lose its quorum"},
		{"0s kill b\n0s expect up all within 3s", "broker-b is down"},
		{"0s kill leader,follower\n5s kill leader", "orders/0 has no leader"},
		{"0s partition a,b from b,c", "broker-b cannot be on both sides of the network partition"},
		{"0s drain a", "x:3: 0s drain a: only 2 brokers would remain, which is too few for the replication factor of orders"},
		{"0s decommission a", "replication factor of orders; start another broker first"},
		{"0s join a", "broker-a is already in the cluster"},
		{"0s join d\n0s unplug d\n0s expect gone d", "broker-d is still in the cluster"},
		{"0s drain a undo", "broker-a is not being drained"},
		{"0s assign orders a,b", "x:3: 0s assign orders a,b: partition t16/0: invalid replication factor 2: must be 1, 3 or 5"},
		{"0s expect replicas orders on a within 1s", "broker-b has a replica of orders/0"},
		{"0s expect empty a within 1s", "broker-a has replicas of __catalog, orders"},
		{"0s kill a,b\n0s expect balanced within 1s", "no broker has"},
	} {
		s, err := ParseScenario("x", "brokers 3\ntopic orders\n"+c.lines)
		must(t, err)
		r := s.Run(nil)
		if r.Violation == nil || r.Violation.Invariant != "scenario" || !strings.Contains(r.Violation.Evidence, c.want) {
			t.Errorf("%s\nis told as %v, want %q", c.lines, r.Violation, c.want)
		}
	}
}

// TestScenarioOfTwo checks that two brokers work with a replication factor of 1.
func TestScenarioOfTwo(t *testing.T) {
	s, err := ParseScenario("x", "brokers 2\ntopic orders\n0s expect writes orders within 5s")
	must(t, err)
	for range 5 { // some of these seeds would take a broker away permanently
		if r := s.Run(nil); r.Violation != nil {
			t.Error(r.Violation)
		}
		s.Seed++
	}
}

func TestScenarioIsRefused(t *testing.T) {
	for _, c := range []struct {
		text string
		line int
		want string
	}{
		{"", 0, "no events"},
		{"brokers 3\n# only a remark", 2, "no events"},
		{"brokers 0", 1, "a number from 1 to 7 (usage: brokers NUMBER)"},
		{"brokers 3 4", 1, `unexpected "4"`},
		{"brokrs 3", 1, "closest match: brokers"},
		{"topic t\nbrokers 3", 2, "must come before the first topic"},
		{"topic t replicas 2", 1, "from 1 to 1"},
		{"brokers 3\ntopic t replicas 2", 2, "replication factor 2: must be 1, 3 or 5"},
		{"topic T", 1, "invalid topic name"},
		{"topic t\ntopic t", 2, `topic "t" already exists`},
		{"0s heal\nbrokers 3", 2, "must come before the first event"},
		{"2s heal\n1s heal", 2, "earlier than 2s on line 1"},
		{"2x heal", 1, `invalid value "2x" for time`},
		{"-2s heal", 1, "must start with a time"},
		{"0s kil a", 1, "closest match: kill"},
		{"0s", 1, `unknown action ""`},
		{"0s kill", 1, "usage: kill (BROKER[,BROKER]|all)"},
		{"0s kill b", 1, `unknown broker "b": must be a,`},
		{"0s kill leader", 1, "has no topic"},
		{"brokers 3\n0s kill a,,b", 2, `unknown broker ""`},
		{"0s name a a", 1, "invalid broker name"},
		{"0s kill first", 1, "defined earlier with `name`"},
		{"topic t\n0s produce t", 2, `missing "every DURATION"`},
		{"topic t\n0s produce u every 1s", 2, `unknown topic "u"`},
		{"topic t\n0s produce t/1 every 1s", 2, "it has 1, numbered from 0"},
		{"topic t\n0s corrupt a t bend", 2, `expected "flip", "zero" or "cut"`},
		{"brokers 2\n0s partition a with b", 2, `expected "from" or "to"`},
		{"brokers 2\n0s partition rest to rest", 2, `only one side of the network partition can be "rest"`},
		{"0s kill b\n1s join b", 1, `unknown broker "b"`},
		{"0s join h", 1, `unknown broker "h"`},
		{"0s drain a undone", 1, "usage: drain BROKER[,BROKER] [undo]"},
		{"topic t\n0s assign t", 2, "usage: assign TOPIC[/PARTITION] BROKER"},
		{"topic t\n0s expect replicas t a", 2, `missing "on BROKER"`},
		{"0s expect peace", 1, "unknown condition"},
		{"0s expect mark hole-filed", 1, "closest match: hole-filled"},
		{"topic t\n0s expect leader t within", 2, "for timeout"},
		{strings.Repeat("#", maxLineBytes+1), 1, "at most"},
	} {
		_, err := ParseScenario("x.txt", c.text)
		if !errors.Is(err, ErrScenario) || !strings.Contains(err.Error(), fmt.Sprintf("x.txt:%d: ", c.line)) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q is told as %v, want line %d and %q", c.text, err, c.line, c.want)
		}
	}
}

// TestScenariosUseEverything checks that the scenarios use every verb and condition.
func TestScenariosUseEverything(t *testing.T) {
	used := map[string]bool{}
	for _, file := range scenarioFiles(t) {
		text, err := os.ReadFile(file)
		must(t, err)
		for _, word := range strings.Fields(string(text)) {
			used[word] = true
		}
	}
	for name := range verbs {
		if !used[name] {
			t.Errorf("no scenario says %q", name)
		}
	}
	for name := range conditions {
		if !used[name] {
			t.Errorf("no scenario expects %q", name)
		}
	}
}

// FuzzScenario checks that an invalid scenario is rejected with an existing line number.
func FuzzScenario(f *testing.F) {
	for _, file := range scenarioFiles(f) {
		text, err := os.ReadFile(file)
		must(f, err)
		f.Add(string(text))
	}
	f.Add("brokers 3\ntopic t partitions 2\n1s partition a,b from rest\n2s expect leader t/1 is not leader within 3s")
	where := regexp.MustCompile(`^scenario x:(\d+): `)
	f.Fuzz(func(t *testing.T, text string) {
		s, err := ParseScenario("x", text)
		if err == nil {
			if len(s.lines) == 0 || len(s.lines) > maxLines || s.brokers < 1 || s.brokers > maxBrokers || len(s.topics) > maxTopics {
				t.Fatalf("%q is read as %+v", text, s)
			}
			return
		}
		found := where.FindStringSubmatch(err.Error())
		if !errors.Is(err, ErrScenario) || found == nil {
			t.Fatalf("%q is told as %v", text, err)
		}
		if n, _ := strconv.Atoi(found[1]); n > strings.Count(text, "\n")+1 {
			t.Fatalf("%q has no line %d: %v", text, n, err)
		}
	})
}
