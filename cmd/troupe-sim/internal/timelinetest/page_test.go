package timelinetest

import (
	"encoding/json"
	"fmt"
	"net/url"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"troupe/simulation/browsertest"
	"troupe/simulation/timeline"
)

const ms = time.Millisecond

// lostRecord returns a run in which a process commits offset 40 at 4.03 s, and crashes before it
// has processed that record. A check notices that at 30 s.
func lostRecord(topic, process, group, message string) *timeline.Recorder {
	r, partition := timeline.NewRecorder(timeline.Options{Keep: true}), topic+"/0"
	add := func(at time.Duration, kind timeline.Kind, source, what string) {
		r.Add(timeline.Event{At: at, Kind: kind, Source: source, What: what})
	}
	about := func(at time.Duration, kind timeline.Kind, source string, offset, count int64) {
		r.Add(timeline.Event{At: at, Kind: kind, Source: source, Partition: partition, Group: group, Offset: offset, Count: count})
	}
	for _, source := range []string{"broker-a", "broker-b", "broker-c", "shop", process} {
		add(0, timeline.KindUp, source, "start")
	}
	about(0, timeline.KindElection, "broker-a", 0, 0)
	about(0, timeline.KindAssign, process, 0, 0)
	for offset := range int64(100) {
		at := time.Duration(offset) * 100 * ms
		about(at+5*ms, timeline.KindAppend, "broker-a", offset, 1)
		about(at+10*ms, timeline.KindProduce, "shop", offset, 1)
		if offset > 40 && offset < 60 {
			continue
		}
		about(at+20*ms, timeline.KindFetch, process, offset, 1)
		about(at+30*ms, timeline.KindCommit, process, offset+1, 0)
		if offset != 40 {
			about(at+50*ms, timeline.KindProcess, process, offset, 1)
		}
	}
	add(4040*ms, timeline.KindDown, process, "crash")
	add(5900*ms, timeline.KindUp, process, "start")
	about(6000*ms, timeline.KindAssign, process, 0, 0)
	add(7*time.Second, timeline.KindPause, "broker-b", "paused")
	add(11*time.Second, timeline.KindResume, "broker-b", "resumed")
	add(12*time.Second, timeline.KindIsolate, "broker-a", "isolated")
	about(13*time.Second, timeline.KindElection, "broker-c", 0, 0)
	add(18*time.Second, timeline.KindRejoin, "broker-a", "reconnected")
	r.Add(timeline.Event{At: 20 * time.Second, Kind: timeline.KindLog, Source: process, Detail: message})
	r.Add(timeline.Event{
		At: 30 * time.Second, Kind: timeline.KindViolation, Source: "check", What: "lost", Detail: message,
		Partition: partition, Offset: 40, Count: 1, Group: group,
	})
	return r
}

// page is an open timeline.
type page struct {
	*browsertest.Tab
	t *testing.T
}

func open(t *testing.T, b *browsertest.Browser, r *timeline.Recorder, heading timeline.Page) page {
	t.Helper()
	path := filepath.Join(t.TempDir(), "run.html")
	if err := r.WriteFile(path, heading); err != nil {
		t.Fatal(err)
	}
	p := page{b.Open(t), t}
	p.Visit((&url.URL{Scheme: "file", Path: path}).String())
	return p
}

// settled evaluates an expression after the page has drawn its next frame.
func (p page) settled(expression string) string {
	p.t.Helper()
	return p.Eval("new Promise(requestAnimationFrame).then(() => " + expression + ")")
}

// texts returns the text of the elements that match a selector, separated by "|".
func (p page) texts(selector string) string {
	p.t.Helper()
	return p.settled(fmt.Sprintf(`[...document.querySelectorAll(%q)].map(e => e.textContent).join("|")`, selector))
}

func (p page) count(selector string) int {
	p.t.Helper()
	n, _ := strconv.Atoi(p.settled(fmt.Sprintf(`String(document.querySelectorAll(%q).length)`, selector)))
	return n
}

func (p page) want(selector, want string) {
	p.t.Helper()
	if got := p.texts(selector); got != want {
		p.t.Errorf("%s shows %q, want %q", selector, got, want)
	}
}

// visible returns the range of time that the lanes show.
func (p page) visible() (from, to float64) {
	p.t.Helper()
	if _, err := fmt.Sscanf(p.texts("#range"), "%f to %f s", &from, &to); err != nil {
		p.t.Fatal(err)
	}
	return from, to
}

// center returns the position of an element in the viewport.
func (p page) center(selector string) (x, y float64) {
	p.t.Helper()
	box := p.settled(fmt.Sprintf(`(b => [b.x + b.width/2, b.y + b.height/2].join(" "))(document.querySelector(%q).getBoundingClientRect())`, selector))
	if _, err := fmt.Sscan(box, &x, &y); err != nil {
		p.t.Fatal(err)
	}
	return x, y
}

func (p page) mouse(action, button string, x, y float64) {
	p.Do("Input.dispatchMouseEvent", map[string]any{"type": action, "button": button, "clickCount": 1, "x": x, "y": y}, nil)
}

func (p page) click(selector string) {
	x, y := p.center(selector)
	p.mouse("mousePressed", "left", x, y)
	p.mouse("mouseReleased", "left", x, y)
}

func (p page) fill(selector, text string) {
	p.Focus(selector)
	p.Eval("document.activeElement.select()")
	p.Press(text)
}

func TestPage(t *testing.T) {
	b := browsertest.Start(t)
	for _, test := range []struct {
		name string
		run  func(*testing.T, *browsertest.Browser)
	}{
		{"opens at the violation", opensAtTheViolation}, {"keyboard", keyboard}, {"pointer", pointer}, {"table", table},
		{"text stays text", textStaysText}, {"policy", policy}, {"large run", largeRun}, {"empty run", emptyRun},
	} {
		t.Run(test.name, func(t *testing.T) { test.run(t, b) })
	}
}

func openBilling(t *testing.T, b *browsertest.Browser) page {
	return open(t, b, lostRecord("orders", "billing", "invoices", "it was never billed"),
		timeline.Page{Title: "TestBilling, seed 3", Scenario: "4s crash billing for 2s", Replay: "troupe-sim test --seed 3"})
}

func opensAtTheViolation(t *testing.T, b *browsertest.Browser) {
	p := openBilling(t, b)
	p.want(".verdict, #check, #failure, #replay, #scenario", "✕ Failed|lost|it was never billed|troupe-sim test --seed 3|4s crash billing for 2s")
	p.want("#story strong", "produced offset 40|fetched offset 40|committed offset 41|crash|lost")
	if from, to := p.visible(); from > 4.01 || to < 4.04 || to-from > 1 {
		t.Errorf("the page opens at %v to %v s, but the record's events are at 4.01 to 4.04 s", from, to)
	}
	p.want("#lanes .badge-label", "1|2|3|4")
	p.want("#lanes .name", "run|broker-a|broker-b|broker-c|billing|shop|orders/0")
	p.want("#lanes .strip-label", "broker-a|billing") // the crash ends the ownership
	p.want("#lanes .record-label", "record 40")
	p.click("#whole")
	p.want("#lanes .bar-label", "isolated|paused|crash")
	p.want("#lanes .strip-label", "broker-a|broker-c|billing|billing")
	for selector, want := range map[string]int{".series": 3, ".mark.election": 2, ".mark.rebalance": 2, ".flow": 3, ".violation-line": 1} {
		if got := p.count("#lanes " + selector); got != want {
			t.Errorf("the lanes have %d of %s, want %d", got, selector, want)
		}
	}
	background := func(scheme string) string {
		p.Scheme(scheme)
		return p.settled("getComputedStyle(document.body).backgroundColor")
	}
	if light := background("light"); light == background("dark") {
		t.Errorf("the background is %s in both color schemes", light)
	}
}

func keyboard(t *testing.T, b *browsertest.Browser) {
	p := openBilling(t, b)
	opened := p.texts("#range")
	p.Key("0")
	if from, to := p.visible(); from > 0 || to < 30 {
		t.Errorf("0 shows %v to %v s, not the whole run", from, to)
	}
	p.Key("+")
	from, to := p.visible()
	if to-from > 16 {
		t.Errorf("+ shows %v to %v s", from, to)
	}
	p.Key("ArrowRight")
	if moved, _ := p.visible(); moved <= from {
		t.Errorf("the right arrow moves the start from %v to %v s", from, moved)
	}
	p.Key("v")
	p.want("#range", opened)
	for _, step := range [][2]string{{"n", "crash"}, {"n", "paused"}, {"n", "isolated"}, {"p", "paused"}} {
		p.Key(step[0])
		p.want("tr[aria-current] td:nth-child(3) span:last-child", step[1])
	}
	p.Focus("#story li:last-child button")
	p.Press("Enter")
	if from, to := p.visible(); from > 30 || to < 30 {
		t.Errorf("the violation's button shows %v to %v s", from, to)
	}
	p.Key("/")
	p.Until(`document.activeElement.id == "filter"`)
}

func pointer(t *testing.T, b *browsertest.Browser) {
	p := openBilling(t, b)
	p.click("#lanes .badge.bad")
	if got := p.texts("#selection"); !strings.Contains(got, "4.040 s  billing  crash") {
		t.Errorf("a click on the crash selects %q", got)
	}
	x, y := p.center("#lanes .record-line")
	p.mouse("mouseMoved", "none", x+50, y)
	if got, want := p.texts("#tip"), "leader broker-a, owner none\nend 41, committed 41, processed through 39"; !strings.Contains(got, want) {
		t.Errorf("the tooltip is %q, want %q", got, want)
	}
	before, _ := p.visible()
	p.mouse("mousePressed", "left", x, y)
	p.mouse("mouseMoved", "left", x-200, y)
	p.mouse("mouseReleased", "left", x-200, y)
	if after, _ := p.visible(); after <= before {
		t.Errorf("dragging to the left moves the start from %v to %v s", before, after)
	}
}

func table(t *testing.T, b *browsertest.Browser) {
	p := openBilling(t, b)
	for filter, want := range map[string]string{
		"election":                 "broker-a|broker-c",
		"ELECTION -broker-a":       "broker-c",
		"crash, pause":             "billing|broker-b",
		"orders/0 produce 7":       "shop", // not 17 or 70
		"isolat":                   "broker-a",
		"something that is absent": "",
	} {
		p.fill("#filter", filter)
		if got := p.texts("#rows td:nth-child(2)"); got != want {
			t.Errorf("filter %q shows events of %q, want %q", filter, got, want)
		}
	}
	p.fill("#filter", "billing")
	p.Eval(`document.getElementById("later").click()`)
	p.want("#count", "201 to 248 of 248")
	p.Eval(`document.getElementById("in-view").click()`)
	if n := p.count("#rows tr"); n == 0 || n > 20 {
		t.Errorf("%d events of billing are in the visible time", n)
	}
}

func textStaysText(t *testing.T, b *browsertest.Browser) {
	markup := `</script></title></style><!--<script><img src=x onerror=alert(1)>"'&amp; {{.}} ${x}` + "`\u2028\u202e"
	for _, name := range []string{markup, "__proto__", strings.Repeat("long🙂", 60)} {
		p := open(t, b, lostRecord(name, name, name, name), timeline.Page{Title: name, Scenario: name, Replay: name, Note: name})
		for _, selector := range []string{"#title", "#failure", "#scenario", "#replay", "#note", "#story li:nth-child(2) bdi"} {
			p.want(selector, name)
		}
		p.fill("#filter", "log")
		p.want("#rows td:nth-child(even)", name+"|"+name)
		p.want("#lanes .badge-label", "1|2|3|4")
		if n := p.count("img, script"); n != 2 {
			t.Errorf("the page has %d images and scripts, want its own two scripts", n)
		}
		p.Size(400, 800)
		p.Until("document.documentElement.scrollWidth <= 400")
	}
}

func policy(t *testing.T, b *browsertest.Browser) {
	p := openBilling(t, b)
	for directive, attempt := range map[string]string{
		"img-src":                   `new Image().src = "data:image/gif;base64,"`,
		"connect-src":               `fetch("data:,").catch(() => {})`,
		"require-trusted-types-for": `try { document.body.innerHTML = "<b>" } catch {}`,
	} {
		quoted, _ := json.Marshal(directive)
		p.Eval(fmt.Sprintf(`new Promise(blocked => {
			addEventListener("securitypolicyviolation", e => e.effectiveDirective == %s && blocked()); %s })`, quoted, attempt))
	}
	if p.settled("true"); len(p.TakeErrors()) == 0 {
		t.Error("the browser reported no violation of the policy")
	}
}

// largeRun checks what keeps a large page quick: its elements are bounded by the screen.
func largeRun(t *testing.T, b *browsertest.Browser) {
	r := timeline.NewRecorder(timeline.Options{Keep: true, MaxEvents: 100_000})
	kinds := []timeline.Kind{timeline.KindProduce, timeline.KindFetch, timeline.KindProcess, timeline.KindCommit}
	for i := range 125_000 {
		r.Add(timeline.Event{
			At: time.Duration(i) * ms, Kind: kinds[i%4], Source: "worker-" + strconv.Itoa(i/4%5), Group: "workers",
			Partition: timeline.PartitionName("orders", int32(i/4%100)), Offset: int64(i / 400), Count: 1,
		})
	}
	p := open(t, b, r, timeline.Page{})
	if got := p.texts("#notice"); !strings.Contains(got, "limit of 100000 events") {
		t.Errorf("the notice is %q", got)
	}
	if n := p.count("*"); n > 3000 {
		t.Errorf("the page has %d elements", n)
	}
	if n := p.count("#lanes .lane"); n == 0 || n > 30 {
		t.Errorf("%d lanes are drawn, want only those near the screen", n)
	}
	p.Eval(`document.getElementById("viewport").scrollTop = 1e6`)
	p.Until(`document.getElementById("lanes").textContent.includes("orders/99")`)
	p.fill("#lane-filter", "orders/42")
	p.want("#lanes .name", "run|orders/42")
}

func emptyRun(t *testing.T, b *browsertest.Browser) {
	p := open(t, b, timeline.NewRecorder(timeline.Options{Keep: true}), timeline.Page{})
	for _, key := range []string{"+", "v", "n", "p", "0"} {
		p.Key(key)
	}
	p.want(".verdict, #count", "✓ Passed|No events match")
}
