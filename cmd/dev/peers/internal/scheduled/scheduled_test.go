package scheduled

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestLedgerSummarizesFirstDeliveries(t *testing.T) {
	l, due := &ledger{}, time.Unix(1000, 0)
	l.deliver(l.add(due.Add(-time.Second)), due.Add(time.Hour).UnixMicro()) // due before the period
	for late := int64(200); late > 0; late-- {
		l.deliver(l.add(due), due.UnixMicro()+1000*late)
	}
	l.deliver(1, due.Add(time.Minute).UnixMicro())
	want := summary{100, 198, 200, due.Add(time.Millisecond), due.Add(200 * time.Millisecond)}
	if got := l.since(due); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if err := l.await(t.Context(), 0); err != nil || l.repeated != 1 {
		t.Errorf("got %v and %d repeated records, want no error and 1", err, l.repeated)
	}
}

func TestEarlyAndMissingRecordsFail(t *testing.T) {
	due := time.Unix(1000, 0)
	for name, deliver := range map[string]func(*ledger){
		"early":        func(l *ledger) { l.deliver(l.add(due), due.UnixMicro()-1) },
		"due tomorrow": func(l *ledger) { l.deliver(neverDue, due.UnixMicro()) },
		"missing":      func(l *ledger) { l.add(due) },
	} {
		l := &ledger{}
		if deliver(l); l.await(t.Context(), 0) == nil {
			t.Errorf("%s: no error", name)
		}
	}
}

func TestLatenessMustNotExceedThePeers(t *testing.T) {
	for peer, want := range map[float64]string{40: "MISSED", 60: "met"} {
		r := report{Systems: map[string]map[string]*outcome{
			"troupe": {"lateness": {Figures: map[string][]float64{"p99_ms": {50}}}},
			"nats":   {"lateness": {Figures: map[string][]float64{"p99_ms": {peer}}}},
		}}
		var table strings.Builder
		if err := r.write(&table, []string{"troupe", "nats"}); err != nil || !strings.Contains(table.String(), want) {
			t.Errorf("got %v and this table, want %q:\n%s", err, want, &table)
		}
	}
}

func TestParsePlan(t *testing.T) {
	p, err := parsePlan(strings.Fields("-rows burst,lateness -systems nats"))
	if err != nil || !slices.Equal(p.rows, []string{"lateness", "burst"}) ||
		!slices.Equal(p.systems, []string{"nats"}) {
		t.Errorf("got %v, %v and %v", p.rows, p.systems, err)
	}
	for _, line := range []string{"-rows x", "-systems x", "-rounds 0", "-nats-burst -1", "-spread 0s", "burst"} {
		if _, err := parsePlan(strings.Fields(line)); err == nil {
			t.Errorf("%s: no error", line)
		}
	}
}
