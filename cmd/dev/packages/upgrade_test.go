package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"troupe/cmd/dev/released"
	"troupe/simulation/real"
	"troupe/simulation/testenv"
)

// TestUpgradeOfCluster installs the last release's package on three machines, and upgrades them as
// UPGRADING.md describes. It then installs the package again, one machine at a time, which no write may
// notice. Clients that produce and consume throughout must see no lost or duplicated records.
func TestUpgradeOfCluster(t *testing.T) {
	built(t)
	testenv.Need(t, "rpm", "unshare", "chroot")
	if os.Geteuid() != 0 {
		testenv.Unsupported(t, "only root can install")
	}
	last, script := lastRelease(t), upgradeScript(t)
	var machines []*machine
	var gateways []string
	for i := range 3 {
		m := &machine{root: t.TempDir(), data: t.TempDir(), address: fmt.Sprintf("127.85.%d.%d", os.Getpid()%256, i+1)}
		m.install(t, last)
		m.configure(t, machines)
		if i == 0 {
			m.initialize(t)
		}
		machines, gateways = append(machines, m), append(gateways, m.address+":9642")
		m.start(t)
		m.says(t, strings.Replace(script, "--brokers 3", fmt.Sprintf("--brokers %d", i+1), 1))
	}
	today := one(t, ".rpm")
	together := func(context.Context) error {
		for _, m := range machines {
			m.stop(t)
		}
		for _, m := range machines {
			m.upgrade(t, today)
			m.start(t)
		}
		machines[0].says(t, script)
		return nil
	}
	rolling := func(context.Context) error {
		for _, m := range machines {
			m.upgrade(t, today)
			m.stop(t)
			m.start(t)
			m.says(t, script)
		}
		return nil
	}
	report, err := real.Accompany(t.Context(), real.Config{Length: 5 * time.Second, Trace: t.Output()}, gateways,
		real.Action{Name: "upgrade", Do: together}, real.Action{Name: "rolling", Do: rolling})
	if err != nil {
		t.Fatal(err)
	}
	report.Print(t.Output())
	if report.Violation != nil {
		t.Fatal(report.Violation)
	}
	if worst := report.Stages[3]; worst.Acknowledged == 0 || worst.Failed+worst.Unknown > 0 {
		t.Errorf("clients felt it: %+v", worst)
	}
}

// lastRelease builds the last release's rpm from git with that release's own sources, and returns its name.
func lastRelease(t *testing.T) string {
	t.Helper()
	repository, err := released.Last.Repository(t.Context())
	if errors.Is(err, released.ErrAbsent) {
		testenv.Missing(t, "%v", err)
	}
	if err != nil {
		t.Fatal(err)
	}
	clone, out := filepath.Join(t.TempDir(), "troupe"), t.TempDir()
	run(t, "git", "clone", "-q", "--no-checkout", repository, clone)
	run(t, "git", "-C", clone, "checkout", "-q", string(released.Last))
	run(t, "go", "-C", clone, "run", "./cmd/packages", "-out", out, "-architectures", runtime.GOARCH)
	found, err := filepath.Glob(filepath.Join(out, "*.rpm"))
	if err != nil || len(found) != 1 {
		t.Fatalf("the last release has the packages %q, %v", found, err)
	}
	return found[0]
}

// upgradeScript returns what UPGRADING.md says to run after the packages are installed.
func upgradeScript(t *testing.T) string {
	t.Helper()
	const script = "troupe cluster status --exit-when-healthy --brokers 3 --timeout 5m"
	text, err := os.ReadFile("../../../docs/operations/UPGRADING.md")
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(text), "`"+script+"`") {
		t.Fatalf("UPGRADING.md lacks %q", script)
	}
	return script
}

// machine is a root directory with a package, its own address, and a broker that runs as the
// package's unit specifies.
type machine struct {
	root, data, address string
	broker              *exec.Cmd
}

// install installs or upgrades a package with rpm.
func (m *machine) install(t *testing.T, name string) {
	t.Helper()
	run(t, "rpm", "--root", m.root, "--noscripts", "--nodeps", "--upgrade", "--replacepkgs", "--oldpackage", name)
}

// upgrade installs a package, which must keep the settings.
func (m *machine) upgrade(t *testing.T, name string) {
	t.Helper()
	before := m.settings(t)
	m.install(t, name)
	if now := m.settings(t); now != before {
		t.Fatalf("the upgrade changes the settings:\n%s", now)
	}
}

func (m *machine) settings(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(m.root, settingsPath))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// configure edits the settings for a cluster as INSTALL.md describes: all brokers share the first
// one's secret, and join it. Each machine's own settings come last.
func (m *machine) configure(t *testing.T, others []*machine) {
	t.Helper()
	secret := []byte(run(t, filepath.Join(m.root, programPath), "secret", "new"))
	edit := []string{"#cluster:", "cluster:", "#  secret_file:", "  secret_file:"}
	if len(others) > 0 {
		var err error
		if secret, err = os.ReadFile(filepath.Join(others[0].root, "etc/troupe/secret")); err != nil {
			t.Fatal(err)
		}
		edit = append(edit, "#  join: 10.0.0.5", "  join: "+others[0].address)
	}
	settings := strings.NewReplacer(edit...).Replace(m.settings(t))
	ports := map[string]int{"gateway": 9642, "peer": 9643, "gossip": 9644, "http": 9645, "kafka": 9092, "registry": 8081}
	for section, port := range ports {
		settings += fmt.Sprintf("%s: {address: \"%s:%d\"}\n", section, m.address, port)
	}
	for name, text := range map[string]string{settingsPath: settings, "etc/troupe/secret": string(secret)} {
		if err := os.WriteFile(filepath.Join(m.root, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// initialize runs troupe init as the broker's user. The first broker has a secret but no join, so it
// would refuse an empty directory.
func (m *machine) initialize(t *testing.T) {
	t.Helper()
	command := enclosedWith(t, m.root, m.data, []string{"/" + programPath, "init", "/var/lib/troupe"})
	if output, err := command.CombinedOutput(); err != nil {
		t.Fatalf("troupe init: %v\n%s", err, output)
	}
}

// start starts the broker without waiting for it.
func (m *machine) start(t *testing.T) {
	t.Helper()
	m.broker = enclosedWith(t, m.root, m.data, started(t, filepath.Join(m.root, unitPath)))
	log, err := os.OpenFile(filepath.Join(m.root, "log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err == nil {
		m.broker.Stderr = log
		err = errors.Join(m.broker.Start(), log.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	broker := m.broker
	t.Cleanup(func() {
		if broker.ProcessState == nil {
			_ = broker.Process.Kill()
			_ = broker.Wait()
		}
		if text, err := os.ReadFile(filepath.Join(m.root, "log")); err == nil && t.Failed() {
			t.Logf("%s:\n%s", m.address, text)
		}
	})
}

func (m *machine) stop(t *testing.T) {
	t.Helper()
	if err := m.broker.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if err := m.broker.Wait(); err != nil {
		t.Errorf("the broker at %s: %v", m.address, err)
	}
}

// says runs a shell command on the machine. The command must succeed.
func (m *machine) says(t *testing.T, line string) {
	t.Helper()
	command := exec.CommandContext(t.Context(), "sh", "-ec", line)
	command.Env = environment("PATH="+filepath.Join(m.root, "usr/bin")+":"+os.Getenv("PATH"), "TROUPE_BROKER="+m.address+":9642")
	if output, err := command.CombinedOutput(); err != nil {
		t.Fatalf("%s on %s: %v\n%s", line, m.address, err, output)
	}
}
