package idle

import (
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestRowsAreSelectedInRunningOrder(t *testing.T) {
	for list, want := range map[string]string{
		"cut,idle":   "cut-few idle cut-many",
		"busy":       "single busy",
		"scale,bulk": "bulk scale",
	} {
		p, err := parse([]string{"-rows", list})
		var names []string
		for _, r := range p.rows {
			names = append(names, r.name)
		}
		if got := strings.Join(names, " "); err != nil || got != want {
			t.Errorf("-rows %s selects %q (%v), want %q", list, got, err, want)
		}
	}
}

func TestInvalidFlagsAreRejected(t *testing.T) {
	for _, line := range []string{
		"-rows idle,nap", "-rows=", "-systems troupe,troupe=x", "-systems kafka=x", "-systems other", "-rounds 0",
		"-partitions 2", "-window 0s", "-rest -1s", "idle",
	} {
		if _, err := parse(strings.Fields(line)); err == nil {
			t.Errorf("%s was accepted", line)
		}
	}
}

func TestTableHasMediansRangesAndRatios(t *testing.T) {
	r := report{Figures: []figure{
		{"idle", "kB/s", "new", 1, 10}, {"idle", "kB/s", "old", 1, 200}, {"cut", "ms", "old", 1, 5},
		{"idle", "kB/s", "new", 2, 90}, {"idle", "kB/s", "new", 3, 20},
	}}
	var out strings.Builder
	if err := r.write(&out, []system{{name: "new"}, {name: "old"}}); err != nil {
		t.Fatal(err)
	}
	const want = `row   figure  new                  old   new/old
idle  kB/s    20.0 (10.0 to 90.0)  200   0.10
cut   ms      -                    5.00  -
`
	if out.String() != want {
		t.Errorf("got\n%swant\n%s", &out, want)
	}
}

func TestLedgerNoticesLostRecords(t *testing.T) {
	record := func(offset int64, value string) *kgo.Record {
		return &kgo.Record{Topic: "t", Offset: offset, Value: []byte(value)}
	}
	l := &ledger{values: map[position]string{}}
	l.add(record(1, "a"), nil)
	l.add(record(2, "b"), nil)
	if err := errors.Join(l.failure, l.check(record(0, "x")), l.check(record(1, "a"))); err != nil || len(l.values) != 1 {
		t.Errorf("%d records are left to find (%v), want 1", len(l.values), err)
	}
	if l.check(record(2, "c")) == nil {
		t.Error("a replaced record was accepted")
	}
	if l.add(record(2, "c"), nil); l.failure == nil {
		t.Error("an offset was acknowledged twice without a failure")
	}
}
