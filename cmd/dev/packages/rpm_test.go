package main

import (
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"troupe/simulation/testenv"
)

// TestRPM verifies a package's checksums and lists its contents with rpm.
func TestRPM(t *testing.T) {
	name := one(t, ".rpm")
	run(t, "rpm", "--checksig", "--nosignature", name)
	listed := strings.Fields(run(t, "rpm", "-qlp", name))
	for _, s := range sources {
		if !slices.Contains(listed, "/"+s.path) {
			t.Errorf("the rpm lacks /%s", s.path)
		}
	}
	if settings := strings.Fields(run(t, "rpm", "-qcp", name)); !slices.Equal(settings, []string{"/" + settingsPath}) {
		t.Errorf("an upgrade leaves %q as they are", settings)
	}
}

// TestRPMUpgrade installs a package, upgrades it to one with other settings, and removes it. The
// root has no operating system, so the package's scripts do not run.
func TestRPMUpgrade(t *testing.T) {
	first := one(t, ".rpm")
	testenv.Need(t, "rpm")
	if os.Geteuid() != 0 {
		testenv.Unsupported(t, "only root can install")
	}
	root := t.TempDir()
	rpm := func(arguments ...string) {
		run(t, "rpm", append([]string{"--root", root, "--noscripts", "--nodeps"}, arguments...)...)
	}
	rpm("--upgrade", first)
	settings := filepath.Join(root, settingsPath)
	const edited = "data: {directory: /var/lib/troupe}\n"
	if err := os.WriteFile(settings, []byte(edited), 0o644); err != nil {
		t.Fatal(err)
	}
	body, err := writeRPM(release{architecture: runtime.GOARCH, version: "v99.0.0", time: noCommit},
		[]file{{path: settingsPath, mode: 0o644, body: []byte("# another default\n"), settings: true}})
	if err != nil {
		t.Fatal(err)
	}
	next := filepath.Join(t.TempDir(), "next.rpm")
	if err := os.WriteFile(next, body, 0o600); err != nil {
		t.Fatal(err)
	}
	rpm("--upgrade", next)
	expect(t, settings, edited)
	expect(t, settings+".rpmnew", "# another default\n")
	rpm("--erase", "troupe")
	expect(t, settings+".rpmsave", edited)
}
