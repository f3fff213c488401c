package main

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// runAndPrint returns the lines of the table, without times and with single spaces.
func runAndPrint(t *testing.T, limit time.Duration, parts ...part) (lines []string, err error) {
	t.Helper()
	results := runner{seed: 7, limit: limit, logs: t.TempDir(), out: io.Discard}.run(t.Context(), parts)
	for i := range results {
		results[i].took = ""
	}
	var out strings.Builder
	if err := results.print(&out); err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(out.String()) {
		if words := strings.Fields(line); len(words) > 0 {
			lines = append(lines, strings.Join(words, " "))
		}
	}
	return lines[1:], results.err()
}

func TestTable(t *testing.T) {
	t.Setenv("TEST_STRICT", "")
	got, err := runAndPrint(t, time.Minute,
		part{"a", []check{
			{"seed", `echo "replay: sim --seed $(($SEED + 1))" >&2; exit 3`},
			{"strict", `echo "replay: nothing"; test -n "$TEST_STRICT"`},
			{"tool", "no-such-tool"},
		}},
		part{"b", []check{
			{"kernel", `cd / && for i in 1 2; do echo "UNSUPPORTED: TestX: no XFS" >> "$TEST_SKIP_LOG"; done; echo ok`},
			{"client", `echo "CLIENT FAULT: sarama: stalls"`},
		}})
	want := []string{
		"a seed FAILED make nightly PARTS=seed SEED=7 # exit status 3",
		"sim --seed 8",
		"a strict passed",
		"a tool FAILED make nightly PARTS=tool SEED=7 # exit status 127",
		"b kernel passed",
		"skipped TestX: no XFS",
		"b client passed",
		"client fault sarama: stalls",
		"passed 3, failed 2, skipped 1, known faults of clients 1",
	}
	if diff := cmp.Diff(want, got); diff != "" || err == nil {
		t.Errorf("error %v, table (-want +got):\n%s", err, diff)
	}
	if _, err := runAndPrint(t, time.Minute, part{"a", []check{{"fine", "true"}}}); err != nil {
		t.Error(err)
	}
}

func TestTimeLimitFailsTheRestOfAPart(t *testing.T) {
	got, err := runAndPrint(t, 100*time.Millisecond,
		part{"a", []check{{"hangs", "trap 'exit 0' TERM; tail -f /dev/null & wait"}, {"next", "true"}}})
	if err == nil || !strings.HasSuffix(got[0], "the part took over 100ms") || !strings.Contains(got[1], "not run") {
		t.Errorf("error %v, table %q", err, got)
	}
}

func TestCILimitsEachCheck(t *testing.T) {
	r := runner{ci: true, limit: 100 * time.Millisecond, logs: t.TempDir(), out: io.Discard}
	for _, result := range r.run(t.Context(), []part{{"a", []check{{"x", "sleep 20"}, {"y", "sleep 20"}}}}) {
		if result.outcome != failed || !strings.HasSuffix(result.detail, "# the check took over 100ms") {
			t.Errorf("%+v", result)
		}
	}
}

// The two ends of a FIFO open only together, so the checks pass only if they run at once.
func TestCI(t *testing.T) {
	t.Chdir(t.TempDir())
	var out strings.Builder
	results := runner{ci: true, limit: time.Minute, logs: "logs", out: &out}.run(t.Context(), []part{
		{"setup", []check{{"fifo", "mkfifo fifo"}}},
		{background, []check{{"reads", "cat fifo"}, {"late", "false"}}},
		{"code", []check{{"fails", "echo $((6 * 7)) mistakes; false"}, {"writes", "echo > fifo"}}},
	})
	var got []string
	for _, r := range results {
		got = append(got, strings.TrimSpace(r.check+" "+string(r.outcome)+" "+r.detail))
	}
	want := []string{
		"fifo passed", "reads passed", "late FAILED .ci/run late  # exit status 1",
		"fails FAILED .ci/run fails  # exit status 1", "writes passed",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if before, _, _ := strings.Cut(out.String(), "writes: "); !strings.Contains(before, "42 mistakes") {
		t.Errorf("a failure's output does not precede the next check:\n%s", &out)
	}
}

func TestExcerptKeepsFailures(t *testing.T) {
	noise := strings.Repeat("noise\n", 10*excerptLines)
	got := excerpt("first\n" + noise + "  --- FAIL: TestX\nreason\n" + noise + "last")
	for _, want := range []string{"first\n", "[...]\n  --- FAIL: TestX\nreason\n", "\nlast"} {
		if !strings.Contains(got, want) || strings.Count(got, "\n") > 3*excerptLines {
			t.Fatalf("the excerpt is too long or lacks %q:\n%s", want, got)
		}
	}
}

func TestChoose(t *testing.T) {
	all := []part{{"a", []check{{name: "x"}, {name: "y"}}}, {"b", []check{{name: "z"}}}}
	for list, want := range map[string]string{"": "xyz", "a": "xy", "b, y": "yz", "a,x": "xy", "a,c": ""} {
		chosen, err := choose(all, list)
		got := ""
		for _, p := range chosen {
			for _, c := range p.checks {
				got += c.name
			}
		}
		if got != want || (err != nil) != (want == "") {
			t.Errorf("%q selects %q (%v), want %q", list, got, err, want)
		}
	}
}
