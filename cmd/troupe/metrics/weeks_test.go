package metrics

import (
	"compress/gzip"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"troupe/simulation/testenv"
)

// held lists the alerts that must fire while a fault persists. Faults that are not listed, such as
// a restart, end immediately.
var held = map[string][]string{
	"kill":              {"TroupeBrokerDown", "TroupeMemberDown"},
	"pause":             {"TroupeBrokerDown", "TroupeMemberDown"},
	"stop":              {"TroupeBrokerDown"},
	"cut both ways":     {"TroupeMemberDown"},
	"cut what it sends": {"TroupeMemberDown"},
	"cut what it hears": {"TroupeMemberDown"},
	"cut from one":      {"TroupeLinksMissing", "TroupeProblems"},
	"full disk":         {"TroupeDiskFull", "TroupeErrors", "TroupeProblems"},
	"quorum lost":       {"TroupeBrokerDown", "TroupeProblems"},
	"certificate ends":  {"TroupeCertificateEnds"},
	"disk fills":        {"TroupeDiskFills"},
}

// unrecorded lists the metrics that alerts use and the recording lacks. TestTwoWeeks says nothing about
// those alerts; alerts_test.yml and TestPrometheusAlertsOnIdleCluster in cmd/troupe test them.
var unrecorded = []string{
	"troupe_partitions_group_lag_records", "troupe_partitions_offline", "troupe_partitions_under_replicated",
	"troupe_wal_disk_total_bytes", "troupe_partitions_compactions_waiting", "troupe_partitions_held_by_transaction_seconds",
	"troupe_partitions_queue_stuck_dead_letter_partitions", "troupe_partitions_queue_lost_records_total",
	"troupe_partitions_group_next_to_expire", "troupe_partitions_queue_kept_dead_records",
	"troupe_partitions_queue_kept_expired_records", "troupe_partitions_queue_writes_refused",
	"troupe_partitions_queue_limited_partitions", "troupe_partitions_limit_used", "troupe_partitions_limit_max",
	"troupe_backup_last_success_timestamp_seconds", "troupe_backup_interval_seconds", "troupe_backup_duration_seconds",
	"troupe_backup_prune_failing", "troupe_partitions_tier_failing_partitions", "troupe_wal_abandoned_bytes",
	"troupe_actors_demoted_since_timestamp_seconds", "troupe_actors_demotion_latency_seconds",
	"troupe_actors_broken_links", "troupe_cmd_certificate_end_timestamp_seconds", "troupe_wal_scrub_overdue_seconds",
	"troupe_partitions_queue_overdue_seconds", "troupe_partitions_group_not_ready",
}

const (
	// A lasting fault loops over this part of its recording, in seconds since it began. By then it
	// has taken effect and has not ended.
	heldFrom, heldTo = 13, 15
	// calmest is the number of quiet seconds at the end of the time between two faults. Before
	// them, brokers may still count a wiped broker as present.
	calmest = 2
	// longest is how long a lasting fault takes, in minutes: longer than any alert waits.
	longest = 60
	// The alert for rot lasts for days, so that fault happens once, at the end.
	rot, rotAlert = "rot", "TroupeDamagedSegments"
	// short is the number of days in a run that is not the full one.
	short = 2
	// noticed is the number of minutes after a fault by which its alerts must have cleared.
	noticed = 3
)

// TestTwoWeeks assembles two weeks of metrics from the recording. Each fault occurs repeatedly, for
// seconds or for longer than any alert waits, with quiet hours in between. promtool checks that
// each fault's alerts fire, and that none fires in the quiet hours. That takes a minute, so the
// test covers only two days unless `make check-packages` has set TROUPE_PACKAGES.
func TestTwoWeeks(t *testing.T) {
	testenv.Long(t)
	testenv.Need(t, "promtool")
	file, err := os.Open(recorded)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	var r recording
	compressed, err := gzip.NewReader(file)
	if err == nil {
		err = json.NewDecoder(compressed).Decode(&r)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range seriesName.FindAllString(text(t, alerts), -1) {
		if slices.Contains(unrecorded, name) {
			continue
		}
		if !slices.ContainsFunc(slices.Collect(maps.Keys(r.Series)), func(series string) bool { return strings.HasPrefix(series, name+"{") }) {
			t.Errorf("%s lacks %s: go test ./cmd/troupe/metrics -run TestRecord -record", recorded, name)
		}
	}
	days := short // enough for each fault to occur
	if os.Getenv("TROUPE_PACKAGES") != "" {
		days = 14
	}
	w := &weeks{recording: &r, random: rand.New(rand.NewPCG(1, 1))}
	w.layOut(days)
	path, err := filepath.Abs(alerts)
	if err != nil {
		t.Fatal(err)
	}
	tests, err := json.Marshal(map[string]any{ // JSON is valid YAML
		"rule_files": []string{path}, "evaluation_interval": "1m",
		"tests": []any{map[string]any{"interval": "1m", "input_series": w.series(), "promql_expr_test": w.expected}},
	})
	if err != nil {
		t.Fatal(err)
	}
	name := filepath.Join(t.TempDir(), "weeks.yml")
	if err := os.WriteFile(name, tests, 0o600); err != nil {
		t.Fatal(err)
	}
	if printed, err := exec.CommandContext(t.Context(), "promtool", "test", "rules", name).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, printed)
	}
}

// weeks is a long timeline that is assembled from recorded seconds.
type weeks struct {
	recording *recording
	random    *rand.Rand
	seconds   []int
	expected  []expectation
}

// expectation is a query of a promtool test and its expected result.
type expectation struct {
	Expr    string   `json:"expr"`
	At      string   `json:"eval_time"`
	Samples []sample `json:"exp_samples"`
}

type sample struct {
	Labels string `json:"labels"`
	Value  int    `json:"value"`
}

// layOut fills the given number of days with faults in random order.
func (w *weeks) layOut(days int) {
	var faults []int
	for i, p := range w.recording.Phases {
		if p.Fault != "" && p.Fault != rot {
			faults = append(faults, i)
		}
	}
	w.calm(0, "the beginning")
	for n := 0; n < len(faults) || len(w.seconds) < days*86400; n++ {
		if n%len(faults) == 0 {
			w.random.Shuffle(len(faults), func(i, j int) { faults[i], faults[j] = faults[j], faults[i] })
		}
		i := faults[n%len(faults)]
		from, to := w.recording.Phases[i].From, w.recording.Phases[i+1].From
		fault := w.recording.Phases[i].Fault
		if want, lasts := held[fault]; lasts && (n < len(faults) || w.random.IntN(2) == 0) {
			until := min(from+heldTo, to)
			w.play(from, from+heldFrom)
			w.loop(from+heldFrom, until, longest*60)
			w.expect(fmt.Sprintf("group by (alertname) (ALERTS{alertstate=\"firing\",alertname=~%q}) # while %s", strings.Join(want, "|"), fault), want)
			w.play(until, to)
		} else {
			w.play(from, to)
		}
		w.calm(i+1, fault)
	}
	w.decay(days)
}

// decay plays a flipped byte on a disk, which the scrub finds. Its alert lasts two days, so only
// the long run checks that it clears.
func (w *weeks) decay(days int) {
	i := slices.IndexFunc(w.recording.Phases, func(p phase) bool { return p.Fault == rot })
	from, to := w.recording.Phases[i].From, w.recording.Phases[i+2].From
	w.play(from, to)
	w.loop(to-calmest, to, 3600)
	w.expect("group by (alertname) (ALERTS{alertstate=\"firing\"}) # after "+rot, []string{rotAlert})
	if days > short {
		w.loop(to-calmest, to, 48*3600)
		w.expect("group by (alertname) (ALERTS{alertstate=\"firing\"}) # long after "+rot, nil)
	}
}

// play appends a range of recorded seconds.
func (w *weeks) play(from, to int) {
	for second := from; second < to; second++ {
		w.seconds = append(w.seconds, second)
	}
}

// loop repeats a range for at least length seconds. Each repetition starts at a random point, so
// that Prometheus, which samples once a minute, does not always see the same second.
func (w *weeks) loop(from, to, length int) {
	for end := len(w.seconds) + length; len(w.seconds) < end; {
		w.play(from+w.random.IntN(to-from), to)
	}
}

// calm appends a few quiet hours after a fault: the recorded phase, and then its end in a loop. No
// alert may fire in that time.
func (w *weeks) calm(i int, after string) {
	begun := len(w.seconds)
	from, to := w.recording.Phases[i].From, w.recording.Phases[i+1].From
	w.play(from, to)
	w.loop(to-calmest, to, (1+w.random.IntN(3))*3600)
	minutes := len(w.seconds)/60 - begun/60 - noticed
	w.expect(fmt.Sprintf("group by (alertname, instance) (count_over_time(ALERTS{alertstate=\"firing\"}[%dm])) # after %s", minutes, after), nil)
}

// expect requires that a query returns these alerts at the current time.
func (w *weeks) expect(query string, names []string) {
	e := expectation{Expr: query, At: fmt.Sprintf("%dm", len(w.seconds)/60), Samples: []sample{}}
	for _, name := range names {
		e.Samples = append(e.Samples, sample{fmt.Sprintf("{alertname=%q}", name), 1})
	}
	w.expected = append(w.expected, e)
}

// series returns the input series for promtool, with one sample per minute.
func (w *weeks) series() (all []map[string]string) {
	for _, name := range slices.Sorted(maps.Keys(w.recording.Series)) {
		if !slices.ContainsFunc(w.recording.Series[name], func(value float64) bool { return value > 0 }) {
			continue // such as the count of an error that never occurred
		}
		all = append(all, map[string]string{"series": name, "values": w.values(name)})
	}
	return all
}

// values returns one series in promtool's notation. A counter continues from its previous value,
// whichever recorded second comes next.
func (w *weeks) values(name string) string {
	family, _, _ := strings.Cut(name, "{")
	counts := slices.ContainsFunc([]string{"_total", "_bucket", "_sum", "_count"}, func(end string) bool { return strings.HasSuffix(family, end) })
	values := w.recording.Series[name]
	at := func(second int) float64 {
		if second < 0 || second >= len(values) {
			return absent
		}
		return values[second]
	}
	var text strings.Builder
	value, last, before := 0.0, float64(absent), -2
	written, times := "", 0
	flush := func() {
		switch {
		case written == "stale" && times > 1:
			fmt.Fprintf(&text, "stale _x%d ", times-1)
		case written == "stale":
			text.WriteString("stale ")
		case times > 0:
			fmt.Fprintf(&text, "%sx%d ", written, times-1)
		}
	}
	for n, second := range w.seconds {
		now := at(second)
		switch {
		case now == absent:
		case now > 0 && strings.HasSuffix(family, timestamp):
			value = now + float64(n)
		case !counts, last == absent:
			value = now
		case second != before+1:
		case now < last: // the counter was reset
			value = now
		default:
			value += now - last
		}
		before = second
		if now != absent {
			last = now
		}
		if n%60 > 0 {
			continue
		}
		shown := strconv.FormatFloat(value, 'g', 12, 64)
		if now == absent {
			shown = "stale"
		}
		if shown != written {
			flush()
			written, times = shown, 0
		}
		times++
	}
	flush()
	return text.String()
}
