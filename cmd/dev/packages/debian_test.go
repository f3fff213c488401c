package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"troupe/simulation/testenv"
)

// TestDebian installs, upgrades, removes and purges the deb in a fresh Debian without systemd running.
func TestDebian(t *testing.T) {
	built(t)
	t.Parallel() // it waits for a mirror most of the time
	testenv.Need(t, "mmdebstrap", "dpkg-deb")
	if os.Geteuid() != 0 {
		testenv.Unsupported(t, "only root can install")
	}
	root := filepath.Join(t.TempDir(), "debian")
	bootstrap := exec.CommandContext(t.Context(), "mmdebstrap", "--quiet", "--variant=essential",
		"--include=systemd-standalone-sysusers,systemd-standalone-tmpfiles", "bookworm", root)
	if output, err := bootstrap.CombinedOutput(); err != nil {
		testenv.Missing(t, "no mirror gives a fresh Debian: %v\n%s", err, output)
	}
	inside := func(arguments ...string) string {
		t.Helper()
		return run(t, "unshare", append([]string{"--mount", "--propagation", "private", "sh", "-ec", `mount --rbind /proc "$0/proc"; exec chroot "$0" "$@"`, root}, arguments...)...)
	}
	first := one(t, ".deb")
	run(t, "cp", first, filepath.Join(root, "first.deb"))
	inside("dpkg", "--install", "/first.deb")
	const want = "troupe troupe 750 /var/lib/troupe\nroot troupe 750 /etc/troupe\n"
	if got := inside("stat", "--format=%U %G %a %n", "/var/lib/troupe", "/etc/troupe"); got != want {
		t.Errorf("the directories are\n%swant\n%s", got, want)
	}
	if enabled := filepath.Join(root, "etc/systemd/system/multi-user.target.wants/troupe.service"); !linked(enabled) {
		t.Errorf("the service does not start with the system: no %s", enabled)
	}

	for _, file := range []string{"usr/share/man/man1/troupe.1.gz", "usr/share/bash-completion/completions/troupe"} {
		if _, err := os.Stat(filepath.Join(root, file)); err != nil {
			t.Error(err)
		}
	}

	// The next version has other settings, and finds that the installed ones were edited.
	settings, record := filepath.Join(root, settingsPath), filepath.Join(root, home, "record")
	const edited = "data: {directory: /var/lib/troupe}\n"
	for name, text := range map[string]string{settings: edited, record: "kept"} {
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	next := release{architecture: strings.TrimSpace(run(t, "dpkg-deb", "--field", first, "Architecture")), version: "v99.0.0", time: noCommit}
	body, err := writeDeb(next, []file{
		{path: settingsPath, mode: 0o644, body: []byte("# another default\n"), settings: true},
		{path: "usr/lib/sysusers.d/troupe.conf", mode: 0o644, body: source(t, "sysusers.conf")},
		{path: "usr/lib/tmpfiles.d/troupe.conf", mode: 0o644, body: source(t, "tmpfiles.conf")},
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(root, "next.deb"), body, 0o644); err != nil {
		t.Fatal(err)
	}
	inside("dpkg", "--force-confold", "--install", "/next.deb")
	expect(t, settings, edited)
	inside("dpkg", "--remove", "troupe")
	expect(t, settings, edited)
	if output := inside("dpkg", "--purge", "troupe"); !strings.Contains(output, "rm -r /var/lib/troupe") {
		t.Errorf("purge does not tell where the records are:\n%s", output)
	}
	expect(t, record, "kept")
	if _, err := os.Stat(settings); !os.IsNotExist(err) {
		t.Errorf("purge leaves the settings: %v", err)
	}
}

func linked(name string) bool {
	_, err := os.Readlink(name)
	return err == nil
}

func source(t *testing.T, name string) []byte {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("system", name))
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func expect(t *testing.T, name, want string) {
	t.Helper()
	if got, err := os.ReadFile(name); err != nil || string(got) != want {
		t.Errorf("%s holds %q, want %q (%v)", name, got, want, err)
	}
}
