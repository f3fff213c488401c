package simulation

import (
	"cmp"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// change is a piece of a source file that a planted bug replaces. The piece must occur exactly once.
type change struct{ file, from, to string }

// bug is what is planted, and what finds it.
type bug struct {
	name    string
	changes []change
	found   []string
	nodes   string // how many brokers; "": each seed draws it
	length  string // of the runs, for what needs a rare fault; "": 20s
	faults  string // which kinds of fault happen; "": all
	disk    string // where logs are kept; "": on the twin's
	// compaction is set if the bug needs compacted topics. Otherwise no seed has any.
	compaction bool
	// transactions is set if the bug needs transactional clients. Otherwise no seed has any.
	transactions bool
	// queues is set if the bug needs work queues. Otherwise no seed has any.
	queues bool
	// seed is where the search starts if transactions or queues is set. There is then only one search.
	seed int
	// scenario, if set, is run with different seeds instead of random faults and load.
	scenario string
}

// The bugs of one broker: each takes away something that the promises rest on, and must be found by one of the named invariants within 50
// seeds, on three ranges of them. They exist only in an overlay, never in a file of the repository. What is changed lies in functions.
var planted = []bug{
	{
		name:    "acknowledge before fsync",
		changes: []change{{"actors/storage.go", "if err := log.Sync(); err != nil {", "if err := error(nil); err != nil {"}},
		// Where the power goes before any client is acknowledged, the catalog itself is lost and the broker cannot start.
		found: []string{"ack-before-durable", "not-live"},
	},
	{
		name: "believe the torn tail",
		changes: []change{{"wal/repair.go", "v.Torn = walked.bytesAfter(v)",
			"v.Segment = len(segments) - 1; v.At = len(segments[v.Segment].Bytes)"}},
		found: []string{"false-damage", "leader-completeness"},
	},
	{
		name:    "no check of sequences",
		changes: []change{{"partitions/append.go", "v, err := r.producer(h.Producer).checkSequence(h)", "v, err := sequenceResult{}, error(nil)"}},
		found:   []string{"replica: a producer's sequences must be consecutive"},
	},
	{
		name: "no check of sequences, seen only by clients",
		changes: []change{
			{"partitions/append.go", "v, err := r.producer(h.Producer).checkSequence(h)", "v, err := sequenceResult{}, error(nil)"},
			{"simulation/broker.go", "Check: true, Watch: b.logs.watch", "Check: false"},
		},
		found: []string{"duplicate"},
	},
	{
		name: "an unknown outcome told as not done",
		changes: []change{{"gateway/exchange/codes.go", "			return c.Code, c.Sentinel\n",
			"			if c.Code == protocol.CodeOutcomeUnknown {\n				return protocol.CodeNotReady, c.Sentinel\n			}\n			return c.Code, c.Sentinel\n"}},
		found: []string{"aborted-read"},
	},
	{
		name: "an expectation that is only a lower bound",
		changes: []change{{"partitions/append.go", "p.ExpectEnd != NoExpectation && p.ExpectEnd != r.leading.next",
			"p.ExpectEnd != NoExpectation && p.ExpectEnd > r.leading.next"}},
		found: []string{"expectation-ignored"},
	},
	{
		name:    "serve a damaged log without saying so",
		changes: []change{{"partitions/quarantine.go", "	a.Verified = true\n	until :=", "	a.Err = nil\n	until :="}},
		// A log that lost its end ends earlier than clients know, and does not say why.
		found: []string{"damage-hidden", "watermark-fell"},
		nodes: "1",
	},
	{
		name:    "wal does not sync its segments",
		changes: []change{{"wal/log.go", "if err := l.tail.Sync(); err != nil {", "if err := error(nil); err != nil {"}},
		found:   []string{"ack-before-durable", "not-live"},
		disk:    "real",
	},
	{
		name:    "a session that keeps an old security",
		changes: []change{{"gateway/access/identity.go", "perms != nil && perms.of == s && perms.user == user", "perms != nil && perms.user == user"}},
		found:   []string{"rights-outlive-deletion"},
	},
	{
		name:    "a partition that advances does not wake the fetch that waits for it",
		changes: []change{{"gateway/exchange/fetch_set.go", "f != nil && f.stage == fetchWaiting {", "f != nil && false {"}},
		found:   []string{"wake-lost"},
		nodes:   "1", length: "5s", faults: "none",
	},
	{
		name:    "a syncfs that failed counts",
		changes: []change{{"wal/group_sync.go", "if failed != nil {", "if false {"}},
		found:   []string{"ack-before-durable"},
		disk:    "real",
	},
}

// flags returns the simulator's flags for the runs that find the bug.
func (b bug) flags() []string {
	if b.scenario != "" {
		return []string{"--scenario", filepath.Join("scenarios", b.scenario+".txt")}
	}
	mode := CompactionNever
	if b.compaction {
		mode = CompactionAlways
	}
	transactions := TransactionsNever
	if b.transactions {
		transactions = TransactionsAlways
	}
	queues := QueuesNever
	if b.queues {
		queues = QueuesAlways
	}
	return []string{
		"--nodes", cmp.Or(b.nodes, "0"), "--length", cmp.Or(b.length, "20s"), "--disk", cmp.Or(b.disk, "twin"),
		"--faults", cmp.Or(b.faults, "all"), "--compaction", string(mode), "--transactions", string(transactions),
		"--queues", string(queues),
	}
}

// everyPlanted is set by `make planted`: then all bugs are looked for, on all ranges of seeds. Otherwise on one range, and only
// those of one broker and the ones that show soonest.
const everyPlanted = "TROUPE_PLANTED"

func TestPlantedBugsAreFound(t *testing.T) {
	if testing.Short() {
		t.Skip("builds the simulator with bugs")
	}
	bugs, ranges := slices.Concat(planted, plantedAmongSeveral), []string{"0"}
	cleanSeeds := "3"
	if os.Getenv(everyPlanted) != "" {
		bugs, ranges = slices.Concat(bugs, plantedInReplicas, plantedInKafka, plantedInRetention, plantedInGroups, plantedInCompaction, plantedInTransactions, plantedInJournal, plantedInQueues), []string{"0", "1000", "2000"}
		cleanSeeds = "10"
	}
	binary := plant(t)
	// What is found with a bug must not be found without.
	if out, err := exec.Command(binary, "--seeds", cleanSeeds, "--length", "20s", "--jobs", "2").CombinedOutput(); err != nil {
		t.Fatalf("without any bug: %v\n%s", err, out)
	}
	for _, bug := range bugs {
		t.Run(bug.name, func(t *testing.T) {
			t.Parallel()
			if bug.transactions || bug.queues {
				find(t, binary, strconv.Itoa(bug.seed), bug)
				return
			}
			for _, from := range ranges {
				find(t, binary, from, bug)
			}
		})
	}
}

// find demands that 150 seeds from a given one on find the bug, by one of the named invariants. What else goes wrong on the way, a
// crash above all, does not count.
func find(t *testing.T, binary, from string, b bug) {
	t.Helper()
	run := exec.Command(binary, append(b.flags(), "--seed", from, "--seeds", "150", "--jobs", "1", "--json")...)
	run.Env = append(os.Environ(), plantedBug+"="+b.name)
	out, err := run.StdoutPipe()
	must(t, err)
	// Only the command and its workers hold this pipe, so it closes when the last of them has exited.
	alive, held, err := os.Pipe()
	must(t, err)
	run.Stderr = held
	must(t, run.Start())
	must(t, held.Close())
	ended := make(chan error)
	go func() {
		_, err := io.Copy(io.Discard, alive)
		ended <- err
	}()
	defer func() {
		_ = run.Process.Kill()
		_ = run.Wait()
		must(t, <-ended)
	}()
	others := map[string]int{}
	for reports := json.NewDecoder(out); ; {
		var r Report
		if err := reports.Decode(&r); err != nil {
			t.Fatalf("150 seeds from %s do not find the bug by one of %q; found were %v (%v)", from, b.found, others, err)
		}
		if v := r.Violation; v != nil {
			if slices.ContainsFunc(b.found, func(by string) bool { return strings.HasPrefix(v.Invariant, by) }) {
				t.Logf("seed %d: %v", r.Seed, v)
				return
			}
			others[v.Invariant]++
		}
	}
}

// plantedBug names the bug, in the environment, that a simulator built by plant has. Without it there is none.
const plantedBug = "TROUPE_PLANTED_BUG"

// plant builds one simulator for all bugs, because a build for each would recompile half of it. Each
// function that a bug changes begins with its buggy version, which runs only if that bug is selected.
func plant(t *testing.T) string {
	t.Helper()
	root, err := filepath.Abs("..")
	must(t, err)
	directory := t.TempDir()
	sources, variants := map[string]string{}, map[string]map[int]string{} // by file; variants also by the function's number
	for _, b := range slices.Concat(planted, plantedAmongSeveral, plantedInReplicas, plantedInKafka, plantedInRetention, plantedInGroups, plantedInCompaction, plantedInTransactions, plantedInJournal, plantedInQueues) {
		changed := map[string]string{}
		for _, c := range b.changes {
			if sources[c.file] == "" {
				source, err := os.ReadFile(filepath.Join(root, filepath.FromSlash(c.file)))
				must(t, err)
				sources[c.file], variants[c.file] = string(source), map[int]string{}
			}
			source := cmp.Or(changed[c.file], sources[c.file])
			if n := strings.Count(source, c.from); n != 1 {
				t.Fatalf("%s contains %q %d times: the planted bug must follow the code", c.file, c.from, n)
			}
			changed[c.file] = strings.Replace(source, c.from, c.to, 1)
		}
		for file, source := range changed {
			before, after := functions(t, sources[file]), functions(t, source)
			differ := 0
			for i, f := range after {
				if f.body != before[i].body {
					differ++
					variants[file][i] += fmt.Sprintf("if plantedBug == %q {%s\n%s}\n", b.name, f.body, f.end)
				}
			}
			if differ == 0 {
				t.Fatalf("%s: what is changed of %s lies in no function", b.name, file)
			}
		}
	}
	overlay := struct{ Replace map[string]string }{map[string]string{}}
	put := func(file, source string) {
		at := filepath.Join(directory, strings.ReplaceAll(file, "/", "_"))
		must(t, os.WriteFile(at, []byte(source), 0o600))
		overlay.Replace[filepath.Join(root, filepath.FromSlash(file))] = at
	}
	for file, source := range sources {
		all := functions(t, source)
		for i, f := range slices.Backward(all) {
			source = source[:f.at] + variants[file][i] + source[f.at:]
		}
		put(file, source)
		name, _, _ := strings.Cut(source[strings.Index(source, "\npackage ")+1:], "\n")
		put(path.Join(path.Dir(file), "planted_bug.go"), name+"\n\nimport \"os\"\n\nvar plantedBug = os.Getenv(\""+plantedBug+"\")\n")
	}
	b, err := json.Marshal(overlay)
	must(t, err)
	list := filepath.Join(directory, "overlay.json")
	must(t, os.WriteFile(list, b, 0o600))
	binary := filepath.Join(directory, "troupe-sim")
	build := exec.Command("go", "build", "-ldflags=-s", "-overlay", list, "-o", binary, "./cmd/troupe-sim")
	build.Dir = root
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build with the bugs: %v\n%s", err, out)
	}
	return binary
}

// function is the inside of one: its text, where that begins in the file, and what ends it early.
type function struct {
	body string
	at   int
	end  string
}

// functions are those of a source file, in order.
func functions(t *testing.T, source string) (all []function) {
	t.Helper()
	files := token.NewFileSet()
	parsed, err := parser.ParseFile(files, "", source, parser.SkipObjectResolution)
	must(t, err)
	for _, d := range parsed.Decls {
		f, ok := d.(*ast.FuncDecl)
		if !ok {
			continue
		}
		from, to := files.Position(f.Body.Lbrace).Offset+1, files.Position(f.Body.Rbrace).Offset
		end := "" // one with results ends with a return of its own
		if f.Type.Results == nil {
			end = "return\n"
		}
		all = append(all, function{source[from:to], from, end})
	}
	return all
}
