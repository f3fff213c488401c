package schedule

import (
	"context"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

// jumpingClock ends every wait at once, by advancing.
type jumpingClock struct{ now time.Time }

func (c *jumpingClock) Now() time.Time { return c.now }

func (c *jumpingClock) After(d time.Duration) <-chan time.Time {
	c.now = c.now.Add(d)
	fired := make(chan time.Time, 1)
	fired <- c.now
	return fired
}

func TestStartTimes(t *testing.T) {
	type run struct {
		result  Result
		seconds int
	}
	fails := func(n int) []run { return slices.Repeat([]run{{Failed, 0}}, n) }
	for _, c := range []struct {
		name  string
		every int
		runs  []run
		want  []int64 // includes the start of one more run, which is interrupted
	}{
		{"start to start", 300, []run{{Complete, 20}, {Complete, 299}}, []int64{0, 300, 600}},
		{"missed runs are not made up", 300, []run{{Complete, 1000}, {Complete, 1}}, []int64{0, 1000, 1300}},
		{"a backup with a flaw is not retried", 300, []run{{Incomplete, 60}, {Damaged, 1}}, []int64{0, 300, 600}},
		{"backoff has a limit", 86400, fails(7), []int64{0, 10, 30, 70, 150, 310, 610, 910}},
		{"backoff stays within the interval", 15, fails(3), []int64{0, 10, 25, 40}},
		{"success resets the backoff", 300, append(fails(2), run{Complete, 0}, run{Failed, 400}), []int64{0, 10, 30, 330, 740}},
	} {
		ctx, cancel := context.WithCancel(t.Context())
		clock := &jumpingClock{time.Unix(0, 0)}
		var starts []int64
		reported := 0
		(&Scheduler{
			Every: time.Duration(c.every) * time.Second, Clock: clock,
			Backup: func(context.Context) Outcome {
				if starts = append(starts, clock.now.Unix()); len(starts) > len(c.runs) {
					cancel()
					return Outcome{Result: Failed}
				}
				r := c.runs[len(starts)-1]
				clock.now = clock.now.Add(time.Duration(r.seconds) * time.Second)
				return Outcome{Result: r.result}
			},
			Finished: func(Outcome, time.Duration, time.Duration) { reported++ },
		}).Run(ctx)
		cancel()
		if !slices.Equal(starts, c.want) || reported != len(c.runs) {
			t.Errorf("%s: runs started at %v, want %v; %d were reported", c.name, starts, c.want, reported)
		}
	}
}

func TestStopsWhileWaiting(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	runs := 0
	(&Scheduler{
		Every: 24 * time.Hour, Clock: SystemClock{},
		Backup:   func(context.Context) Outcome { runs++; return Outcome{Result: Complete} },
		Finished: func(Outcome, time.Duration, time.Duration) { go cancel() },
	}).Run(ctx)
	if runs != 1 {
		t.Errorf("%d runs", runs)
	}
}

func scrape(m *Metrics) string {
	w := httptest.NewRecorder()
	m.Handler().ServeHTTP(w, httptest.NewRequest("GET", "/metrics", nil))
	return w.Body.String()
}

func TestMetrics(t *testing.T) {
	m := NewMetrics("s3://b/\xff", "", time.Minute)
	m.SetLastSuccess(time.Time{})
	for _, step := range []struct {
		outcome Outcome
		want    []string
	}{
		{Outcome{Result: Failed, CopiedBytes: 5}, []string{"last_success_timestamp_seconds{} 0", "interval_seconds{} 60",
			`runs_total{result="failed"} 1`, `runs_total{result="complete"} 0`, "duration_seconds{} 0"}},
		{Outcome{Result: Complete, Started: time.Unix(100, 0), CopiedBytes: 7, SizeBytes: 9, PruneFailed: true},
			[]string{"last_success_timestamp_seconds{} 100", "copied_bytes_total{} 12", "duration_seconds{} 2", "prune_failing{} 1"}},
		{Outcome{Result: Failed}, []string{"last_success_timestamp_seconds{} 100", "size_bytes{} 9", "prune_failing{} 1"}},
		{Outcome{Result: Incomplete, Started: time.Unix(200, 0), OmittedRanges: 3},
			[]string{"last_success_timestamp_seconds{} 100", "omitted_ranges{} 3", "prune_failing{} 1"}},
		{Outcome{Result: Damaged, Started: time.Unix(300, 0), PruneFailed: true}, []string{"last_success_timestamp_seconds{} 100"}},
		{Outcome{Result: Complete, Started: time.Unix(400, 0)}, []string{"last_success_timestamp_seconds{} 400", "prune_failing{} 0"}},
	} {
		m.Record(step.outcome, 2*time.Second)
		text := strings.NewReplacer(`directory="s3://b/?",`, "", `,selection=""`, "", `selection=""`, "").Replace(scrape(m))
		for _, want := range step.want {
			if !strings.Contains(text, "\ntroupe_backup_"+want+"\n") {
				t.Errorf("after %+v, %s is not in\n%s", step.outcome, want, text)
			}
		}
	}
}

func TestMetricsAreDocumented(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/reference/METRICS.md")
	if err != nil {
		t.Fatal(err)
	}
	families, err := NewMetrics("", "", 0).registry.Gather()
	if err != nil || len(families) != strings.Count(string(page), " | `troupe_backup_") {
		t.Errorf("the page does not list exactly %d metrics of backups: %v", len(families), err)
	}
	for _, f := range families {
		if row := "| " + strings.ToLower(f.GetType().String()) + " | `" + f.GetName() + "` |"; !strings.Contains(string(page), row) {
			t.Errorf("the page lacks the row %s", row)
		}
	}
}
