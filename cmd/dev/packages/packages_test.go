package main

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"troupe/simulation/testenv"
)

// checkout is where the tests find Troupe's source.
const checkout = "../../.."

// created is the directory with the packages for this machine's architecture, which most tests
// share. It is "" if they were not built.
var created string

// TestMain builds the packages if TROUPE_PACKAGES is set, which takes a minute or two.
func TestMain(m *testing.M) {
	if os.Getenv("TROUPE_PACKAGES") == "" {
		os.Exit(m.Run())
	}
	directory, err := os.MkdirTemp("", "troupe-packages-test-")
	if err == nil {
		created = filepath.Join(directory, "packages")
		_, err = makePackages(context.Background(), checkout, created, []string{runtime.GOARCH})
	}
	if err != nil {
		println(err.Error())
		os.Exit(1)
	}
	code := m.Run()
	os.RemoveAll(directory)
	os.Exit(code)
}

// built skips a test if the packages were not built.
func built(t *testing.T) {
	t.Helper()
	if created == "" {
		testenv.Elsewhere(t, "check-packages")
	}
}

// one returns the package whose name has the given ending.
func one(t *testing.T, ending string) string {
	t.Helper()
	built(t)
	found, err := filepath.Glob(filepath.Join(created, "*"+ending))
	if err != nil || len(found) != 1 {
		t.Fatalf("%s has %d files *%s, %v", created, len(found), ending, err)
	}
	return found[0]
}

// run runs a command that must succeed, and returns its output. It skips the test if the command is
// missing.
func run(t *testing.T, name string, arguments ...string) string {
	t.Helper()
	testenv.Need(t, name)
	var problems bytes.Buffer
	command := exec.CommandContext(t.Context(), name, arguments...)
	command.Env, command.Stderr = environment("LC_ALL=C.UTF-8"), &problems
	output, err := command.Output()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s%s", name, strings.Join(arguments, " "), err, output, problems.String())
	}
	return string(output)
}

// TestSameBytes builds the packages of one commit in two places, and compares them.
func TestSameBytes(t *testing.T) {
	built(t)
	t.Parallel()
	var sums []string
	for _, place := range []string{"here", "elsewhere/and/deeper"} {
		clone := filepath.Join(t.TempDir(), place)
		run(t, "git", "clone", "-q", checkout, clone)
		out := filepath.Join(t.TempDir(), "out")
		if _, err := makePackages(t.Context(), clone, out, []string{runtime.GOARCH}); err != nil {
			t.Fatal(err)
		}
		text, err := os.ReadFile(filepath.Join(out, "SHA256SUMS"))
		if err != nil {
			t.Fatal(err)
		}
		sums = append(sums, string(text))
		command := exec.CommandContext(t.Context(), "sha256sum", "--check", "--strict", "SHA256SUMS")
		command.Dir = out
		if output, err := command.CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, output)
		}
	}
	if sums[0] != sums[1] || strings.Count(sums[0], "\n") != len(formats)+1 { // and the chart
		t.Errorf("the same commit gave\n%s\nand\n%s", sums[0], sums[1])
	}
}

// TestInstallFromClone installs as a packager does, and then deletes the checkout.
func TestInstallFromClone(t *testing.T) {
	built(t)
	t.Parallel()
	clone, root := filepath.Join(t.TempDir(), "troupe"), t.TempDir()
	run(t, "git", "clone", "-q", checkout, clone)
	run(t, "make", "-C", clone, "install", "DESTDIR="+root, "PREFIX=/usr")
	if err := os.RemoveAll(clone); err != nil {
		t.Fatal(err)
	}
	broker := exec.Command(filepath.Join(root, programPath), "serve", "--data", t.TempDir())
	broker.Env = environment()
	quickStart(t, filepath.Join(root, "usr/bin"), broker)
}

// TestOtherArchitecture reads the metadata of another architecture's packages with each format's
// tool.
func TestOtherArchitecture(t *testing.T) {
	r := release{architecture: "arm64", version: "v1.2.4-0.20260102150405-0123456789ab", time: noCommit}
	files := []file{{path: settingsPath, mode: 0o644, body: []byte("{}\n"), settings: true}, {path: programPath, mode: 0o755, body: []byte("no program")}}
	for _, c := range []struct {
		kind    int
		command []string
		want    string
	}{
		{1, []string{"dpkg-deb", "--show", "--showformat=${Architecture} ${Version}"}, "arm64 1.2.4~0.20260102150405.0123456789ab"},
		{2, []string{"rpm", "-qp", "--qf", "%{ARCH} %{VERSION}"}, "aarch64 1.2.4~0.20260102150405.0123456789ab"},
		{3, []string{"skopeo", "inspect", "--format", "{{.Architecture}} {{.Os}}"}, "arm64 linux"},
	} {
		t.Run(c.command[0], func(t *testing.T) {
			body, err := formats[c.kind].write(r, files)
			if err != nil {
				t.Fatal(err)
			}
			name := filepath.Join(t.TempDir(), formats[c.kind].name(r))
			if err := os.WriteFile(name, body, 0o600); err != nil {
				t.Fatal(err)
			}
			if c.command[0] == "skopeo" {
				name = "oci-archive:" + name
			}
			if got := strings.TrimSpace(run(t, c.command[0], append(c.command[1:], name)...)); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

// TestLintian checks the deb with lintian.
func TestLintian(t *testing.T) {
	t.Parallel()
	testenv.Need(t, "lintian")
	t.Log(run(t, "lintian", "--allow-root", "--fail-on", "error", "--tag-display-limit", "0", one(t, ".deb")))
}

// TestUnit has systemd verify the unit together with its binary, and rate the exposure of a
// compromised broker.
func TestUnit(t *testing.T) {
	testenv.Need(t, "systemd-analyze", "dpkg-deb")
	root := t.TempDir()
	run(t, "dpkg-deb", "-x", one(t, ".deb"), root)
	if output := run(t, "systemd-analyze", "verify", "--man=no", "--recursive-errors=no", "--root="+root, "/"+unitPath); output != "" {
		t.Error(output)
	}
	run(t, "systemd-analyze", "security", "--offline=true", "--threshold=30", filepath.Join(root, unitPath))
}

// TestSettings checks that the packaged configuration has no address that other machines can reach.
func TestSettings(t *testing.T) {
	root := t.TempDir()
	run(t, "dpkg-deb", "-x", one(t, ".deb"), root)
	var settings []struct{ Name, Value, Unit string }
	if err := json.Unmarshal([]byte(run(t, filepath.Join(root, programPath), "config", "show", "--config", filepath.Join(root, settingsPath), "--output", "json")), &settings); err != nil {
		t.Fatal(err)
	}
	addresses := 0
	for _, s := range settings {
		if strings.Contains(s.Unit, "HOST:PORT") && s.Value != "" {
			addresses++
			if !strings.HasPrefix(s.Value, "127.0.0.1:") {
				t.Errorf("%s is %s", s.Name, s.Value)
			}
		}
		if s.Name == "data.directory" && s.Value != "/"+home {
			t.Errorf("records go to %s", s.Value)
		}
	}
	if addresses < 5 {
		t.Errorf("found %d addresses", addresses)
	}
}

// TestSimulatorIsPackaged checks that each format has the simulator, and runs the deb's.
func TestSimulatorIsPackaged(t *testing.T) {
	root := t.TempDir()
	run(t, "dpkg-deb", "-x", one(t, ".deb"), root)
	if out := run(t, filepath.Join(root, simulatorPath), "--length", "1s"); !strings.Contains(out, "all invariants held") {
		t.Errorf("the simulator printed:\n%s", out)
	}
	for _, list := range [][]string{{"dpkg-deb", "-c", one(t, ".deb")}, {"tar", "-tf", one(t, ".tar.gz")}, {"rpm", "-qlp", one(t, ".rpm")}} {
		listed := run(t, list[0], list[1:]...)
		for _, want := range []string{"bin/troupe-sim", "man1/troupe-sim.1.gz", "completions/troupe-sim", "_troupe-sim", "troupe-sim.fish", "src/go.mod"} {
			if !strings.Contains(listed, want+"\n") {
				t.Errorf("%s lacks %s", list[2], want)
			}
		}
	}
	if text, err := os.ReadFile(filepath.Join(root, licencesPath)); err != nil || !bytes.Contains(text, []byte("porcupine")) {
		t.Errorf("the licences omit a module that only the simulator links: %v", err)
	}
}
