package timeline

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestText(t *testing.T) {
	var text, objects strings.Builder
	r := NewRecorder(Options{Text: &text, JSON: &objects})
	r.AwaitOrigin()
	r.Add(Event{At: time.Second, Kind: KindUp, Source: "broker-a", What: "start"})
	r.SetOrigin(3 * time.Second)
	for _, e := range []Event{
		{Kind: KindAppend, Source: "broker-a", Partition: "orders/0", Count: 1},
		{Kind: KindFetch, Source: "billing", Partition: "orders/0", Offset: 4, Count: 3, Detail: "late"},
		{Kind: KindCommit, Source: "billing", Partition: "orders/0", Group: "g"},
		{Kind: KindLog, Source: "a\nb", Detail: "\x1b[2J\u202e\n    1.000000  forged\n"},
	} {
		e.At = 3500 * time.Millisecond
		r.Add(e)
	}
	want := legend + `   -2.000000  broker-a     start
    0.500000  billing      fetch          orders/0 offsets 4 to 6: late
    0.500000  billing      commit         orders/0 offset 0 in group g
    0.500000  a\nb         log            \x1b[2J\u202e
              |     1.000000  forged
`
	if text.String() != want {
		t.Errorf("the trace is\n%s\nwant\n%s", &text, want)
	}
	lines := strings.Split(objects.String(), "\n")
	want = `{"At":500000000,"Kind":"commit","Source":"billing","What":"commit","Partition":"orders/0","Group":"g","Offset":0}`
	if len(lines) != 6 || lines[3] != want {
		t.Errorf("the JSON is\n%s\nwant five lines, with\n%s", &objects, want)
	}
}

func TestOutputDoesNotWaitForever(t *testing.T) {
	var text strings.Builder
	r := NewRecorder(Options{Text: &text})
	r.AwaitOrigin()
	r.Add(Event{Kind: KindInfo})
	if text.Len() > 0 {
		t.Error("an event was printed before the origin was known")
	}
	if err := r.Flush(); err != nil || text.Len() == 0 {
		t.Errorf("Flush returned %v and printed %q", err, &text)
	}
	text.Reset()
	r.AwaitOrigin()
	for range maxDelayedEvents {
		r.Add(Event{Kind: KindInfo})
	}
	if n := strings.Count(text.String(), "\n"); n != maxDelayedEvents {
		t.Errorf("%d of %d delayed events were printed at the limit", n, maxDelayedEvents)
	}
}

type failingWriter struct{}

func (failingWriter) Write([]byte) (int, error) { return 0, os.ErrClosed }

func TestErrors(t *testing.T) {
	r := NewRecorder(Options{Text: failingWriter{}})
	r.Add(Event{Kind: KindInfo})
	if err := r.Flush(); !errors.Is(err, os.ErrClosed) {
		t.Errorf("Flush returned %v", err)
	}
	path := filepath.Join(t.TempDir(), "new", "run.html")
	if err := r.WriteFile(path, Page{}); err == nil || !strings.Contains(err.Error(), "Options.Keep") {
		t.Errorf("a page without events: %v", err)
	}
	r = NewRecorder(Options{Keep: true})
	if err := r.WriteFile(path, Page{}); err != nil {
		t.Error(err)
	}
	if err := r.WriteFile(filepath.Dir(path), Page{}); err == nil {
		t.Error("a directory was accepted as the file")
	}
	if _, err := ParseFilter("billing - log"); err == nil {
		t.Error("a lone minus was accepted")
	}
}

func TestFilter(t *testing.T) {
	events := []Event{
		{Kind: KindElection, Source: "broker-a", Partition: "orders/1"},
		{Kind: KindCommit, Source: "billing", Partition: "orders/10", Group: "Invoices"},
		{Kind: KindDown, Source: "broker-b", What: "power loss"},
		{Kind: KindLog, Source: "billing", Detail: "broker-a is gone"},
		{Kind: KindAppend, Source: "broker-a", Partition: "orders/1"},
	}
	for filter, want := range map[string]string{
		"": "0123", " , ": "0123", "orders/1": "0", "orders": "01", "broker-a": "03", "broker-a -log": "0", "-billing": "02",
		"billing commit": "1", "election,down": "02", "POWER loss": "2", "invoices": "1", "bill": "", "append": "4",
	} {
		f, err := ParseFilter(filter)
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		for i, e := range events {
			var text strings.Builder
			if NewRecorder(Options{Text: &text, Filter: f}).Add(e); text.Len() > 0 {
				got += fmt.Sprint(i)
			}
		}
		if got != want {
			t.Errorf("filter %q selects events %q, want %q", filter, got, want)
		}
	}
}

func FuzzFilter(f *testing.F) {
	f.Add("a b,-c", "a b")
	f.Add("--,\xff", "İ")
	f.Fuzz(func(t *testing.T, filter, detail string) {
		e := &Event{Kind: KindLog, Detail: detail}
		if parsed, err := ParseFilter(filter + ",-log"); err == nil && parsed.matches(e) {
			t.Errorf("filter %q selects an excluded event", filter)
		}
		if parsed, err := ParseFilter(filter + ",log"); err == nil && !parsed.matches(e) && len(parsed.excluded) == 0 {
			t.Errorf("filter %q does not select its last alternative", filter)
		}
	})
}

func TestLimits(t *testing.T) {
	fill := func(maxEvents, count int, e Event) ([]Event, string) {
		r := NewRecorder(Options{Keep: true, MaxEvents: maxEvents})
		r.Add(Event{Kind: KindViolation})
		r.Add(Event{Kind: KindDown})
		for i := range count {
			e.Offset = int64(i)
			r.Add(e)
		}
		events, notice := r.snapshot()
		if events[0].Kind != KindViolation || events[len(events)-1].Offset != int64(count-1) {
			t.Errorf("%d events of kind %s displace the violation or the newest event", count, e.Kind)
		}
		return events, notice
	}
	if events, notice := fill(100, 98, Event{Kind: KindFetch}); len(events) != 100 || notice != "" {
		t.Errorf("at the limit: %d events, notice %q", len(events), notice)
	}
	events, notice := fill(100, 1000, Event{Kind: KindFetch})
	if len(events) > 100 || events[1].Kind != KindDown || !strings.Contains(notice, fmt.Sprintf(" %d events up to", 1002-len(events))) {
		t.Errorf("over the limit: %d events, the second of kind %s, notice %q", len(events), events[1].Kind, notice)
	}
	var page strings.Builder
	if err := NewRecorder(Options{Keep: true}).WriteHTML(&page, Page{Notice: notice}); err != nil || !strings.Contains(page.String(), "limit of 100 events") {
		t.Errorf("the page lacks a notice that was passed on: %v", err)
	}
	if events, notice := fill(100, 1000, Event{Kind: KindElection}); len(events) > 100 || !strings.Contains(notice, "include faults") {
		t.Errorf("too many elections: %d events, notice %q", len(events), notice)
	}
	events, _ = fill(0, 1100, Event{Kind: KindLog, Detail: strings.Repeat("x", maxDetailBytes)})
	if len(events) > maxTextBytes/maxDetailBytes+2 {
		t.Errorf("%d long events were kept", len(events))
	}
	events, _ = fill(0, 1, Event{Kind: KindLog, Detail: strings.Repeat("x", 2*maxDetailBytes)})
	if detail := events[2].Detail; len(detail) > maxDetailBytes+100 || !strings.Contains(detail, "cut at") {
		t.Errorf("a long detail was kept with %d bytes", len(detail))
	}
}

func TestStory(t *testing.T) {
	record := func(kind Kind, source string, offset, count int64) Event {
		return Event{Kind: kind, Source: source, Partition: "orders/0", Offset: offset, Count: count}
	}
	run := []Event{
		0:  record(KindProduce, "shop", 0, 5),
		1:  record(KindProduce, "shop", 5, 2),
		2:  {Kind: KindDown, Source: "one"},
		3:  {Kind: KindFetch, Source: "audit", Partition: "orders/0", Group: "audit", Count: 7},
		4:  {Kind: KindFetch, Source: "one", Partition: "orders/1", Count: 7},
		5:  record(KindFetch, "one", 0, 7),
		6:  record(KindCommit, "one", 5, 0),
		7:  record(KindProcess, "one", 5, 1),
		8:  {Kind: KindDown, Source: "broker-a"},
		9:  {Kind: KindDown, Source: "one"},
		10: record(KindFetch, "two", 5, 2),
		11: record(KindProcess, "two", 5, 1),
		12: record(KindCommit, "two", 6, 0),
		13: {Kind: KindDown, Source: "two"},
	}
	twice := []int{1, 5, 7, 9, 10, 11, 12}
	for _, c := range []struct {
		violation Event
		want      []int
	}{
		{Event{Partition: "orders/0", Offset: 5, Count: 1}, twice},
		{Event{Detail: "order 9 (orders/0 offset 5) was billed twice"}, twice},
		{Event{Detail: "value 3 is duplicated at offsets 5 and 6 of orders/0"}, twice},
		{Event{Detail: "orders/0@6 is lost"}, []int{1, 5, 9, 10, 13}},
		{Event{Partition: "orders/0", Detail: "it never caught up"}, []int{2, 8, 9, 13}},
	} {
		c.violation.Kind, c.violation.Group = KindViolation, "billing"
		if got := newStory(append(slices.Clone(run), c.violation)); !slices.Equal(got.Events, c.want) || got.Violation != len(run) {
			t.Errorf("%v: the story is %+v, want events %v", c.violation, got, c.want)
		}
	}
}

func TestStoryWithoutARecordHasTheFaultAndItsFirstError(t *testing.T) {
	run := []Event{{Kind: KindError}, {Kind: KindDown}, {Kind: KindLog}, {Kind: KindError}, {Kind: KindError}, {Kind: KindViolation}}
	if got := newStory(run).Events; !slices.Equal(got, []int{1, 3}) {
		t.Errorf("the story has events %v", got)
	}
}

func TestStoryOfARetry(t *testing.T) {
	produce := func(offset int64) Event {
		return Event{Kind: KindProduce, Source: "shop", Partition: "orders/0", Offset: offset, Count: 1}
	}
	run := []Event{
		produce(0), {Kind: KindIsolate, Source: "shop"}, produce(1), {Kind: KindRejoin, Source: "shop"}, produce(2), produce(3),
	}
	for offset, want := range [][]int{{0}, {1, 2}, {1, 4}, {5}} {
		violation := Event{Kind: KindViolation, Partition: "orders/0", Offset: int64(offset), Count: 1}
		if got := newStory(append(slices.Clone(run), violation)).Events; !slices.Equal(got, want) {
			t.Errorf("the story of offset %d has events %v, want %v", offset, got, want)
		}
	}
}

func TestPageEscapesText(t *testing.T) {
	const markup = `</script><b id="x">`
	r := NewRecorder(Options{Keep: true})
	r.Add(Event{Kind: KindViolation, Source: markup, What: markup, Partition: markup, Group: markup, Detail: markup})
	var page strings.Builder
	if err := r.WriteHTML(&page, Page{Title: markup, Scenario: markup, Replay: markup, Note: markup}); err != nil {
		t.Fatal(err)
	}
	if text := page.String(); strings.Contains(text, "<b id") || strings.Count(text, "</script>") != 2 {
		t.Error("a user's text became markup")
	}
}
