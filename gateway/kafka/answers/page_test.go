package answers

import (
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
)

// page is testdata/differences.md. It is safe for concurrent use.
type page struct {
	mu   sync.Mutex
	rows []*row
}

// row is one row of the page, with one choice made for each {a,b} in it.
type row struct {
	text    string         // request, field, Kafka's value and Troupe's, separated by " | "
	pattern *regexp.Regexp // matches the differences that the row explains, formatted like text
	used    bool
}

func readDifferences(t *testing.T) *page {
	text, err := os.ReadFile("testdata/differences.md")
	if err != nil {
		t.Fatal(err)
	}
	p := new(page)
	for line := range strings.SplitSeq(string(text), "\n") {
		if !strings.HasPrefix(line, "| `") {
			continue
		}
		cells := strings.Split(strings.Trim(line, "|"), "|")
		if len(cells) != 5 {
			t.Fatalf("a row of %d cells, want 5: %s", len(cells), line)
		}
		for i := range cells {
			cells[i] = strings.Trim(strings.TrimSpace(cells[i]), "`")
		}
		for _, text := range expand(strings.Join(cells[:4], " | ")) {
			pattern := strings.ReplaceAll(regexp.QuoteMeta(text), `\*`, "[^|]*")
			p.rows = append(p.rows, &row{text: text, pattern: regexp.MustCompile("^" + pattern + "$")})
		}
	}
	return p
}

// expand expands each {a,b} in text, as a shell does. Spaces after the commas are ignored.
func expand(text string) (all []string) {
	before, rest, found := strings.Cut(text, "{")
	if !found {
		return []string{text}
	}
	choices, after, _ := strings.Cut(rest, "}")
	for choice := range strings.SplitSeq(choices, ",") {
		all = append(all, expand(before+strings.TrimLeft(choice, " ")+after)...)
	}
	return all
}

// check reports whether a row explains a difference, and fails the test if none does. With -v it
// logs what each row hides.
func (p *page) check(t *testing.T, d difference) bool {
	t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	text := strings.Join([]string{d.request, d.field, d.kafka, d.got}, " | ")
	for _, r := range p.rows {
		if r.pattern.MatchString(text) {
			r.used = true
			if testing.Verbose() {
				t.Logf("%v (explained by %s)", d, r.text)
			}
			return true
		}
	}
	t.Error(d)
	return false
}

// testPrefix matches the start of the rows that do not belong to TestAnswers.
var testPrefix = regexp.MustCompile("^(" + outagePrefix + "|" + javaPrefix + ")")

// checkAllUsed checks the rows of the test with a prefix, which is "" for TestAnswers.
func (p *page) checkAllUsed(t *testing.T, prefix string) {
	for _, r := range p.rows {
		if !r.used && testPrefix.FindString(r.text) == prefix {
			t.Errorf("testdata/differences.md lists a difference that does not occur: %s", r.text)
		}
	}
}
