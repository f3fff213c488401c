package gotest

import (
	"bufio"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// script returns a session and a shell script that takes the place of a test binary.
func script(t *testing.T, body string) (s *session, p testPackage, binary string) {
	t.Helper()
	s = &session{dir: t.TempDir(), temp: t.TempDir()}
	s.Quote, s.Progress = strconv.Quote, io.Discard
	binary = filepath.Join(s.temp, "script")
	if err := os.WriteFile(binary, []byte("#!/bin/sh\n"+body), 0o755); err != nil {
		t.Fatal(err)
	}
	return s, testPackage{ImportPath: "example.com/shop", Dir: s.dir}, binary
}

func TestExecuteKeepsTheResultsOfAFailingBinary(t *testing.T) {
	s, p, binary := script(t, `
printf '{"Test":"TestA","Seed":1,"Simulated":30000000000,"CPU":500000000}\n' >> "$TROUPE_SIM_RESULTS"
printf '{"Test":"TestB","Seed":1,"Check":"lost"}\n{"Test":' >> "$TROUPE_SIM_RESULTS"
printf 'seeds %s\nFAIL\nno newline' "$TROUPE_SIM_SEEDS"; exit 1`)
	s.Env = []string{"TROUPE_SIM_SEEDS=7"}
	var out strings.Builder
	results, err := s.execute(t.Context(), p, binary, &out)
	if !errors.Is(err, ErrFailed) {
		t.Errorf("the error is %v", err)
	}
	summarize(&out, p.ImportPath, results, false, false)
	want := "seeds 7\nno newline\npassed  TestA: 1 seed, 30 s simulated in 0.5 s of CPU time; " +
		"records: 0 produced, 0 processed, 0 committed\nFAIL    example.com/shop\n"
	if out.String() != want {
		t.Errorf("the output is\n%s\nwant\n%s", &out, want)
	}
}

func TestSummaryHasEachKindOfNoteOnce(t *testing.T) {
	var sum total
	for seed, notes := range [][]string{nil, {"idle: a"}, {"idle: b", "skipped: c"}} {
		sum.add(result{runID: runID{Seed: uint64(seed)}, Produced: 3, Processed: 2, Committed: 1, Notes: notes})
	}
	want := "9 produced, 6 processed, 3 committed\nnote    in 2 runs, first with seed 1: idle: a\n" +
		"note    in 1 run, first with seed 2: skipped: c"
	if !strings.HasSuffix(sum.String(), want) {
		t.Error(&sum)
	}
}

func TestCheckDeterminismFindsADifferentHash(t *testing.T) {
	s, p, binary := script(t, `
echo '{"Test":"TestA","Seed":1,"Hash":"same"}' >> "$TROUPE_SIM_RESULTS"
echo '{"Test":"TestA","Seed":2,"Hash":"'$$'"}' >> "$TROUPE_SIM_RESULTS"`)
	var out strings.Builder
	s.Out = &out
	first, err := s.execute(t.Context(), p, binary, &out)
	if err != nil {
		t.Fatal(err)
	}
	if err := s.checkDeterminism(t.Context(), p, binary, first[:1]); err != nil {
		t.Errorf("equal hashes: %v", err)
	}
	err = s.checkDeterminism(t.Context(), p, binary, first)
	if !errors.Is(err, ErrFailed) || !strings.HasPrefix(out.String(), "TestA, seed 2 is not deterministic") {
		t.Errorf("different hashes: %v\n%s", err, &out)
	}
}

// The pipe reaches its end only when the script's own child has died too.
func TestCancelKillsDescendants(t *testing.T) {
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	cmd := command(ctx, "sh", "-c", "(echo started; sleep 20; echo survived) & wait")
	cmd.Stdout = w
	if err := errors.Join(cmd.Start(), w.Close()); err != nil {
		t.Fatal(err)
	}
	output := bufio.NewReader(r)
	if _, err := output.ReadString('\n'); err != nil {
		t.Fatal(err)
	}
	cancel()
	if rest, _ := io.ReadAll(output); cmd.Wait() == nil || len(rest) > 0 {
		t.Errorf("the process or its child was not killed: %q", rest)
	}
}

func TestReplayPrefixNamesThePackage(t *testing.T) {
	s := &session{dir: "/shop/a", Options: Options{Tags: "x y", Quote: strconv.Quote}}
	for dir, want := range map[string]string{"/shop/a": "", "/shop/a/b c": ` "./b c"`, "/shop/ab": ` "example.com/p"`} {
		got := s.replayPrefix(testPackage{ImportPath: "example.com/p", Dir: dir})
		if want = "troupe-sim test" + want + ` --tags "x y"`; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// newModule changes to a new module beside a minimal Troupe source, and returns their parent.
func newModule(t *testing.T) string {
	t.Helper()
	root := t.TempDir()
	for path, text := range map[string]string{
		"share/troupe/src/go.mod":                  "module troupe\ngo 1.26.0\n",
		"share/troupe/src/simulation/simtest/a.go": "package simtest",
		"bin/troupe-sim":                           "",
		"shop/go.mod":                              "module example.com/shop\ngo 1.26.0\n",
		"shop/direct/a_test.go":                    `package direct_test; import _ "troupe/simulation/simtest"`,
		"shop/fixture/a.go":                        `package fixture; import _ "troupe/simulation/simtest"`,
		"shop/indirect/a_test.go":                  `package indirect; import _ "example.com/shop/fixture"`,
		"shop/ordinary/a_test.go":                  "package ordinary",
	} {
		write(t, filepath.Join(root, path), text)
	}
	t.Chdir(filepath.Join(root, "shop"))
	t.Setenv("GOPROXY", "off")
	t.Setenv("GOWORK", "off")
	return root
}

func TestInitAndList(t *testing.T) {
	root := newModule(t)
	s := &session{temp: t.TempDir(), Options: Options{Packages: []string{"./..."}}}
	s.overlay.dir = s.temp
	write(t, filepath.Join(s.temp, overlayIndex), "{}")
	_, err := s.build(t.Context(), testPackage{ImportPath: "./direct"})
	wantError(t, err, "cannot build the tests", "troupe-sim init")

	source, err := FindSource(filepath.Join(root, "bin", "troupe-sim"))
	if err != nil {
		t.Fatal(err)
	}
	if err := Init(t.Context(), source, io.Discard); err != nil {
		t.Fatal(err)
	}
	packages, err := s.list(t.Context())
	var names []string
	for _, p := range packages {
		names = append(names, filepath.Base(p.Dir))
	}
	if err != nil || !slices.Equal(names, []string{"direct", "indirect"}) {
		t.Errorf("the packages are %v, %v", names, err)
	}
	s.Packages = []string{"./ordinary"}
	_, err = s.list(t.Context())
	wantError(t, err, "no test in ./ordinary imports "+simtestPath)

	// If no test imported simtest yet, go mod tidy has removed the requirement again.
	tidy := read(t, "go.mod")
	write(t, "go.mod", strings.Replace(tidy, "require troupe v0.0.0", "", 1))
	_, err = s.build(t.Context(), testPackage{ImportPath: "./direct"})
	wantError(t, err, "troupe-sim init")
	write(t, "go.mod", tidy)

	// A go.mod from another machine names a directory that does not exist here.
	if err := os.Rename(source, source+"-moved"); err != nil {
		t.Fatal(err)
	}
	_, err = s.build(t.Context(), testPackage{ImportPath: "./direct"})
	wantError(t, err, "troupe-sim init")
}

func TestInitKeepsAPathRelativeToTheModule(t *testing.T) {
	root := newModule(t)
	t.Chdir("direct")
	wantError(t, Init(t.Context(), "..", io.Discard), "does not hold Troupe's source")
	if err := Init(t.Context(), "../../share/troupe/src", io.Discard); err != nil {
		t.Fatal(err)
	}
	if text := read(t, "../go.mod"); !strings.Contains(text, "replace troupe => ../share/troupe/src\n") {
		t.Errorf("go.mod is\n%s", text)
	}
	t.Chdir(root)
	wantError(t, Init(t.Context(), "share/troupe/src", io.Discard), "go mod init")
	t.Chdir("share/troupe/src")
	wantError(t, Init(t.Context(), ".", io.Discard), "own module")
}
