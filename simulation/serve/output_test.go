package serve

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestParseReports(t *testing.T) {
	for line, want := range map[string][]report{
		"processed orders 0 17":                         {{topic: "orders", offset: 17}},
		"\ufeff processed\tOrders.v1  2 5 billing ":     {{"Orders.v1", "billing", 2, 5}},
		"processed unprocessed 0 1":                     {{topic: "unprocessed", offset: 1}},
		"processed a 0 1processed a 1 2processed b 0 3": {{"a", "", 0, 1}, {"a", "", 1, 2}, {"b", "", 0, 3}},
		"processed a 0 1 gprocessed a 1 2 h":            {{"a", "g", 0, 1}, {"a", "h", 1, 2}},
		"processed 25 orders":                           nil,
		"processed orders 0":                            nil,
		"processed orders 0 17 in 3ms":                  nil,
		"processed orders 0 99999999999999999999":       nil,
		"INFO processed orders 0 17":                    nil,
		"":                                              nil,
	} {
		if got := parseReports(line); !slices.Equal(got, want) {
			t.Errorf("parseReports(%q) = %v, want %v", line, got, want)
		}
	}
}

func FuzzParseReports(f *testing.F) {
	f.Add("processed a 0 1 gprocessed a 1 2")
	f.Fuzz(func(t *testing.T, line string) {
		for _, r := range parseReports(line) {
			text := fmt.Sprintln(reportWord, r.topic, r.partition, r.offset, r.group)
			if again := parseReports(text); !slices.Equal(again, []report{r}) {
				t.Errorf("%q has the report %v, whose own line gives %v", line, r, again)
			}
		}
	})
}

func TestDrainReturnsAfterEveryWrittenLine(t *testing.T) {
	var lines []string
	r, w, err := newLineReader(func(line string) { lines = append(lines, line) })
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	for i := range 200 {
		fmt.Fprintf(w, "line %d\r\n", i)
		r.drain()
		r.mu.Lock()
		if len(lines) != i+1 || lines[i] != fmt.Sprint("line ", i) {
			t.Errorf("after %d writes, %d lines were read", i+1, len(lines))
		}
		r.mu.Unlock()
	}
	fmt.Fprint(w, "processed orders 0 1") // cut off by a kill
	if r.close(false); len(lines) != 200 {
		t.Errorf("an incomplete line was passed on: %q", lines[len(lines)-1])
	}
}

func TestLongAndUnterminatedLines(t *testing.T) {
	var lines []string
	r, w, err := newLineReader(func(line string) { lines = append(lines, line) })
	if err != nil {
		t.Fatal(err)
	}
	text := strings.Repeat("x", 3*maxLineBytes+1)
	fmt.Fprint(w, text)
	w.Close()
	if r.close(true); len(lines) < 2 || strings.Join(lines, "") != text {
		t.Errorf("got %d lines with %d bytes, want several with %d", len(lines), len(strings.Join(lines, "")), len(text))
	}
}
