package main

import (
	"io/fs"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"troupe/simulation/testenv"
)

const root = "../../.."

// needNoRunner matches the Makefile's targets that neither CI nor a part has to run.
var needNoRunner = regexp.MustCompile(`^(` + strings.Join([]string{
	`help|help-all|fmt|clean|nightly|fuzz-list`,
	// These only measure.
	`bench|bench-(failover|catch-up|open|quotas|schemas|lookup|backup|compact|transactions|queues|startup|migrate)`,
	`bench-(idle|protocols|many|peers|tls|nats|sleep|streams)|figures|renew-profile`,
	`kafka-answers|avro-verdicts|interop-kafka`,                  // record what other programs do
	`run|demo|optimized|uninstall|packages`,                      // tests run their commands
	`sim|torture|fuzz-briefly`,                                   // other sizes of checks that have a runner
	`check|rest|check-(processes|code|modules)|released|upgrade`, // combine checks that have a runner
	`interop-(racks|connect|quotas|tiered|schemas|oidc|keys)`,    // single scenarios
}, "|") + `)$`)

// TestEveryCheckHasARunner compares the checks in the repository with a dry run of CI and all parts.
// Package simulation tests that its own tests use every scenario and family of planted bugs.
func TestEveryCheckHasARunner(t *testing.T) {
	testenv.Long(t)
	testenv.Need(t, "make")
	files := readFiles(t)
	script := ""
	for _, p := range slices.Concat(ciParts, parts) {
		for _, c := range p.checks {
			script += c.command + "\n"
		}
	}
	plan := dryRun(t, script)
	require := func(kind string, defined, run []string) {
		t.Helper()
		if len(defined) == 0 {
			t.Errorf("found no %s", kind)
		}
		for _, name := range defined {
			if !slices.Contains(run, name) {
				t.Errorf("%s %s has no runner; add it to ci.go or parts.go in cmd/dev/nightly", kind, name)
			}
		}
	}

	var modules, tested, fuzzers, elsewhere, scenarioFiles, defined []string
	for name, text := range files {
		switch dir := path.Dir(name); {
		case path.Base(name) == "go.mod" && dir != ".":
			modules = append(modules, dir)
		case name == "Makefile" || dir == ".ci":
			defined = append(defined, find(`(?m)^([a-z-]+):`, text)...)
		case strings.HasPrefix(name, "simulation/scenarios/"):
			scenarioFiles = append(scenarioFiles, name)
		case strings.HasSuffix(name, "_test.go"):
			for _, f := range find(`\nfunc (Fuzz\w*)`, text) {
				fuzzers = append(fuzzers, dir+" "+f)
			}
			elsewhere = append(elsewhere, find(`\.Elsewhere\(\w+, "(.+?)"`, text)...)
			for files[path.Join(dir, "go.mod")] == "" {
				dir = path.Dir(dir)
			}
			if dir != "." && !slices.Contains(tested, dir) {
				tested = append(tested, dir)
			}
		}
	}
	targets := find(`Must remake target .(\S+)'`, plan)
	require("target", slices.DeleteFunc(defined, needNoRunner.MatchString), targets)
	require("test of the target", elsewhere, targets)
	require("lint of the module", modules, find(`go -C (\S+) vet `, plan))
	require("test of the module", tested, find(`go -C (\S+) test `, plan))
	require("fuzzer", fuzzers, strings.Split(runMake(t, "fuzz-list"), "\n"))
	require("search for planted bugs", []string{"all"}, find(`TROUPE_PLANTED=(\w+)`, plan))
	require("upgrade from the level", find(`(\d+): +released\.`, files["cmd/troupe-sim/torture.go"]),
		find(`--upgrade --from-level (\d+)`, plan))
	globbed, _ := fs.Glob(os.DirFS(root), "simulation/scenarios/*.txt")
	require("simulator scenario", scenarioFiles, globbed)

	// A run with only some of the clients does not count.
	run := strings.Split(strings.Join(find(`(?m)interop -scenarios '?([\w,-]+)'?(?: -clients '')? *$`, plan), ","), ",")
	for _, name := range []string{"cmd/dev/interop/scenarios.go", "cmd/dev/interop/applications.go"} {
		require("interoperability scenario", find(`\bname: +"(.+?)"`, files[name]), run)
	}
}

// readFiles returns the checkout's files by path. Only those that may define a check have contents.
func readFiles(t *testing.T) map[string]string {
	files, checkout := map[string]string{}, os.DirFS(root)
	wanted := regexp.MustCompile(`(\.go|go\.mod|Makefile|\.mk)$`)
	err := fs.WalkDir(checkout, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && (name == "bin" || name == ".git" || entry.Name() == "testdata") {
			return fs.SkipDir
		}
		var text []byte
		if wanted.MatchString(name) {
			text, err = fs.ReadFile(checkout, name)
		}
		files[name] = string(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// dryRun returns the targets and commands that a script's calls of make would run.
func dryRun(t *testing.T, script string) (plan string) {
	for _, call := range find(`(?m)\bmake (.+)$`, script) {
		plan += runMake(t, append([]string{"--dry-run", "--debug=b"}, strings.Fields(call)...)...)
	}
	return plan
}

func runMake(t *testing.T, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "make", append([]string{"--no-print-directory"}, args...)...)
	cmd.Dir, cmd.Env = root, []string{"PATH=" + os.Getenv("PATH"), "LC_ALL=C"}
	output, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, output)
	}
	return string(output)
}

// find returns the first group of each match.
func find(pattern, text string) (groups []string) {
	for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		groups = append(groups, match[1])
	}
	return groups
}
