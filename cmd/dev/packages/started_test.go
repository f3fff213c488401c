package main

import (
	"bufio"
	"encoding/json"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"troupe/simulation/testenv"
)

// TestStarted unpacks each package into an empty root, starts the broker there as the package would, and follows the manual's quick start.
func TestStarted(t *testing.T) {
	t.Run("deb", func(t *testing.T) {
		root := t.TempDir()
		run(t, "dpkg-deb", "-x", one(t, ".deb"), root)
		quickStart(t, filepath.Join(root, "usr/bin"), enclosed(t, root, started(t, filepath.Join(root, unitPath))))
	})
	t.Run("rpm", func(t *testing.T) {
		testenv.Need(t, "rpm2cpio", "cpio")
		root := t.TempDir()
		run(t, "sh", "-c", `rpm2cpio "$0" | cpio --quiet -idm --no-absolute-filenames -D "$1"`, one(t, ".rpm"), root)
		quickStart(t, filepath.Join(root, "usr/bin"), enclosed(t, root, started(t, filepath.Join(root, unitPath))))
	})
	t.Run("tarball", func(t *testing.T) {
		root := t.TempDir()
		run(t, "sh", "-c", `mkdir -p "$1/usr/local" "$1/etc/troupe" && tar -C "$1/usr/local" --strip-components=1 -xzf "$0" && cp "$1/usr/local/share/troupe/troupe.yaml" "$1/etc/troupe"`,
			one(t, ".tar.gz"), root)
		quickStart(t, filepath.Join(root, "usr/local/bin"), enclosed(t, root, started(t, filepath.Join(root, "usr/local/lib/systemd/system/troupe.service"))))
	})
	t.Run("image", func(t *testing.T) {
		testenv.Need(t, "skopeo", "umoci")
		archive, bundle := one(t, ".oci.tar"), filepath.Join(t.TempDir(), "bundle")
		var image struct {
			Architecture string
			Config       struct {
				User                 string
				Entrypoint, Cmd, Env []string
			}
		}
		if err := json.Unmarshal([]byte(run(t, "skopeo", "inspect", "--config", "oci-archive:"+archive)), &image); err != nil {
			t.Fatal(err)
		}
		run(t, "skopeo", "inspect", "docker-archive:"+archive) // as `docker load` reads it
		if info, err := os.Stat(archive); err != nil || info.Size() > 35<<20 || image.Config.User != "65532:65532" {
			t.Errorf("the image has %d bytes, and runs as %q", info.Size(), image.Config.User)
		}
		layout := t.TempDir()
		run(t, "tar", "-C", layout, "-xf", archive)
		version, _, _ := strings.Cut(strings.TrimPrefix(filepath.Base(archive), "troupe-"), "-linux-")
		run(t, "umoci", "unpack", "--rootless", "--image", layout+":"+release{version: version}.tag(), bundle)
		root := filepath.Join(bundle, "rootfs")
		quickStart(t, filepath.Join(root, "usr/bin"), enclosed(t, root, append(image.Config.Entrypoint, image.Config.Cmd...), image.Config.Env...))
	})
}

// TestListensHereOnly starts the broker with the packaged settings in its own network namespace,
// and checks that it has no socket that other machines could reach.
func TestListensHereOnly(t *testing.T) {
	root := t.TempDir()
	run(t, "dpkg-deb", "-x", one(t, ".deb"), root)
	testenv.Need(t, "ip", "unshare", "ss")
	within := enclosed(t, root, started(t, filepath.Join(root, unitPath)))
	broker := exec.Command("unshare", append([]string{"--net", "sh", "-ec", `ip link set lo up; exec "$@"`, "sh"}, within.Args...)...)
	broker.Env = within.Env
	ready := begin(t, broker)
	sockets := run(t, "nsenter", "--net", "--target", strconv.Itoa(broker.Process.Pid), "ss", "--no-header", "--listening", "--numeric", "--tcp", "--udp")
	if n := strings.Count(sockets, "127.0.0.1:"); n < 6 || n != strings.Count(sockets, "\n") || !strings.Contains(sockets, ready.Gateway) {
		t.Errorf("%d sockets are this machine's of\n%s", n, sockets)
	}
	end(t, broker)
}

// started returns the command that a unit starts. The unit must let the broker write only to its
// state directory.
func started(t *testing.T, unit string) []string {
	t.Helper()
	text, err := os.ReadFile(unit)
	if err != nil {
		t.Fatal(err)
	}
	_, command, found := strings.Cut(string(text), "\nExecStart=")
	command, _, _ = strings.Cut(command, "\n")
	for _, line := range []string{"StateDirectory=troupe", "ProtectSystem=strict"} {
		if !strings.Contains(string(text), "\n"+line+"\n") || !found {
			t.Fatalf("%s lacks %s", unit, line)
		}
	}
	return strings.Fields(command)
}

// enclosure runs a command as a dedicated user in its own root directory, where only
// /var/lib/troupe is writable.
const enclosure = `
	root=$1 data=$2 chroot=$3; shift 3
	mkdir -p "$root/proc" "$root/sys" "$root/var/lib/troupe"
	chown 65532:65532 "$data"
	mount --bind "$root" "$root"
	mount --rbind /proc "$root/proc"
	mount --rbind /sys "$root/sys"
	mount --bind "$data" "$root/var/lib/troupe"
	mount -o remount,bind,ro "$root"
	exec "$chroot" --userspec=65532:65532 "$root" "$@"`

// enclosed returns a broker's command in a root directory that holds only a package, with an empty
// data directory.
func enclosed(t *testing.T, root string, command []string, variables ...string) *exec.Cmd {
	t.Helper()
	return enclosedWith(t, root, t.TempDir(), command, variables...)
}

// enclosedWith is like enclosed, with a data directory that outlives the broker.
func enclosedWith(t *testing.T, root, data string, command []string, variables ...string) *exec.Cmd {
	t.Helper()
	testenv.Need(t, "unshare", "chroot")
	if os.Geteuid() != 0 {
		testenv.Unsupported(t, "only root can give a broker a root directory of its own")
	}
	chroot, err := exec.LookPath("chroot")
	if err != nil {
		t.Fatal(err)
	}
	broker := exec.Command("unshare", append([]string{"--mount", "--propagation", "private", "sh", "-ec", enclosure, "sh", root, data, chroot}, command...)...)
	broker.Env = environment(variables...)
	return broker
}

// quickStart starts a broker, runs the manual's first commands against it with the binary in
// directory, and stops it gracefully.
func quickStart(t *testing.T, directory string, broker *exec.Cmd) {
	t.Helper()
	for _, port := range []string{"GATEWAY", "HTTP", "KAFKA", "PEER", "GOSSIP"} {
		broker.Env = append(broker.Env, "TROUPE_"+port+"_ADDRESS=127.0.0.1:0")
	}
	ready := begin(t, broker)
	for _, step := range quickStartSteps(t) {
		own := exec.CommandContext(t.Context(), "sh", "-c", step.command)
		own.Env = environment("PATH="+directory+":"+os.Getenv("PATH"), "TROUPE_BROKER="+ready.Gateway)
		output, err := own.CombinedOutput()
		if err != nil || !strings.Contains(string(output), step.output) {
			t.Errorf("%s: %v, got\n%s\nwant %q", step.command, err, output, step.output)
		}
	}
	end(t, broker)
}

// readyLine is the log entry of a broker that is ready.
type readyLine struct{ Msg, Gateway string }

// begin starts a broker, and returns when it serves. It is killed after a minute.
func begin(t *testing.T, broker *exec.Cmd) (ready readyLine) {
	t.Helper()
	log, err := broker.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := broker.Start(); err != nil {
		t.Fatal(err)
	}
	ended := time.AfterFunc(time.Minute, func() { _ = broker.Process.Kill() })
	t.Cleanup(func() { ended.Stop() })
	lines := bufio.NewReader(log)
	for ready.Msg != "ready" {
		line, err := lines.ReadBytes('\n')
		t.Logf("%s", line)
		if err != nil {
			t.Fatalf("%s did not get ready: %v", broker, broker.Wait())
		}
		_ = json.Unmarshal(line, &ready) // an error from the shell is not JSON
	}
	go io.Copy(io.Discard, lines)
	return ready
}

// end stops a broker gracefully.
func end(t *testing.T, broker *exec.Cmd) {
	t.Helper()
	if err := broker.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if err := broker.Wait(); err != nil {
		t.Errorf("stopped by SIGTERM: %v", err)
	}
}

// step is a command of the manual, and a line that it prints on any machine.
type step struct{ command, output string }

// quickStartTitle is the heading of the manual's commands for one local broker. Later commands name
// other machines.
const quickStartTitle = "\n## Try one broker\n"

// quickStartSteps returns the commands under quickStartTitle, except the one that starts a broker.
func quickStartSteps(t *testing.T) (steps []step) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(checkout, "docs/operations/INSTALL.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(text), quickStartTitle)
	section, _, _ = strings.Cut(section, "\n## ")
	inside := false
	for _, line := range strings.Split(section, "\n") {
		command, isCommand := strings.CutPrefix(line, "$ ")
		switch {
		case strings.HasPrefix(line, "```"):
			inside = line == "```console"
		case inside && isCommand && !strings.HasPrefix(command, "troupe serve"):
			steps = append(steps, step{command: command})
		case inside && !isCommand && !strings.ContainsAny(line, "0123456789…") && len(steps) > 0:
			steps[len(steps)-1].output = line
		}
	}
	if len(steps) < 3 {
		t.Fatalf("INSTALL.md has %d commands", len(steps))
	}
	return steps
}
