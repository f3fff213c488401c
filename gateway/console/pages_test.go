package console

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/browsertest"
)

// TestFirstRecordInABrowser follows a new user's path, by keyboard alone: create a topic and view
// its records.
func TestFirstRecordInABrowser(t *testing.T) {
	own := browsertest.Start(t)
	b := troupetest.Start(t)
	s := serveConsole(t, b)
	p := own.Open(t)
	p.Visit(s.URL)
	p.Until(`document.querySelector("h2").textContent == "No topics yet"`)
	p.Focus(`.first a.button`)
	p.Press("Enter")
	p.Load()
	p.Focus(`#create input[name=name]`)
	p.Press("pets")
	p.Press("Enter")
	p.Load()
	p.Until(`document.querySelector(".notice")?.textContent == "Topic created."`)
	record := &client.Record{Topic: "pets", Key: []byte("a"), Value: []byte(`{"n":9007199254740993,"d":-0.10,"e":1e400}`)}
	must(t, b.Client(t).ProduceSync(t.Context(), record))
	p.Until(`document.querySelector(".facts dd").textContent == "1"`) // the page refreshes itself
	p.Focus(`.act a`)
	p.Press("Enter")
	p.Load()
	p.Focus(`.records summary`)
	p.Press("Enter")
	p.Until(`document.querySelector(".records details").open`)
	if got := p.Eval(`document.querySelector(".records pre").innerText`); got != "{\n  \"n\": 9007199254740993,\n  \"d\": -0.10,\n  \"e\": 1e400\n}" {
		t.Errorf("the record is %s", got)
	}
}

// TestHostileTextsInABrowser opens every kind of page with hostile texts. Any script error, policy
// violation or dialog fails the test; see browser.open.
func TestHostileTextsInABrowser(t *testing.T) {
	own := browsertest.Start(t)
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1), troupetest.WithTopic("vets", 1))
	fill(t, b, "pets")
	fillQueue(t, b.Client(t), "q"+hostile[2], "pets")
	s := serveConsole(t, b)
	p := own.Open(t)
	pages := []string{"/", "/moves", "/topics", "/topics?q=" + url.QueryEscape(hostile[2]), "/topics/pets", "/topics/pets/records", "/groups", "/group?name=readers",
		"/queues", queuePath("q" + hostile[2]), "/users", "/users?" + url.Values{"user": {hostile[2]}}.Encode(),
		"/topics/pets/records?" + url.Values{"field": {"value"}, "is": {"has"}, "what": {hostile[2]}, "from": {"0"}}.Encode(), "/nowhere" + url.PathEscape(hostile[0])}
	pages = append(pages, fillSchemas(t, b, "vets")...)
	for i, text := range hostile {
		pages = append(pages, fmt.Sprintf("/topics/pets/records/0-%d", i))
		if strings.HasPrefix(text, "<") && len(text) < 200 {
			pages = append(pages, "/group?"+url.Values{"name": {text}}.Encode())
		}
	}
	check := func(page string) {
		if strange := p.Eval(`document.querySelectorAll("iframe, img:not([src='/icon.svg']), script:not([src='/console.js']), b, [onload], [onerror], [onfocus]").length`); strange != "0" {
			t.Errorf("%s has %s elements that no template has drawn", page, strange)
		}
		for _, text := range p.TakeErrors() {
			if !strings.Contains(text, "the server responded with a status of 4") { // from error pages
				t.Errorf("%s: %s", page, text)
			}
		}
	}
	for _, page := range pages {
		p.Visit(s.URL + page)
		check(page)
	}
	for _, text := range []string{hostile[2], hostile[4]} { // texts that close an attribute, and all other contexts
		for _, form := range [][2]string{{"/topics", "name"}, {"/topics/pets/settings", "value"}, {"/topics/pets/produce", "key"}, {"/group/reset?name=readers", "to"}, {"/users/rules", "about"}, {"/login", "user"}} {
			p.Eval(fmt.Sprintf(`(() => {
				const form = document.createElement("form"), field = document.createElement("textarea");
				[form.method, form.action, field.name, field.value] = ["post", %q, %q, %q];
				form.append(field);
				document.body.append(form);
				form.submit();
			})()`, form[0], form[1], text))
			p.Load()
			check("POST " + form[0])
		}
	}
}

// TestWithoutScript checks that pages have the same text with scripts off. It also searches and
// tails a topic.
func TestWithoutScript(t *testing.T) {
	own := browsertest.Start(t)
	b := troupetest.Start(t, troupetest.WithTopic("numbers", 3))
	write(t, b, "numbers", 3000, 1000)
	s := serveConsole(t, b)
	p := own.Open(t)
	for _, page := range []string{"/", "/moves", "/topics", "/topics/numbers", "/topics/numbers/records", "/topics/numbers/records/0-0", "/groups", "/users", "/quotas", "/deleted-topics", "/login"} {
		const text = `[...document.querySelectorAll(".copy")].forEach(e => e.remove()), document.body.innerText.replace(/\s+/g, " ")`
		load := func(scripts bool) string {
			p.Scripts(scripts)
			p.Visit(s.URL + page)
			// A client's rates decay all the time, so no two loads have the same figures.
			return p.Eval(text + `.replace(/\d[\d., ]* rec\/s, [\d.]+ \w+\/s/g, "RATES")`)
		}
		// A page can change between two loads, as it shows times. A difference due to scripts persists.
		with, without := load(true), load(false)
		for retries := 5; with != without && retries > 0; retries-- {
			with, without = load(true), load(false)
		}
		if with != without {
			t.Errorf("%s says without a script\n%s\nand with it\n%s", page, without, with)
		}
	}
	p.Visit(s.URL + "/topics/numbers/records?field=key&is=is&what=rare")
	if got := p.Eval(`document.querySelectorAll(".records tbody:not(.progress) tr").length + document.querySelector(".end").textContent`); !strings.Contains(got, "3 records found, 3") {
		t.Errorf("the search has found %s", got)
	}
	p.Do("Page.navigate", map[string]any{"url": s.URL + "/topics/numbers/records?follow=1"}, nil)
	p.Until(`document.querySelector(".follow table")`)
	write(t, b, "numbers", 1000, 10)
	p.Until(`document.querySelectorAll(".follow tbody tr").length == 1000`)
}

// TestLiveCluster kills a broker while a page is open.
func TestLiveCluster(t *testing.T) {
	own := browsertest.Start(t)
	c := troupetest.StartCluster(t, 3, troupetest.WithTopic("pets", 3))
	s := serveConsole(t, c.Broker(0))
	p := own.Open(t)
	p.Visit(s.URL + "/topics/pets")
	p.Until(`document.querySelectorAll(".places .spot.leader").length == 3`)
	c.Kill(t, 2)
	began := time.Now()
	p.Until(`document.querySelectorAll(".places .down").length == 3 && document.querySelector(".health .bad")`)
	p.Until(`document.querySelectorAll(".places .spot.leader").length == 3`)
	t.Logf("the page has shown it after %v", time.Since(began))
}

// TestLiveMove moves a replica to another broker while a page is open.
func TestLiveMove(t *testing.T) {
	own := browsertest.Start(t)
	c := troupetest.StartCluster(t, 4, troupetest.WithTopic("pets", 1))
	inside := c.Broker(0).Inside()
	topic := inside.Catalog().Topic("pets")
	var nodes []id.Node
	for _, r := range topic.Partitions[0].Replicas {
		nodes = append(nodes, r.Node)
	}
	from, to := nodes[2], id.Node(0)
	for _, n := range inside.Cluster().Nodes {
		if !slices.Contains(nodes, n.Node) {
			to = n.Node
		}
	}
	s := serveConsole(t, c.Broker(0))
	p := own.Open(t)
	p.Visit(s.URL + "/topics/pets")
	const has = `document.querySelector(".places th code[title='%v']")`
	p.Until(fmt.Sprintf(has, from))
	done := make(chan error, 1)
	inside.Assign(catalog.Assign{Partition: id.Partition{Topic: topic.ID}, Nodes: []id.Node{nodes[0], nodes[1], to}, If: catalog.AnyVersion}, func(_ *catalog.Topic, err error) { done <- err })
	must(t, <-done)
	p.Until(fmt.Sprintf(has+" && !"+has, to, from))
}

// TestDeleteNeedsTheName deletes a group and a topic in a browser, by typing their names.
func TestDeleteNeedsTheName(t *testing.T) {
	own := browsertest.Start(t)
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1))
	_, err := b.Client(t).SetGroupOffsets(t.Context(), hostile[0], map[string]map[int32]id.Offset{"pets": {0: 0}})
	must(t, err)
	s := serveConsole(t, b)
	p := own.Open(t)
	for _, c := range []struct{ page, name, done string }{
		{"/group?" + url.Values{"name": {hostile[0]}}.Encode(), hostile[0], "Group deleted."},
		{"/topics/pets", "pets", "Topic deleted."},
	} {
		p.Visit(s.URL + c.page)
		p.Eval(`document.querySelector("details.danger").open = true`)
		p.Focus(`details.danger input[name=typed]`)
		p.Press(c.name)
		p.Press("Enter")
		p.Load()
		p.Until(fmt.Sprintf(`document.querySelector(".notice")?.textContent == %q`, c.done))
	}
}

// TestLoginInABrowser logs in and out.
func TestLoginInABrowser(t *testing.T) {
	own := browsertest.Start(t)
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1))
	change(t, b, catalog.PutCredentials{User: "ann", Credentials: credentials("secret word")})
	s := serveConsole(t, b)
	p := own.Open(t)
	p.Visit(s.URL + "/topics")
	p.Focus(`input[name=user]`)
	p.Press("ann")
	p.Focus(`input[name=password]`)
	p.Press("secret word")
	p.Press("Enter")
	p.Load()
	p.Until(`document.querySelector(".user span")?.textContent == "ann" && location.pathname == "/topics"`)
	p.Focus(`.user button`)
	p.Press("Enter")
	p.Load()
	p.Until(`location.pathname == "/login"`)
}

// TestProgressOfASearch streams a search part by part. The page shows one progress row during the
// search, and none after it.
func TestProgressOfASearch(t *testing.T) {
	own := browsertest.Start(t)
	parts := make(chan func(*visit) error)
	c := New(Options{Local: true})
	files := c.Handler()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/" {
			files.ServeHTTP(w, r)
			return
		}
		v := &visit{Console: c, w: w, r: r}
		v.render("records", &pageData{Data: &recordsPage{Topic: "pets"}})
		err := send(w, "")
		for part := range parts {
			err = errors.Join(err, part(v))
		}
		if err != nil {
			t.Error(err)
		}
	}))
	defer s.Close()
	end := sync.OnceFunc(func() { close(parts) })
	defer end()
	p := own.Open(t)
	p.Do("Page.navigate", map[string]any{"url": s.URL}, nil)
	const seen = `[...document.querySelectorAll(".progress")].filter(row => row.checkVisibility()).map(row => row.innerText.trim()).join()`
	for _, read := range []int64{10, 20} {
		parts <- func(v *visit) error { return v.sendFragment("progress", &searchFooter{Read: read, Left: 30}) }
		p.Until(fmt.Sprintf(`%s == "Scanned %d of 30 records, 0 found so far …"`, seen, read))
	}
	parts <- func(v *visit) error { return v.sendFragment("records-end", &searchFooter{Searched: true, Read: 30}) }
	end()
	p.Load()
	p.Until(`document.querySelector(".end").innerText.trim() == "0 records found, 30 scanned."`)
	if left := p.Eval(seen); left != "" {
		t.Errorf("after the end the page still says %q", left)
	}
}

// TestFirstUserInABrowser creates the first user by keyboard, and logs in with the password that
// the page shows.
func TestFirstUserInABrowser(t *testing.T) {
	own := browsertest.Start(t)
	s := serveConsole(t, troupetest.Start(t))
	p := own.Open(t)
	p.Visit(s.URL)
	p.Focus(`nav a[href="/users"]`)
	p.Press("Enter")
	p.Load()
	p.Focus(`#create input[name=name]`)
	p.Press("ann")
	p.Press("Enter")
	p.Load()
	password := p.Eval(`document.querySelector("#password + pre code").textContent`)
	p.Focus(`main a.button`)
	p.Press("Enter")
	p.Load()
	p.Focus(`input[name=user]`)
	p.Press("ann")
	p.Focus(`input[name=password]`)
	p.Press(password)
	p.Press("Enter")
	p.Load()
	p.Until(`document.querySelector("h1").textContent == "ann" && document.querySelectorAll("tbody tr").length == 4`)
}
