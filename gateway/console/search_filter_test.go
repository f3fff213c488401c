package console

import (
	"context"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"troupe/gateway/troupetest"
	"troupe/simulation/browsertest"
)

// TestCostlyFilterIsStopped checks that a filter lets other searches work during a fetch, and ends
// at its time limit or when its page is closed.
func TestCostlyFilterIsStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		page, closePage := context.WithCancel(t.Context())
		defer closePage()
		f, err := buildFilter(nil, "key exists")
		must(t, err)
		s := &search{filter: f, pace: newPace(nil), decoder: &recordDecoder{ctx: page}}
		work := func(d time.Duration) error {
			<-time.After(d)
			return f.Pause()
		}
		must(t, s.pace.begin(page))
		s.beginFetch(page)
		served := false
		go func() {
			if s.pace.begin(page) == nil {
				served = true
				s.pace.end(page)
			}
		}()
		must(t, work(2*maxFilterTime)) // a slow download
		if !served {
			t.Error("the other search got no turn")
		}
		must(t, work(maxFilterTime))
		if err := work(time.Millisecond); err != errFilterTime {
			t.Errorf("after the limit: %v", err)
		}
		s.beginFetch(page)
		must(t, work(time.Millisecond))
		if closePage(); work(time.Millisecond) == nil {
			t.Error("the filter outlives its page")
		}
	})
}

// TestInvalidFilter checks that a refused filter yields neither records nor a command that would
// print all of them.
func TestInvalidFilter(t *testing.T) {
	b := troupetest.Start(t, troupetest.WithTopic("numbers", 1))
	write(t, b, "numbers", 1, 1)
	topic := serveConsole(t, b).URL + "/topics/numbers"
	for query, want := range map[string]string{
		filter("key", "is", "a") + "&filter=" + url.QueryEscape("key = b) or (key exists"): "column 8",
		filter("value", "matches", ".{1000}"):                                              "too costly",
		filter("n", "is", "0"):                                                             "expected key, value",
	} {
		for _, page := range []string{"/records", "/export"} {
			status, body, _ := get(t, topic+page+query)
			if status/100 != 4 || !strings.Contains(body, want) || strings.Contains(body, "rare") ||
				strings.Contains(body, "troupe consume") {
				t.Errorf("%s%s: %d %s", page, query, status, body)
			}
		}
	}
}

// TestExpressionInABrowser types an expression, and then narrows it with a row of the form.
func TestExpressionInABrowser(t *testing.T) {
	own := browsertest.Start(t)
	b := troupetest.Start(t, troupetest.WithTopic("numbers", 3))
	write(t, b, "numbers", 100, 10)
	s := serveConsole(t, b)
	p := own.Open(t)
	p.Visit(s.URL + "/topics/numbers/records")
	for _, step := range []struct{ input, text, want string }{
		{"filter", `value.n >= 95 or key matches "(?i)^RARE$"`, "15 records found"},
		{"what", `{"n":97}`, "1 record found"},
	} {
		p.Focus("[name=" + step.input + "]")
		p.Press(step.text)
		p.Press("Enter")
		p.Load()
		p.Until(`document.querySelector(".end").innerText.trim().startsWith("` + step.want + `")`)
		p.Until(`document.querySelector(".command code").textContent.includes("value.n >= 95 or")`)
	}
}
