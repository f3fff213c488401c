package main

import (
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"troupe/simulation/testenv"
)

// inNetwork has no TROUPE_ prefix, so that brokers do not take it for a setting.
const inNetwork = "TEST_IN_OWN_NETWORK"

// ownNetwork reruns the test in its own network namespace, where only the test can reach wildcard
// listeners, and reports whether this process is that rerun. It skips the test if the system does
// not allow it.
func ownNetwork(t *testing.T) bool {
	t.Helper()
	if os.Getenv(inNetwork) != "" {
		raise(t, "lo")
		return true
	}
	if err := networks(); err != nil {
		testenv.Unsupported(t, "this system gives a test no network of its own: %v", err)
	}
	var output strings.Builder
	again := inOwnNetwork("-test.run=^"+t.Name()+"$", "-test.v", "-test.short="+strconv.FormatBool(testenv.Short()))
	again.Stdout, again.Stderr = &output, &output
	switch err := again.Run(); {
	case err != nil:
		t.Errorf("%v:\n%s", err, &output)
	case strings.Contains(output.String(), "--- SKIP: "+t.Name()+" ("):
		t.Skip(&output) // The rerun has recorded the reason.
	case !strings.Contains(output.String(), "--- PASS: "+t.Name()+" ("):
		t.Errorf("the test did not run in its namespace:\n%s", &output)
	}
	return false
}

// besideOthers is ownNetwork for tests that mostly wait for elections and failure detection. They
// run in parallel, and no other test can take the ports of a broker that is temporarily down.
// Without network namespaces, the test runs in this process, alone.
func besideOthers(t *testing.T) bool {
	t.Helper()
	if os.Getenv(inNetwork) == "" {
		if networks() != nil {
			return true
		}
		t.Parallel()
	}
	return ownNetwork(t)
}

// networks returns an error if the system cannot give a test its own network namespace.
var networks = sync.OnceValue(func() error { return inOwnNetwork("-test.run=^$").Run() })

// inOwnNetwork returns a command that runs this test binary in a new network namespace.
func inOwnNetwork(arguments ...string) *exec.Cmd {
	c := exec.Command(os.Args[0], arguments...)
	c.Env = append(slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, asTroupe+"=") }), inNetwork+"=1")
	c.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  syscall.CLONE_NEWUSER | syscall.CLONE_NEWNET,
		UidMappings: []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Getuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Getgid(), Size: 1}},
		Pdeathsig:   syscall.SIGKILL,
	}
	return c
}

// raise brings a network interface up.
func raise(t *testing.T, name string) {
	t.Helper()
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(socket)
	request, err := unix.NewIfreq(name)
	if err != nil {
		t.Fatal(err)
	}
	request.SetUint16(unix.IFF_UP)
	if err := unix.IoctlIfreq(socket, unix.SIOCSIFFLAGS, request); err != nil {
		t.Fatal(err)
	}
}
