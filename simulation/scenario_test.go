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

	"github.com/google/go-cmp/cmp"

	"troupe/simulation/testenv"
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
	testenv.Long(t)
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
			if testenv.Reduced() {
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
		{"0s expect no-write orders for 5s", "a new batch was acknowledged"},
		{"0s expect mark hole-filled within 1s", "the simulation did not reach the marked code path"},
		{"0s kill a,b\n1s wipe c", "would lose its quorum"},
		{"0s kill b\n0s expect up all within 3s", "broker-b is down"},
		{"0s kill leader,follower\n5s kill leader", "orders/0 has no leader"},
		{"0s partition a,b from b,c", "broker-b cannot be on both sides of the network partition"},
		{"0s drain a", "x:3: 0s drain a: only 2 brokers would remain, which is too few for the replication factor of orders"},
		{"0s decommission a", "replication factor of orders; start another broker first"},
		{"0s join d\n0s unplug d\n0s expect gone d", "broker-d is still in the cluster"},
		{"0s drain a undo", "broker-a is not being drained"},
		{"0s assign orders a,b", "x:3: 0s assign orders a,b: partition orders/0: invalid replication factor 2: must be 1, 3 or 5"},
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
		{"topic t replicas 3", 1, `needs at least 3 brokers, but the setting "brokers" is 1`},
		{"brokers 3\ntopic t replicas 2", 2, "replication factor 2: must be 1, 3 or 5"},
		{"topic a/b", 1, "invalid topic name"},
		{"topic __consumer_offsets", 1, "reserved"},
		{"topic " + strings.Repeat("t", 250), 1, "at most 249"},
		{"topic t\ntopic t", 2, `topic "t" already exists`},
		{"2s heal\n1s heal", 2, "earlier than 2s on line 1"},
		{"2x heal", 1, `invalid value "2x" for time`},
		{"-2s heal", 1, `invalid value "-2s" for time`},
		{"0s kil a", 1, "closest match: kill"},
		{"0s", 1, "missing action"},
		{"2 kill a", 1, "with a unit"},
		{"kill a", 1, `missing time: an action must start with a time, as in "2s kill a"`},
		{"0s brokers 3", 1, "remove the time"},
		{"replicas 3", 1, "belongs on the line of a topic"},
		{"0s crsh a", 1, "closest match: kill"},
		{"0s reboot a", 1, "closest match: restart"},
		{"0s frobnicate a", 1, "must be one of assign, clock"},
		{"brokers 2\n0s kill a b", 2, "separate brokers with commas"},
		{"topic orders\n0s consume Orders", 2, "closest match: orders"},
		{"topic t\n0s kill leadr", 2, "closest match: leader"},
		{"0s lose-responses shop for 1s", 1, "troupe-sim test"},
		{"only crash:1\n0s heal", 1, `needs the setting "random DURATION"`},
		{"random 1s\n0s heal", 2, "cannot have steps"},
		{"random 1s\ntopic t", 2, "the seed chooses it"},
		{"\x00\x01\x02binary\x00\x00\x00", 1, ""},
		{"0s kill", 1, "usage: kill (BROKER[,BROKER]|all)"},
		{"0s kill b", 1, `unknown broker "b" (the setting "brokers" is 1): must be a,`},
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
		{"0s kill a\n1s kill a", 2, "broker-a is down since line 1, but kill needs a broker that is running or paused"},
		{"topic t\n0s name old leader\n0s kill old\n1s kill old", 4, "old is down since line 3"},
		{"0s name one a\n0s kill one\n1s stop a", 3, "broker-a is down since line 2"},
		{"brokers 2\n0s kill all\n1s kill b", 3, "broker-b is down since line 2"},
		{"0s start a", 1, "broker-a is running"},
		{"0s start all", 1, "there is none"},
		{"topic t\n0s corrupt a t flip", 2, "corrupt needs a broker that is down"},
		{"0s resume a", 1, "resume needs a broker that is paused"},
		{"0s join a", 1, "join needs a broker that is not in the cluster"},
		{"topic t\n0s expect consumed t", 2, "checks nothing: no earlier line produces to t"},
		{"topic t\n0s produce t every 1s\n1s expect consumed t", 3, "no earlier line consumes t"},
		{"topic t partitions 2\n0s produce t/0 every 1s\n0s consume t\n1s expect consumed t/1", 4, "checks nothing"},
		{"topic t compacted\n0s expect compacted a t within 1s", 2, "checks nothing"},
		{"topic t\n0s expect no-write t", 2, "checks nothing"},
		{"topic t\n0s expect no-write t within 5s", 2, "checks nothing"},
		{"topic t\n0s expect writes t", 2, `missing "within DURATION"`},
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

// FuzzScenario checks that an invalid scenario is rejected with an existing line number, and that
// a valid one survives being written and read.
func FuzzScenario(f *testing.F) {
	for _, file := range scenarioFiles(f) {
		text, err := os.ReadFile(file)
		must(f, err)
		f.Add(string(text))
	}
	f.Add("brokers 3\ntopic t partitions 2\n1s partition a,b from rest\n2s expect leader t/1 is not leader within 3s")
	f.Add("\ufeffTOPIC Orders.v1 replicas=3\r\nNodes: 3\r\nat 2 s: CRASH broker-a, b for 1 min")
	f.Add("\xff\xfe0\x00s\x00 \x00h\x00e\x00a\x00l\x00")
	f.Add("seed 3\nrandom 1s\nonly crash:1\nonly crash:2-4\noperations none")
	f.Add("brokers 3\n1s isolate billing for 2s\n1s isolate a for 1s\n2s move-partitions billing for 1s")
	where := regexp.MustCompile(`^scenario x:(\d+): `)
	f.Fuzz(func(t *testing.T, text string) {
		if s, err := ParseHostedScenario("x", text); err == nil {
			checkRoundTrip(t, s, ParseHostedScenario)
		}
		s, err := ParseScenario("x", text)
		if err == nil {
			if s.random == nil && (len(s.lines) == 0 || len(s.lines) > maxLines || s.brokers < 1 || s.brokers > maxBrokers || len(s.topics) > maxTopics) {
				t.Fatalf("%q is read as %+v", text, s)
			}
			checkRoundTrip(t, s, ParseScenario)
			return
		}
		found := where.FindStringSubmatch(err.Error())
		if !errors.Is(err, ErrScenario) || found == nil {
			t.Fatalf("%q is told as %v", text, err)
		}
		if n, _ := strconv.Atoi(found[1]); n > strings.Count(text, "\n")+strings.Count(text, "\r")+1 {
			t.Fatalf("%q has no line %d: %v", text, n, err)
		}
	})
}

// checkRoundTrip checks that a scenario's text parses to the same steps, on the lines that
// WithSteps predicts.
func checkRoundTrip(t *testing.T, s *Scenario, parse func(name, text string) (*Scenario, error)) {
	t.Helper()
	again, err := parse("x", s.String())
	if err != nil && strings.Contains(err.Error(), "a line must be at most") {
		return // the padding after the time has made it too long
	}
	if err != nil || again.String() != s.String() {
		t.Fatalf("%q is read back as %q, %v", s, again, err)
	}
	if diff := cmp.Diff(again.Steps(), s.WithSteps(s.Steps()).Steps()); diff != "" {
		t.Fatalf("%q (-parsed +WithSteps):\n%s", s, diff)
	}
}
