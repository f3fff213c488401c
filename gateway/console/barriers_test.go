package console

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/id"
	"troupe/simulation/browsertest"
	"troupe/simulation/testenv"
)

// axeFile is where make tools installs axe-core, an accessibility checker:
// https://github.com/dequelabs/axe-core
const axeFile = "../../bin/node_modules/axe-core/axe.min.js"

// barriers is a script that lists axe-core's findings, for all rules or some, with all of a page's
// forms open.
const barriers = `(async rules => {
	for (const e of document.querySelectorAll("details")) e.open = true;
	const found = await axe.run(document, rules ? { runOnly: rules } : {});
	return found.violations.map(v => v.id + ": " + v.nodes.slice(0, 3).map(n => n.html.slice(0, 160) + " " + n.any.concat(n.all).map(c => c.message).join(" ").slice(0, 200)).join(" | ")).join("\n");
})(%s)`

// minContrast is the text contrast ratio that WCAG 2.1 requires at level AA.
const minContrast = `4.5`

// unreadable is a script that lists text with too little contrast. axe-core does not decide on text
// that has an icon before it.
const unreadable = `(() => {
	const parts = color => color.match(/[\d.]+/g).map(Number);
	const light = color => { const [r, g, b] = parts(color).map(c => (c /= 255) <= 0.03928 ? c / 12.92 : ((c + 0.055) / 1.055) ** 2.4); return 0.2126 * r + 0.7152 * g + 0.0722 * b; };
	const behind = e => { for (; e; e = e.parentElement) { const c = getComputedStyle(e).backgroundColor; if ((parts(c)[3] ?? 1) == 1) return c; } return "rgb(255, 255, 255)"; };
	const bad = [];
	for (const e of document.querySelectorAll("body *")) {
		if (![...e.childNodes].some(n => n.nodeType == 3 && n.data.trim()) || !e.checkVisibility() || e.getBoundingClientRect().width < 2) continue;
		const [a, b] = [light(getComputedStyle(e).color), light(behind(e))].sort((x, y) => y - x);
		if ((a + 0.05) / (b + 0.05) < ` + minContrast + `) bad.push(e.tagName + "." + e.className + " " + e.textContent.trim().slice(0, 30));
	}
	return [...new Set(bad)].join("; ");
})()`

// The scripts that tab.tour runs before and after. Live updates are stopped, so that the elements
// stay the same.
const (
	tourBegins = `(() => {
		if (typeof events != "undefined") events?.close();
		document.activeElement.blur();
		window.usable = new Set([...document.querySelectorAll("a, button, input, select, textarea, summary")].filter(e => e.type != "hidden" && e.checkVisibility()));
		addEventListener("focusin", e => {
			const style = getComputedStyle(e.target);
			if (style.outlineStyle != "none" && parseFloat(style.outlineWidth) > 1) usable.delete(e.target);
		});
		return usable.size;
	})()`
	tourEnds = `[...usable].map(e => e.outerHTML.slice(0, 120)).join("\n")`
)

// tour moves through a page with the Tab key, and returns the controls that it did not reach or
// that showed no focus outline.
func (i *inspector) tour() (missed string) {
	i.t.Helper()
	stops, err := strconv.Atoi(i.Eval(tourBegins))
	must(i.t, err)
	key := map[string]any{"type": "rawKeyDown", "key": "Tab", "code": "Tab", "windowsVirtualKeyCode": 9}
	for range stops + 20 { // scrollable tables are tab stops too, and so is the end of the page, where the focus wraps around
		i.Do("Input.dispatchKeyEvent", key, nil)
	}
	return i.Eval(tourEnds)
}

// inspector checks pages for accessibility problems, and records which routes it has covered.
type inspector struct {
	*browsertest.Tab
	t            *testing.T
	address, axe string
	toured       map[string]bool // pages

	mu   sync.Mutex
	seen map[string]bool // patterns of routes
}

// inspect returns an inspector with a new tab and a console for the broker.
func inspect(t *testing.T, own *browsertest.Browser, b *troupetest.Broker, axe string, seen map[string]bool) *inspector {
	t.Helper()
	i := &inspector{t: t, axe: axe, toured: map[string]bool{}, seen: seen}
	c := New(Options{Broker: b.Inside, Local: true, Log: slog.New(slog.DiscardHandler), Settings: []Setting{
		{Name: "cluster.rack", Value: "zone-a", Source: "flag --rack"}, {Name: "log.level", Value: "info", Source: "default"},
	}})
	c.exportLimits.records = 10
	for sampler, n := (&sampler{Console: c}), int64(0); n < 3; n++ { // enough for charts
		sampleAt(t, sampler, 10*n)
	}
	pages := c.Handler()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		pages.ServeHTTP(w, r)
		i.mu.Lock()
		defer i.mu.Unlock()
		i.seen[r.Pattern] = true
	}))
	t.Cleanup(func() {
		s.CloseClientConnections()
		s.Close()
	})
	i.address, i.Tab = s.URL, own.Open(t)
	return i
}

// look inspects the page that is open.
func (i *inspector) look(name string) {
	i.t.Helper()
	i.Eval(i.axe + "; 0")
	for _, in := range []struct{ scheme, rules string }{{"light", "null"}, {"dark", `["color-contrast", "link-in-text-block"]`}} {
		i.Scheme(in.scheme)
		if found := i.Eval(fmt.Sprintf(barriers, in.rules)); found != "" {
			i.t.Errorf("%s in %s: %s", name, in.scheme, found)
		}
		if found := i.Eval(unreadable); found != "" {
			i.t.Errorf("%s in %s stands out too little: %s", name, in.scheme, found)
		}
	}
	if !i.toured[name] { // the page has the same controls in every state
		i.toured[name] = true
		if missed := i.tour(); missed != "" {
			i.t.Errorf("%s: the Tab key does not reach, or not visibly:\n%s", name, missed)
		}
	}
	for _, text := range i.TakeErrors() {
		if !strings.Contains(text, "the server responded with a status of 4") { // from error pages
			i.t.Errorf("%s: %s", name, text)
		}
	}
}

func (i *inspector) pages(pages ...string) {
	i.t.Helper()
	for _, page := range pages {
		i.Visit(i.address + page)
		i.look(page)
	}
}

// submit fills in a form on the open page, submits it, and inspects the result.
func (i *inspector) submit(action string, fields ...string) {
	i.t.Helper()
	for n := 0; n < len(fields); n += 2 {
		i.Eval(fmt.Sprintf(`document.querySelector("form[action^='%s'] [name=%s]").value = %q`, action, fields[n], fields[n+1]))
	}
	i.Eval(fmt.Sprintf(`document.querySelector("form[action^='%s']").submit()`, action))
	i.Load()
	i.look("after " + action)
}

// TestNoBarriers checks the accessibility of every page, with busy, unhealthy and empty clusters.
func TestNoBarriers(t *testing.T) {
	file, err := os.ReadFile(axeFile)
	if err != nil {
		testenv.Missing(t, "axe-core is not there; make tools installs it")
	}
	own, axe := browsertest.Start(t), string(file)
	seen := map[string]bool{}
	t.Run("busy, then in trouble", func(t *testing.T) {
		c := troupetest.StartCluster(t, 3, troupetest.WithTopic("pets", 3), troupetest.WithTopic("numbers", 1),
			troupetest.WithTopic("vets", 1))
		fill(t, c.Broker(0), "pets")
		_, err := c.Client(t).SetGroupOffsets(t.Context(), "idle", map[string]map[int32]id.Offset{"pets": {0: 0}})
		must(t, err)
		write(t, c.Broker(0), "numbers", 3000, 1000)
		_, err = c.Client(t).CreateTopic(t.Context(), "state", 2, map[string]string{"cleanup.policy": "compact"})
		must(t, err)
		fillQueue(t, c.Client(t), "mail", "numbers")()
		i := inspect(t, own, c.Broker(0), axe, seen)
		search := "/topics/numbers/records?" + url.Values{"field": {"key"}, "is": {"is"}, "what": {"rare"}}.Encode()
		i.pages("/", "/moves", "/topics", "/topics?q=nothing", "/topics/pets", "/topics/pets/records", "/topics/numbers/records/0-0", search,
			"/topics/pets/records?from=yonder", "/groups", "/group?name=readers", "/users", "/users?user=*", "/nowhere", "/topics/none",
			"/topics/pets/produce?produced=0-0", "/topics/state", brokerPath(c.Broker(0).Inside().Cluster().Self))
		must(t, c.Client(t, client.WithTransactionTimeout(time.Hour)).Transact(t.Context(), func(tx *client.Tx) error {
			err := errors.Join(tx.Produce(t.Context(), &client.Record{Topic: "numbers"}), tx.Flush(t.Context()))
			i.pages("/transactions")
			return err
		}))
		i.Visit(i.address + "/topics")
		i.submit("/topics", "name", "a b")
		i.Visit(i.address + "/group?name=idle")
		i.submit("/group/reset", "to", "start")
		i.pages("/queues", "/topics/numbers", "/queue?name=mail")
		i.submit("/queue/reset", "to", "start")
		i.Eval(`document.querySelector("[name=letter]").checked = true`)
		i.submit("/queue/letters")
		i.pages("/topics?sort=size", "/groups?sort=lag", "/topics/pets/produce?copy=0-0", "/topics/numbers/export")
		i.pages(fillSchemas(t, c.Broker(0), "vets")...)
		_, err = c.Client(t).ClusterSettings(t.Context(), map[string]string{"deleted.topic.retention.ms": "1d"}, nil)
		must(t, err)
		must(t, c.Broker(0).Client(t).DeleteTopic(t.Context(), "numbers"))
		i.pages("/deleted-topics")
		c.Kill(t, 2)
		i.Visit(i.address + "/")
		i.Until(`document.querySelector(".health .bad")`)
		i.pages("/", "/moves", "/topics", "/topics/pets", "/topics/pets/records", "/groups", "/group?name=readers")
	})
	t.Run("empty, then with its first user", func(t *testing.T) {
		i := inspect(t, own, troupetest.Start(t), axe, seen)
		i.pages("/", "/moves", "/topics", "/groups", "/queues", "/schemas", "/deleted-topics", "/quotas")
		i.submit("/quotas", "user", "ann", "producer_byte_rate", "1MiB")
		i.pages("/users")
		i.submit("/users", "name", "ann", "password", "secret word")
		i.pages("/login")
		i.submit("/login", "user", "ann", "password", "secret word")
		i.pages("/users", "/users?user=ann", "/users?user=nobody")
	})
	for pattern := range routes {
		if !seen[pattern] && !strings.HasPrefix(pattern, "POST") && !strings.Contains(pattern, "/download/") {
			t.Errorf("no page of %s was looked at", pattern)
		}
	}
}
