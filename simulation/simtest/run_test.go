package simtest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
	"unicode/utf16"

	"troupe/simulation"
	"troupe/simulation/internal/stage"
	"troupe/simulation/testenv"
)

// testOptions returns options for a package in a temporary directory.
func testOptions(t *testing.T) options {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir) // for timelines
	return options{seed: 1, seeds: 10, jobs: 2, shrink: defaultShrink, stall: time.Minute, packageDir: dir}
}

func wantReport(t *testing.T, report string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !isChild && !strings.Contains(report, part) {
			t.Errorf("the report lacks %q:\n%s", part, report)
		}
	}
}

// fragile fails if its process is restarted. It has no client, so its history depends only on the seed.
func fragile(s *Sim) error {
	starts := 0
	s.Service("worker", func(p *Process) {
		p.Effect("start", func() { starts++ })
		<-p.Context().Done()
	})
	s.Faults(4 * time.Second)
	if s.Sleep(time.Second); starts > 1 {
		return fmt.Errorf("started %d times", starts)
	}
	return nil
}

func TestRunPasses(t *testing.T) {
	t.Setenv("TROUPE_SIM_SEEDS", "2")
	t.Setenv("TROUPE_SIM_RESULTS", filepath.Join(t.TempDir(), "results"))
	t.Run("a name (with) $igns", func(t *testing.T) {
		Run(t, "", func(*Sim) error { return nil })
		Run(t, "", func(s *Sim) error { s.Sleep(time.Second); return nil })
	})
	if isChild {
		return
	}
	results := string(must(os.ReadFile(os.Getenv("TROUPE_SIM_RESULTS"))))
	if strings.Count(results, `"Seed":2,`) != 2 || strings.Count(results, `"Simulated":1000`) != 2 {
		t.Errorf("results:\n%s", results)
	}
}

func TestRunShrinksSavesAndReplays(t *testing.T) {
	o := testOptions(t)
	o.command = "troupe-sim test ."
	first, failed := explore(t, o, "", fragile)
	wantReport(t, first, "violation  test: started 2 times", " stop worker for 1", "replays exactly", ".html",
		"troupe-sim test . -run '^"+t.Name()+"$' --scenario testdata/sim/"+t.Name()+"-")
	saved := must(filepath.Glob(filepath.Join(o.packageDir, savedDir, "*")))
	if !failed || len(saved) != 1 {
		t.Fatalf("failed: %v, saved: %q", failed, saved)
	}
	if s := must(simulation.ParseHostedScenario("", string(must(os.ReadFile(saved[0]))))); len(s.Steps()) != 1 {
		t.Errorf("saved:\n%v", s)
	}
	calls.Delete(t) // the same call, as in a later run of the test
	o.seeds, o.command = 0, ""
	second, _ := explore(t, o, "", fragile)
	wantReport(t, second, filepath.Base(saved[0])+" with seed ", "TROUPE_SIM_SCENARIO=testdata/sim/", "replays exactly")
	if strings.Contains(second, "shrunk") {
		t.Errorf("a saved scenario was shrunk again:\n%s", second)
	}
}

func TestRunReplaysTheSeedIfItCannotSave(t *testing.T) {
	o := testOptions(t)
	o.shrink = 1
	if err := os.Symlink("missing/directory", filepath.Join(o.packageDir, "testdata")); err != nil {
		t.Fatal(err)
	}
	report, _ := explore(t, o, "", func(*Sim) error { return errors.New("wrong") })
	wantReport(t, report, "cannot save the shrunk scenario", "replay     TROUPE_SIM_SEED=1 ", "replays exactly")
}

func TestRunFindsAndShrinksALostRecord(t *testing.T) {
	testenv.Long(t)
	o := testOptions(t)
	o.shrink = 20
	report, _ := explore(t, o, shopSettings, billing(true, 5*time.Second))
	wantReport(t, report, "violation  lost: ", "crash billing for")
}

func TestRunDoesNotClaimAReplayThatDiffers(t *testing.T) {
	o := testOptions(t)
	o.shrink = 0
	report, _ := explore(t, o, "", await(0, func(p *Process) error {
		p.Effect(fmt.Sprint("process ", os.Getpid()), func() {})
		fmt.Println("printed by the application")
		return errors.New("wrong")
	}))
	wantReport(t, report, "does not replay exactly: 3 of 3 reruns failed", "first event that differs", "effect",
		"output     printed by the application\n")
}

func TestRunSurvivesItsProcesses(t *testing.T) {
	for name, c := range map[string]struct {
		main func(*testing.T)
		want []string
	}{
		"panic": {func(*testing.T) { go func() { panic("boom") }() }, []string{"panic: boom", "run_test.go", "3 of 3 reruns"}},
		"exit":  {func(*testing.T) { os.Exit(3) }, []string{"exit status 3"}},
		"error": {func(t *testing.T) { t.Error("my message") }, []string{"as with t.Error", "my message"}},
	} {
		t.Run(name, func(t *testing.T) {
			o := testOptions(t)
			o.shrink = 0
			report, _ := explore(t, o, "", await(0, func(*Process) error { c.main(t); return nil }))
			wantReport(t, report, c.want...)
		})
	}
}

func TestRunReportsAStoppedClock(t *testing.T) {
	testenv.Long(t)
	for advice, main := range map[string]func(*Process){
		"waits for a mutex": func(*Process) { var mu sync.Mutex; mu.Lock(); go mu.Lock() },
		"runs without blocking": func(p *Process) {
			for p.Context().Err() == nil {
			}
		},
	} {
		t.Run(advice, func(t *testing.T) {
			o := testOptions(t)
			o.seeds, o.stall = 1, 2*time.Second
			report, _ := explore(t, o, "", await(0, func(p *Process) error { main(p); return nil }))
			wantReport(t, report, "stopped-clock", advice, "run_test.go")
		})
	}
}

func TestOrderOfRuns(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"TestA-7.txt": "seed 7", "TestAB-1.txt": "x", "TestA.sub-1.txt": "x", "all.txt": "seed 20"} {
		must(saveText(filepath.Join(dir, savedDir, name), text))
	}
	for want, o := range map[string]options{
		"7 8 9 10 11 20 21 22 23 24 1 2": {seeds: 2},
		"5":                              {seeds: 20, seed: 5, hasSeed: true},
		"7 8 9 10 11":                    {seeds: 20, scenario: savedDir + "/TestA-7.txt"},
		"3":                              {seeds: 20, seed: 3, hasSeed: true, scenario: savedDir + "/TestA-7.txt"},
		"7 8":                            {seeds: 2, hasSeeds: true, scenario: savedDir + "/TestA-7.txt"},
	} {
		o.packageDir = dir
		c := &campaign{options: o, stem: "TestA", base: must(simulation.ParseHostedScenario("", ""))}
		var seeds []string
		for run := range c.trials(must(c.scenarioFiles())) {
			seeds = append(seeds, fmt.Sprint(run.scenario.Seed))
		}
		if got := strings.Join(seeds, " "); got != want {
			t.Errorf("%+v: got seeds %s, want %s", o, got, want)
		}
	}
}

func saveText(path, text string) (string, error) {
	return path, errors.Join(os.MkdirAll(filepath.Dir(path), 0o777), os.WriteFile(path, []byte(text), 0o666))
}

func TestScenarioFileInheritsTheSettingsThatItLacks(t *testing.T) {
	encoded := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune("Topic orders partitions 5\r\n2s kill c")) {
		encoded = append(encoded, byte(unit), byte(unit>>8))
	}
	path := must(saveText(filepath.Join(t.TempDir(), "x.txt"), string(encoded)))
	got := must(readScenario(path, "x.txt", must(simulation.ParseHostedScenario("", shopSettings+"topic other\n1s heal")))).String()
	wantReport(t, got, "brokers 3\n", "orders partitions 5\n", "topic other\n", "kill c")
	if strings.Contains(got, "heal") {
		t.Errorf("the test's steps were added:\n%s", got)
	}
}

func TestSavingOverwritesNothing(t *testing.T) {
	dir := t.TempDir()
	var names []string
	for _, text := range []string{"1s kill a", "2s kill a", "1s kill a"} {
		s := must(simulation.ParseHostedScenario("", text))
		path := must(saveScenario(dir, fileStem("TestA/../x-y", 2), s, "test: wrong\rbrokers 3\nseed 9"))
		if again := must(readScenario(path, "", s)); again.String() != s.String() {
			t.Errorf("read back:\n%v", again)
		}
		names = append(names, must(filepath.Rel(dir, path)))
	}
	if want := []string{"TestA.__.x_y+2-1.txt", "TestA.__.x_y+2-1-2.txt", "TestA.__.x_y+2-1.txt"}; !slices.Equal(names, want) {
		t.Errorf("got %q, want %q", names, want)
	}
}

func TestShrinkingKeepsTheViolation(t *testing.T) {
	lost := stage.Failed(stage.CheckTest, "order 17 is lost")
	if !lost.Same(stage.Failed(stage.CheckTest, "order 3, 40 is lost\ndetails")) {
		t.Error("failures that differ in their numbers are not the same")
	}
	if lost.Same(stage.Failed(stage.CheckTest, "order 17 is duplicated")) || lost.Same(stage.Failed(stage.CheckPanic, lost.Message)) {
		t.Error("different failures are the same")
	}
}

func TestInvalidOptions(t *testing.T) {
	t.Setenv("TROUPE_SIM_SEEDS", "many")
	t.Setenv("TROUPE_SIM_JOBS", "0")
	t.Setenv("TROUPE_SIM_STALL", "5")
	_, err := readOptions()
	wantReport(t, fmt.Sprint(err), `"many" for TROUPE_SIM_SEEDS`, "TROUPE_SIM_JOBS", "TROUPE_SIM_STALL")
}

func FuzzParseGoroutines(f *testing.F) {
	f.Add(dumpStacks(true))
	f.Add("goroutine 7 gp=0x1 m=nil [sleep (durable), 2 minutes, synctest bubble 3]:\n\t/x.go:1 +0x1 fp=0x2\n")
	f.Fuzz(func(t *testing.T, dump string) {
		all := parseGoroutines(dump)
		if len(all) > strings.Count(dump, "goroutine ") || stoppedClock(all).Check != checkStopped {
			t.Errorf("%q: %+v", dump, all)
		}
	})
}
