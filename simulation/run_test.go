package simulation

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"troupe/gateway/access"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/internal/fault"
	"troupe/simulation/leaks"
	"troupe/simulation/oracle"
	"troupe/simulation/testenv"
)

// seeds returns how many seeds the tests run; `make sim` runs 500.
func seeds() uint64 {
	if testenv.Reduced() {
		return 5
	}
	return 15
}

func TestEveryPromiseIsKept(t *testing.T) {
	if !apart(t) {
		return
	}
	t.Run("twin", func(t *testing.T) { everyPromiseIsKept(t, seeds(), false) })
	t.Run("real disk", func(t *testing.T) { everyPromiseIsKept(t, seeds()/3, true) })
}

func everyPromiseIsKept(t *testing.T, seeds uint64, realDisk bool) {
	var set Set
	for seed := range seeds {
		r := Run(Config{Seed: seed, RealDisk: realDisk})
		set.Add(r)
		if r.Violation != nil {
			t.Errorf("seed %d: %v\nreplay: %s", seed, r.Violation, r.Replay())
		}
	}
	t.Logf("faults: %v", set.Faults)
	t.Logf("marks:  %v", set.Marks)
	if set.Acked == 0 || set.Faults[fault.Crash] == 0 || set.Marks[MarkReplay] == 0 {
		t.Error("nothing happened")
	}
}

// TestOldCatalogsAreRaised runs the first seed that starts from the catalog of each old release.
func TestOldCatalogsAreRaised(t *testing.T) {
	testenv.Long(t)
	if !apart(t) {
		return
	}
	c := Config{Nodes: 3, Length: time.Second, Compaction: CompactionNever}
	options := drawnOptions(c, 400)
	for _, level := range []id.Level{1, 3, 9, 15, 19, 25} {
		seed := slices.IndexFunc(options, func(o Options) bool { return o.OldLevel == level })
		if seed < 0 {
			t.Fatalf("no seed starts from level %d", level)
		}
		c.Seed = uint64(seed)
		if r := Run(c); r.Violation != nil || r.Marks[MarkOldRaised] == 0 {
			t.Errorf("%d raises: %v\nreplay: %s", r.Marks[MarkOldRaised], r.Violation, r.Replay())
		}
	}
}

// With this seed the clients' timeout is shorter than a job of the slow disk.
func TestLastReadersBackOff(t *testing.T) {
	testenv.Long(t)
	if !apart(t) {
		return
	}
	if r := Run(Config{Seed: 61640030, Nodes: 1, Length: 20 * time.Second, Modes: withoutKeys}); r.Violation != nil {
		t.Errorf("%v\nreplay: %s", r.Violation, r.Replay())
	}
}

// childSeed makes the test binary run one seed and print its hash, for TestSameSeedSameHash.
const childSeed = "TROUPE_SIMULATION_SEED"

// childDisk, if it is also set, makes the run store its logs in real files.
const childDisk = "TROUPE_SIMULATION_REAL_DISK"

func TestMain(m *testing.M) {
	MeasureMemory(func() { panic(OutOfMemory()) })
	if s := os.Getenv(childSeed); s != "" {
		seed, err := strconv.ParseUint(s, 10, 64)
		if err != nil {
			panic(err)
		}
		fmt.Println(Run(Config{Seed: seed, Length: 5 * time.Second, RealDisk: os.Getenv(childDisk) != ""}).Hash)
		os.Exit(0)
	}
	code := m.Run()
	if plantedBinary != "" {
		os.RemoveAll(filepath.Dir(plantedBinary))
	}
	os.Exit(code)
}

// childTest marks a test binary that apart has started to run a single test.
const childTest = "TROUPE_SIMULATION_TEST"

// apart runs a test in its own process, in parallel with others, because a run uses only one
// processor and replaces process-wide state such as the source of random bytes. It reports whether
// the caller is that child process. The parent must also read the test's input files: `go test`
// does not see the child's reads, and would keep a cached result when a file changes.
func apart(t *testing.T) bool {
	t.Helper()
	if os.Getenv(childTest) != "" {
		return true
	}
	t.Parallel()
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v", "-test.short="+strconv.FormatBool(testenv.Short()))
	child.Env = append(os.Environ(), childTest+"=yes")
	out, err := child.CombinedOutput()
	if err != nil {
		t.Errorf("%v", err)
	}
	t.Logf("%s", out)
	return false
}

func TestSameSeedSameHash(t *testing.T) {
	if !apart(t) {
		return
	}
	t.Run("twin", func(t *testing.T) { sameSeedSameHash(t, false) })
	t.Run("real disk", func(t *testing.T) { sameSeedSameHash(t, true) })
}

func sameSeedSameHash(t *testing.T, realDisk bool) {
	seeds := 4
	if testenv.Reduced() {
		if realDisk {
			testenv.Long(t)
		}
		seeds = 1
	}
	hashes := map[string]bool{}
	for seed := range uint64(seeds) {
		c := Config{Seed: seed, Length: 5 * time.Second, RealDisk: realDisk}
		first := Run(c).Hash
		if again := Run(c).Hash; again != first {
			t.Errorf("seed %d: hash %s, then %s", seed, first, again)
		}
		for _, threads := range []string{"1", "2"} {
			child := exec.Command(os.Args[0])
			child.Env = append(os.Environ(), "GOMAXPROCS="+threads, childSeed+"="+strconv.FormatUint(seed, 10))
			if realDisk {
				child.Env = append(child.Env, childDisk+"=yes")
			}
			out, err := child.Output()
			must(t, err)
			if got := strings.TrimSpace(string(out)); got != first {
				t.Errorf("seed %d: hash %s here, %s in another process with GOMAXPROCS=%s", seed, first, got, threads)
			}
		}
		hashes[first] = true
	}
	if len(hashes) != seeds {
		t.Errorf("%d seeds gave %d hashes", seeds, len(hashes))
	}
}

func TestTraceChangesNothing(t *testing.T) {
	testenv.Long(t)
	var out strings.Builder
	traced := Run(Config{Seed: 1, Length: 3 * time.Second, Trace: &out})
	silent := Run(Config{Seed: 1, Length: 3 * time.Second})
	if traced.Hash != silent.Hash {
		t.Errorf("hash %s with a trace, %s without", traced.Hash, silent.Hash)
	}
	for _, want := range []string{"broker-a     start", "broker-a     ready", "acknowledged", "catalog      topic", "disk "} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the trace does not say %q", want)
		}
	}
	secrets, salted := leaks.New(), access.SaltedPassword(catalog.ScramSHA256, guestPassword, guestSalt, catalog.MinIterations)
	stored, server := access.Keys(catalog.ScramSHA256, salted)
	for what, secret := range map[string][]byte{"a password": []byte(guestPassword), "a salted one": salted, "a stored key": stored, "a server key": server} {
		must(t, secrets.Add(what, secret))
	}
	if err := secrets.In([]byte(out.String())); err != nil {
		t.Error(err)
	}
}

// TestSetDemandsWhatCanHappen checks that MarkDamageRead is required only of single-broker runs.
// Several brokers repair the damage instead.
func TestSetDemandsWhatCanHappen(t *testing.T) {
	for nodes, demanded := range map[int]bool{1: true, 5: false} {
		r := &Report{}
		r.Options.Nodes = nodes
		for i := range r.Faults {
			r.Faults[i] = 1
		}
		for i := range r.Marks {
			r.Marks[i] = 1
		}
		r.Marks[MarkDamageRead] = 0
		var s Set
		for range minCoverageRuns {
			s.Add(r)
		}
		if err := s.Err(); (err != nil) != demanded {
			t.Errorf("runs of %d brokers: %v", nodes, err)
		}
	}
}

func TestSetDemandsEveryFault(t *testing.T) {
	var s Set
	whole := &Report{}
	for i := range whole.Faults {
		whole.Faults[i] = 1
	}
	for i := range whole.Marks {
		whole.Marks[i] = 1
	}
	lacking := &Report{Marks: whole.Marks, Faults: whole.Faults}
	lacking.Faults[fault.TornPage] = 0
	for range minCoverageRuns - 1 {
		s.Add(lacking)
	}
	if err := s.Err(); err != nil {
		t.Errorf("%d runs are too few to complain: %v", s.Runs, err)
	}
	s.Add(lacking)
	if err := s.Err(); err == nil || !strings.Contains(err.Error(), "torn-page") {
		t.Errorf("a fault that never happened is told as %v", err)
	}
	s.Add(whole)
	if err := s.Err(); err != nil {
		t.Errorf("a whole set: %v", err)
	}
	s.Add(&Report{Seed: 9, Violation: &oracle.Violation{Invariant: "lost-write", Evidence: "it is gone"}})
	if err := s.Err(); err == nil || !strings.Contains(err.Error(), "--seed 9") {
		t.Errorf("a broken promise is told as %v", err)
	}
}

// TestOnlyChosenFaultsHappen checks that whole runs inject only the enabled faults.
func TestOnlyChosenFaultsHappen(t *testing.T) {
	testenv.Long(t)
	if !apart(t) {
		return
	}
	everything := Run(Config{Seed: 4, Nodes: 3, Length: 5 * time.Second})
	for _, text := range []string{"none", "crash", "disk-full,lost-frame,blackout", "lost-create,write-error,bit-flip,cut-one-way"} {
		set, err := ParseFaults(text)
		must(t, err)
		choice := fault.Choice{Faults: set}
		r := Run(Config{Seed: 4, Nodes: 3, Length: 5 * time.Second, Choice: choice})
		if r.Violation != nil {
			t.Errorf("%s: %v", text, r.Violation)
		}
		consequences := []Fault{fault.NoRoom, fault.Retry, fault.CrashInOpen}
		for kind, n := range r.Faults {
			if n > 0 && !set.Has(Fault(kind)) && !slices.Contains(consequences, Fault(kind)) {
				t.Errorf("--faults %s: %v happened %d times", text, Fault(kind), n)
			}
		}
		if r.Hash == everything.Hash || !strings.Contains(r.Replay(), " --faults "+text+" ") || r.Options.Faults != set {
			t.Errorf("--faults %s: hash %s, options %v, replay %s", text, r.Hash, r.Options.Faults, r.Replay())
		}
	}
}

// TestChosenByNumber checks that selecting exactly what happened in a run reproduces it, and that
// selecting less gives a different but deterministic run.
func TestChosenByNumber(t *testing.T) {
	run := func(c fault.Choice) *Report {
		return Run(Config{Seed: 4, Nodes: 3, Length: 3 * time.Second, Choice: c})
	}
	whole := run(fault.Choice{})
	if r := run(fault.Choice{Only: whole.Struck, Operations: whole.Done}); r.Hash != whole.Hash {
		t.Errorf("hash %s, and %s of what happened in it", whole.Hash, r.Hash)
	}
	less := fault.Choice{Only: fault.Selection{"crash": {{First: 1, Last: 1}}, "lost-frame": {{First: 1, Last: 3}}}, Operations: fault.Selection{"producer-a": {{First: 1, Last: 10}}, "consumer-a": {{First: 2, Last: 5}}}}
	first, second := run(less), run(less)
	if first.Hash != second.Hash || first.Violation != nil {
		t.Errorf("hash %s, then %s; %v", first.Hash, second.Hash, first.Violation)
	}
	if n := first.Faults[fault.Crash]; n > 1 || first.Faults[fault.LostFrame] > 3 || first.Sends == 0 || first.Sends > 20 {
		t.Errorf("%d crashes, %d lost frames, %d batches", n, first.Faults[fault.LostFrame], first.Sends)
	}
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
