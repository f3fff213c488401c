package main

import (
	"bytes"
	"context"
	"crypto/rand"
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/objectstore/s3test"
	"troupe/cmd/troupe/local"
)

// asTroupe in the environment makes this test binary behave as troupe itself, so that tests start real brokers and real
// commands without building anything.
const asTroupe = "TEST_AS_TROUPE"

func TestMain(m *testing.M) {
	cli.BucketDefaults.Dial, cli.BucketDefaults.RetryDelay = s3test.Options(nil).Dial, 20*time.Millisecond
	if os.Getenv(asTroupe) != "" {
		asTroupeItself()
	}
	os.Setenv(asTroupe, "1")
	isolateFromUser()
	os.Setenv("TROUPE_HTTP_ADDRESS", "") // several brokers run at once
	os.Setenv("TROUPE_KAFKA_ADDRESS", "")
	os.Setenv("TROUPE_REGISTRY_ADDRESS", "")
	os.Setenv("TROUPE_PEER_ADDRESS", "127.0.0.1:0")
	os.Setenv("TROUPE_GOSSIP_ADDRESS", "127.0.0.1:0")
	flag.Parse()
	if !slices.ContainsFunc(os.Args, func(a string) bool { return strings.HasPrefix(a, "-test.parallel") }) {
		_ = flag.Set("test.parallel", "4") // these tests mostly wait (see besideOthers); more brokers would need too much memory
	}
	os.Exit(keepAll(m.Run))
}

// isolateFromUser hides the settings and the login file of the user that runs the tests.
func isolateFromUser() {
	for _, pair := range os.Environ() {
		if name, _, _ := strings.Cut(pair, "="); strings.HasPrefix(name, "TROUPE_") && name != "TROUPE_PACKAGES" ||
			strings.HasPrefix(name, "AWS_") {
			os.Unsetenv(name)
		}
	}
	os.Unsetenv("NOTIFY_SOCKET")
	os.Setenv("AWS_CONFIG_FILE", os.DevNull)
	os.Setenv("AWS_SHARED_CREDENTIALS_FILE", os.DevNull)
	os.Setenv("AWS_ACCESS_KEY_ID", s3test.AccessKey)
	os.Setenv("AWS_SECRET_ACCESS_KEY", s3test.SecretKey)
	// Tests that run the go command still need its settings, which are in the same directory.
	if directory, err := os.UserConfigDir(); err == nil && os.Getenv("GOENV") == "" {
		os.Setenv("GOENV", filepath.Join(directory, "go", "env"))
	}
	os.Setenv("XDG_CONFIG_HOME", filepath.Join(os.TempDir(), "troupe-absent-"+rand.Text()))
}

// startBroker starts a broker process on a free port, and stops it when the test ends. Its
// directory outlives it.
func startBroker(t *testing.T) *local.Process {
	t.Helper()
	return brokerAt(t, t.TempDir(), "127.0.0.1:0")
}

func brokerAt(t *testing.T, directory, gateway string) *local.Process {
	t.Helper()
	p := processAt(t, directory, gateway)
	if p == nil {
		t.FailNow()
	}
	return p
}

// processAt starts a broker process with more on its command line. It may be called from any goroutine: on failure it returns nil.
func processAt(t *testing.T, directory, gateway string, more ...string) *local.Process {
	t.Helper()
	log := filepath.Join(directory, "broker.log")
	initFounder(t, filepath.Join(directory, "data"), more)
	p, err := local.StartProcess(t.Context(), filepath.Join(directory, "data"), gateway, log, more...)
	if err != nil {
		text, _ := os.ReadFile(log) // the file is removed with the test's directory
		t.Errorf("%v; the broker's log:\n%s", err, text)
		return nil
	}
	t.Cleanup(func() {
		keepMetrics(t, p)
		p.Kill()
		learnKeys(filepath.Join(directory, "data"))
		if text, err := os.ReadFile(log); err == nil && t.Failed() {
			t.Logf("the broker's log:\n%s", text)
		}
	})
	return p
}

// result is the exit code and output of one command.
type result struct {
	code          int
	out, problems string
}

// troupe runs one command line in this process.
func troupe(t *testing.T, in string, arguments ...string) result {
	t.Helper()
	var out, problems bytes.Buffer
	code := execute(context.WithoutCancel(t.Context()), arguments, strings.NewReader(in), &out, &problems)
	return result{code: code, out: out.String(), problems: problems.String()}
}

// must runs one command line that must succeed, and returns its output.
func must(t *testing.T, in string, arguments ...string) string {
	t.Helper()
	r := troupe(t, in, arguments...)
	if r.code != cli.ExitOK {
		t.Fatalf("troupe %s: exit %d\n%s%s", strings.Join(arguments, " "), r.code, r.out, r.problems)
	}
	return r.out
}

var givenAddresses sync.Map

// freeAddress returns a loopback address on which nothing listens, and that no other test is about to use.
func freeAddress(t *testing.T) string {
	t.Helper()
	free, err := local.FreeAddresses(1)
	if err != nil {
		t.Fatal(err)
	}
	if _, given := givenAddresses.LoadOrStore(free[0], true); given {
		return freeAddress(t)
	}
	return free[0]
}
