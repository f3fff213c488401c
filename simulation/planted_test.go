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

	"troupe/simulation/testenv"
)

// change replaces the text from with to in a source file. from must occur exactly once.
type change struct{ file, from, to string }

// bug is a planted bug and the runs that must find it. found lists prefixes of the names of the
// invariants that may report it.
type bug struct {
	name    string
	changes []change
	found   []string
	nodes   string // the number of brokers; "": each seed draws it
	length  string // the length of each run, longer for a bug that needs a rare fault; "": 20s
	faults  string // the enabled fault kinds; "": all
	disk    string // the log storage; "": the twin
	// workloads names those that the bug needs, separated by spaces. No seed has the others.
	workloads string
	// seed is where the search starts if it needs a workload other than compaction. There is then only
	// one search.
	seed int
	// scenario, if set, is run with different seeds instead of random faults and load.
	scenario string
}

// planted lists bugs that a single broker can have. Each removes something that a guarantee depends
// on, and must violate one of its named invariants within 150 seeds. Bugs exist only in a build
// overlay, never in the repository's files. Every change must be inside a function body.
var planted = []bug{
	{
		name:    "acknowledge before fsync",
		changes: []change{{"actors/storage.go", "if err := log.Sync(); err != nil {", "if err := error(nil); err != nil {"}},
		// If the power fails before any write is acknowledged, the catalog itself is lost and the
		// broker cannot start.
		found: []string{"ack-before-durable", "not-live"},
	},
	{
		name: "believe the torn tail",
		changes: []change{{"wal/internal/format/survey.go", "v.Torn = walked.BytesAfter(v)",
			"v.Segment = len(segments) - 1; v.At = len(segments[v.Segment].Bytes)"}},
		found: []string{"false-damage", "leader-completeness"},
	},
	{
		name:    "no check of sequences",
		changes: []change{{"partitions/replica/append.go", "v, err := checkSequence(r.producer(h.Producer), h)", "v, err := sequenceResult{}, error(nil)"}},
		found:   []string{"replica: a producer's sequences must be consecutive"},
	},
	{
		name: "no check of sequences, seen only by clients",
		changes: []change{
			{"partitions/replica/append.go", "v, err := checkSequence(r.producer(h.Producer), h)", "v, err := sequenceResult{}, error(nil)"},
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
		changes: []change{{"partitions/replica/append.go", "p.ExpectEnd != partitions.NoExpectation && p.ExpectEnd != r.leading.next",
			"p.ExpectEnd != partitions.NoExpectation && p.ExpectEnd > r.leading.next"}},
		found: []string{"expectation-ignored"},
	},
	{
		name:    "serve a damaged log without saying so",
		changes: []change{{"partitions/replica/quarantine.go", "	a.Verified = true\n	until :=", "	a.Err = nil\n	until :="}},
		// The log has lost its tail, so it ends before offsets that clients have seen, and returns
		// no error.
		found: []string{"damage-hidden", "watermark-fell"},
		nodes: "1",
	},
	{
		name:    "wal does not sync its segments",
		changes: []change{{"wal/log.go", "if err := l.syncTail(); err != nil {", "if err := error(nil); err != nil {"}},
		found:   []string{"ack-before-durable", "not-live"},
		disk:    "real",
	},
	{
		name:    "a session that keeps an old security",
		changes: []change{{"gateway/access/identity.go", "perms != nil && perms.of == s && perms.user == user", "perms != nil && perms.user == user"}},
		found:   []string{"rights-outlive-deletion"},
	},
	{
		name:    "the native port ignores a token's expiry",
		changes: []change{{"gateway/native/authenticate.go", "!s.identity.HasCredential() || row != nil && row.beforeLogin", "true"}},
		found:   []string{"token-outlived"},
		nodes:   "1", length: "2s", faults: "none",
	},
	{
		name:    "the Kafka port ignores a token's expiry",
		changes: []change{{"gateway/kafka/login.go", "c.api.beforeLogin || !s.cfg.Identity.HasCredential()", "true"}},
		found:   []string{"token-outlived"},
		nodes:   "1", length: "2s", faults: "none",
	},
	{
		name: "a new token does not extend the session",
		changes: []change{{"gateway/access/login.go", "		i.user.Store(user)\n",
			"		if user.token != nil && before.token != nil {\n			user.token.ends = before.token.ends\n		}\n		i.user.Store(user)\n"}},
		found: []string{"token-renewal"},
		nodes: "1", length: "2s", faults: "none",
	},
	{
		name:    "a partition that advances does not wake the fetch that waits for it",
		changes: []change{{"gateway/exchange/fetch_set.go", "f != nil && f.stage == fetchWaiting {", "f != nil && false {"}},
		found:   []string{"wake-lost"},
		nodes:   "1", length: "5s", faults: "none",
	},
	{
		name: "a read from disk releases its buffers before the response is sent",
		changes: []change{{"partitions/replica/read.go", "a.Batches, a.Lease = batches, lease",
			"if a.Batches = batches; lease != nil {\ndefer lease.Release()\n}"}},
		found: []string{"damage-served", "false-damage"},
		nodes: "1", length: "5s", faults: "none", disk: "real",
	},
	{
		name: "a range that was read ahead is released before the response is sent",
		changes: []change{{"actors/read_ahead.go", "r.Answer.Batches, r.Answer.Lease = a.Batches, a.Lease",
			"r.Answer.Batches = a.Batches\na.Lease.Release()"}},
		found: []string{"damage-served", "false-damage"},
		nodes: "1", length: "10s", faults: "none",
	},
	{
		name:    "a syncfs that failed counts",
		changes: []change{{"wal/internal/fsys/group_sync.go", "if failed != nil {", "if false {"}},
		found:   []string{"ack-before-durable"},
		disk:    "real",
	},
}

// flags returns the simulator's flags for the runs that find the bug.
func (b bug) flags() []string {
	if b.scenario != "" {
		return []string{"--scenario", filepath.Join("scenarios", b.scenario+".txt")}
	}
	flags := []string{
		"--nodes", cmp.Or(b.nodes, "0"), "--length", cmp.Or(b.length, "20s"), "--disk", cmp.Or(b.disk, "twin"),
		"--faults", cmp.Or(b.faults, "all"),
	}
	for _, x := range workloads {
		flags = append(flags, "--"+x.name, "never")
	}
	for name := range strings.FieldsSeq(b.workloads) {
		flags = append(flags, "--"+name, "always")
	}
	return flags
}

// families lists all planted bugs.
var families = []struct {
	bugs []bug
	// quick names the one bug that is searched for without everyPlanted. If it is "", all are.
	quick string
}{
	{planted, ""},
	{plantedAmongSeveral, ""},
	{plantedInTiering, "aborted records are uploaded"},
	{plantedInClocks, "a time in the future is never repaired"},
	{plantedInFollowers, "a leader redirects to a follower in any rack"},
	{plantedInSleep, "notices are lost"},
	{plantedInUndeletion, "a deleted topic with records counts as empty"},
	{plantedInSchemas, "a registration ignores its revision"},
	{plantedInMirrors, "a mirror accepts writes before its cut-over"},
	{plantedInQueues, "a record gets one delivery too many"},
	{plantedInTransactions, "the stable offset is inclusive"},
	{plantedInCompaction, "a compacted segment is not fsynced"},
	{plantedInJournal, "acknowledge before the journal is synced"},
	{plantedInRetention, "retention applies under compact alone"},
	{plantedInGroups, "an omitted instance id means none"},
	{plantedInStreams, "a task is free before its owner has given it up"},
	{plantedInKeys, "an append by key overlooks uncommitted proposals"},
	{plantedInKafka, "Metadata names a dead leader that is missing from its list of brokers"},
	{plantedInRollbacks, "a follower does not compare its log with its leader's"},
	{plantedInDisasters, "a quarantined replica hides its damage from a fetch"},
	{plantedInReplicas, "a quorum is the leader's own disk"},
}

// plantedBugs returns all bugs, or only each family's quick ones.
func plantedBugs(all bool) (bugs []bug) {
	for _, f := range families {
		for _, b := range f.bugs {
			if all || f.quick == "" || f.quick == b.name {
				bugs = append(bugs, b)
			}
		}
	}
	return bugs
}

// everyPlanted is the environment variable that `make planted` sets to search for all bugs, in
// three ranges of seeds. Without it, the test searches one range for the quick ones.
const everyPlanted = "TROUPE_PLANTED"

func TestPlantedBugsAreFound(t *testing.T) {
	testenv.Long(t)
	all, ranges, cleanSeeds := os.Getenv(everyPlanted) != "", []string{"0"}, "3"
	if all {
		ranges, cleanSeeds = []string{"0", "1000", "2000"}, "10"
	}
	binary := plant(t)
	// Without a bug, no invariant may be violated.
	if out, err := exec.Command(binary, "--seeds", cleanSeeds, "--length", "20s", "--jobs", "2").CombinedOutput(); err != nil {
		t.Fatalf("without any bug: %v\n%s", err, out)
	}
	for _, bug := range plantedBugs(all) {
		t.Run(bug.name, func(t *testing.T) {
			t.Parallel()
			if bug.workloads != "" && bug.workloads != "compaction" {
				find(t, binary, strconv.Itoa(bug.seed), bug)
				return
			}
			for _, from := range ranges {
				find(t, binary, from, bug)
			}
		})
	}
}

// find requires that one of 150 seeds, starting at from, violates one of the bug's named
// invariants. Other failures, such as panics, do not count.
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

// plantedBug is the environment variable that selects a bug by name in a simulator built by plant.
// If it is not set, no bug is active.
const plantedBug = "TROUPE_PLANTED_BUG"

// plant builds one simulator for all bugs, because a build for each would recompile half of it. Each
// function that a bug changes begins with its buggy version, which runs only if that bug is selected.
func plant(t *testing.T) string {
	t.Helper()
	if plantedBinary == "" {
		directory, err := os.MkdirTemp("", "troupe-planted-")
		must(t, err)
		plantedBinary = filepath.Join(directory, "troupe-sim")
	}
	if _, err := os.Stat(plantedBinary); err != nil {
		buildWithBugs(t, plantedBinary)
	}
	return plantedBinary
}

// plantedBinary is the path of plant's simulator, or "" before its first call. TestMain removes it.
var plantedBinary string

// plantedSources returns the files that replace or add to the repository's, by their path in it.
func plantedSources(t *testing.T) map[string]string {
	t.Helper()
	sources, variants := map[string]string{}, map[string]map[int]string{} // by file; variants also by the function's index
	for _, b := range plantedBugs(true) {
		changed := map[string]string{}
		for _, c := range b.changes {
			if sources[c.file] == "" {
				source, err := os.ReadFile(filepath.Join("..", filepath.FromSlash(c.file)))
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
	files := map[string]string{}
	for file, source := range sources {
		all := functions(t, source)
		for i, f := range slices.Backward(all) {
			source = source[:f.at] + variants[file][i] + source[f.at:]
		}
		files[file] = source
		name, _, _ := strings.Cut(source[strings.Index(source, "\npackage ")+1:], "\n")
		files[path.Join(path.Dir(file), "planted_bug.go")] =
			name + "\n\nimport \"os\"\n\nvar plantedBug = os.Getenv(\"" + plantedBug + "\")\n"
	}
	return files
}

func buildWithBugs(t *testing.T, binary string) {
	t.Helper()
	root, err := filepath.Abs("..")
	must(t, err)
	directory := t.TempDir()
	overlay := struct{ Replace map[string]string }{map[string]string{}}
	for file, source := range plantedSources(t) {
		at := filepath.Join(directory, strings.ReplaceAll(file, "/", "_"))
		must(t, os.WriteFile(at, []byte(source), 0o600))
		overlay.Replace[filepath.Join(root, filepath.FromSlash(file))] = at
	}
	b, err := json.Marshal(overlay)
	must(t, err)
	list := filepath.Join(directory, "overlay.json")
	must(t, os.WriteFile(list, b, 0o600))
	build := exec.Command("go", "build", "-ldflags=-s", "-overlay", list, "-o", binary, "./cmd/troupe-sim")
	build.Dir = root
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build with the bugs: %v\n%s", err, out)
	}
}

// function describes a function body: its text, its offset in the file, and the statement that must
// follow a copy of the body so that it does not fall through.
type function struct {
	body string
	at   int
	end  string
}

// functions returns the bodies of a source file's functions, in order.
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
		end := "" // a function with results already ends in a terminating statement
		if f.Type.Results == nil {
			end = "return\n"
		}
		all = append(all, function{source[from:to], from, end})
	}
	return all
}
