package memory

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/internal/launch"
	"troupe/gateway/tools/task"
	"troupe/simulation/testenv"
)

func TestVerdicts(t *testing.T) {
	const below, limit = 256<<20 - 1, 256 << 20
	busy := retriable(errors.New("busy"))
	for _, test := range []struct {
		name     string
		peak     int64
		outcomes []error
		want     string
	}{
		{"overloaded", below, []error{busy, nil, errEmpty}, "passed"},
		{"at the limit", limit, []error{nil}, "the peak of 256 MiB reaches the limit"},
		{"no sample", 0, []error{nil}, "not measured"},
		{"always refused", below, []error{busy}, "no progress"},
		{"always empty", below, []error{errEmpty}, "no progress"},
		{"permanent error", below, []error{nil, errors.New("too large")}, "too large"},
	} {
		counts := newTally("load")
		for _, err := range test.outcomes {
			counts.count(err)
		}
		var out strings.Builder
		result{limitMiB: 256, phases: []phase{{peak: below}, {peak: test.peak, tallies: []*tally{counts}}}}.print(&out)
		if !strings.Contains(out.String(), test.want) || strings.Contains(out.String(), "FAILED") == (test.want == "passed") {
			t.Errorf("%s: want %q in:\n%s", test.name, test.want, &out)
		}
	}
}

func TestHTTPOutcomes(t *testing.T) {
	const opening = "event: cursor\ndata: {}\n\n"
	record := "data: " + strings.Repeat("x", largeBytes) + "\n\n"
	for _, test := range []struct {
		status           int
		retryAfter, body string
		read             func(io.Reader) error
		want             string
	}{
		{200, "", record, discardLarge, "done"},
		{200, "", `{"records":[]}`, discardLarge, "empty"},
		{429, "1", "", discard, "retried"},
		{503, "1", "", discard, "retried"},
		{503, "", "", discard, "failed"},
		{413, "", "", discard, "failed"},
		{409, "", `{"error":"LOCK_LOST"}`, discard, "retried"},
		{409, "", `{"error":"QUEUE_LIMIT"}`, discard, "failed"},
		{500, "", `{"error_code":50002}`, discard, "retried"},
		{500, "", `{"error_code":50001}`, discard, "failed"},
		{200, "", opening + record, awaitLargeEvent, "done"},
		{200, "", opening + record[:largeBytes/2], awaitLargeEvent, "retried"},
		{200, "", opening + "event: error\ndata: {\"error_code\":429}\n\n", awaitLargeEvent, "retried"},
		{200, "", opening + "event: error\ndata: {\"error_code\":500}\n\n", awaitLargeEvent, "failed"},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", test.retryAfter)
			w.WriteHeader(test.status)
			_, _ = io.WriteString(w, test.body)
		}))
		b := &broker{rest: server.Listener.Addr().String(), web: server.Client()}
		err := b.call(t.Context(), request{url: b.rest}, test.read)
		server.Close()
		got := "failed"
		switch {
		case err == nil:
			got = "done"
		case errors.Is(err, errEmpty):
			got = "empty"
		case errors.Is(err, errRetriable):
			got = "retried"
		}
		if got != test.want {
			t.Errorf("status %d with %.70q: %s (%v), want %s", test.status, test.body, got, err, test.want)
		}
	}
}

func TestStalledLoadsEnd(t *testing.T) {
	stalled := load{name: "stalled", clients: 2, connect: func(context.Context, *broker, int) (step, error) {
		return func(ctx context.Context) error { <-ctx.Done(); return nil }, nil
	}}
	p := &plan{duration: time.Millisecond, stall: time.Millisecond}
	for _, counts := range p.drive(t.Context(), nil, mix{loads: []load{stalled, stalled}}) {
		if counts.problem() == nil {
			t.Error("a load without a response has passed")
		}
	}
}

func TestServedLoadsMakeRoomForStarvedOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		room := make(chan struct{})
		hog := load{name: "hog", clients: 1, connect: func(ctx context.Context, _ *broker, _ int) (step, error) {
			context.AfterFunc(ctx, func() { close(room) })
			return func(ctx context.Context) error { return task.Sleep(ctx, time.Second) }, nil
		}}
		starved := load{name: "starved", clients: 1, connect: func(context.Context, *broker, int) (step, error) {
			return func(ctx context.Context) error { <-room; return task.Sleep(ctx, time.Second) }, nil
		}}
		p := &plan{duration: time.Second, stall: time.Minute}
		for _, counts := range p.drive(t.Context(), nil, mix{loads: []load{hog, starved}}) {
			if err := counts.problem(); err != nil || counts.starved != (counts.load == "starved") {
				t.Errorf("%s: starved %v, %v", counts.load, counts.starved, err)
			}
		}
	})
}

func TestWatchKillsAtTheCeiling(t *testing.T) {
	if runtime.GOOS != "linux" {
		testenv.Unsupported(t, "it reads /proc")
	}
	process, err := launch.Start(exec.CommandContext(t.Context(), "sleep", "10"), filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	var cause error
	peak := watch(&rig.Server{Process: process}, 4096, func(err error) { cause = err })
	if peak < 4096 || cause == nil || process.Running() || process.Err == nil {
		t.Errorf("the peak is %d, the cause %v, and the process's result %v", peak, cause, process.Err)
	}
}

func TestFlags(t *testing.T) {
	p, err := parseFlags([]string{"-rows", "all,registry+console"})
	if err != nil || len(p.mixes) != len(loads)+2 || len(p.mixes[len(loads)].loads) != len(loads) || len(p.mixes[len(loads)+1].loads) != 2 {
		t.Errorf("the plan is %v (%v)", p, err)
	}
	for _, wrong := range []string{"-rows=registry+", "-rows=", "-limits=256MiB", "-procs=0", "-duration=0", "extra"} {
		if _, err := parseFlags([]string{wrong}); err == nil {
			t.Errorf("%s is accepted", wrong)
		}
	}
}
