package testenv

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"
)

// recorder is a test that records how it ends.
type recorder struct {
	testing.TB
	outcome string
}

func (r *recorder) end(outcome string) {
	r.outcome = outcome
	runtime.Goexit()
}

func (r *recorder) Fatalf(format string, args ...any) { r.end("fail: " + fmt.Sprintf(format, args...)) }
func (r *recorder) Skipf(format string, args ...any)  { r.end("skip: " + fmt.Sprintf(format, args...)) }

func outcome(t *testing.T, test func(testing.TB)) string {
	r, done := &recorder{TB: t, outcome: "pass"}, make(chan struct{})
	go func() {
		defer close(done)
		test(r)
	}()
	<-done
	return r.outcome
}

func TestNeed(t *testing.T) {
	const reason = "no-such-tool is not in PATH; .ci/install installs it"
	for _, c := range []struct{ strict, program, want string }{
		{"", "no-such-tool", "skip: " + reason},
		{"1", "no-such-tool", "fail: " + reason},
		{"1", "sh", "pass"},
	} {
		t.Setenv(StrictVariable, c.strict)
		if got := outcome(t, func(t testing.TB) { Need(t, "sh", c.program) }); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestUnsupported(t *testing.T) {
	log := filepath.Join(t.TempDir(), "log")
	t.Setenv(StrictVariable, "1")
	t.Setenv(LogVariable, log)
	for _, feature := range []string{"bridge", "XFS"} {
		if got := outcome(t, func(t testing.TB) { Unsupported(t, "no\n%s", feature) }); got != "skip: no "+feature {
			t.Errorf("got %q", got)
		}
	}
	const want = "UNSUPPORTED: TestUnsupported: no bridge\nUNSUPPORTED: TestUnsupported: no XFS\n"
	if got, err := os.ReadFile(log); string(got) != want {
		t.Errorf("the log has %q (%v), want %q", got, err, want)
	}
}
