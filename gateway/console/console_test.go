package console

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// testTimeout bounds every wait: a test that takes longer is stuck.
const testTimeout = 30 * time.Second

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// serveConsole serves a broker's console on loopback.
func serveConsole(t testing.TB, b *troupetest.Broker) *httptest.Server {
	t.Helper()
	s := httptest.NewServer(New(Options{Broker: b.Inside, Local: true, Log: slog.New(slog.DiscardHandler)}).Handler())
	t.Cleanup(func() {
		s.CloseClientConnections() // some pages never end by themselves
		s.Close()
	})
	return s
}

// hostile are texts that an attacker could put into anything that is shown. None may ever be
// treated as markup.
var hostile = []string{
	`<script>alert(1)</script>`,
	`</script><script>alert(1)</script>`,
	`"><img src=x onerror=alert(1)>`,
	`'onfocus='alert(1)' autofocus='`,
	`</textarea></pre></table><iframe srcdoc="<script>alert(1)</script>">`,
	`<svg onload=alert(1)>`,
	`javascript:alert(1)`,
	`{{.}}`,
	"a\x00b\x1b[31mc\u202egnp.exe\u2066\u200b",
	"line\r\nSet-Cookie: a=b\n\ndata: x\n\n",
	"\xff\xfe\x80",
	`{"<script>alert(1)</script>":"</script><img src=x onerror=alert(1)>","n":[1,{"a":"\u202e"}]}`,
	strings.Repeat("<b>", 4<<20/3-1000),
}

// fill writes the hostile texts wherever a client can: keys, values, headers, names of groups and of members.
func fill(t testing.TB, b *troupetest.Broker, topic string) {
	t.Helper()
	c := b.Client(t, client.WithClientName(hostile[0]), client.WithCompression(batch.Zstd))
	ctx := t.Context()
	member, err := c.Group(ctx, "readers", []string{topic}, client.GroupInstance(hostile[2]))
	must(t, err)
	t.Cleanup(func() { _ = member.Close() })
	change(t, b, catalog.PutRules{Rules: []catalog.Rule{{
		Resource: catalog.ResourceGroup, Pattern: catalog.PatternPrefixed, Name: hostile[4], Principal: catalog.UserPrincipal + hostile[2], Host: "*",
		Operation: catalog.OperationRead, Permission: catalog.PermissionDeny,
	}}})
	for i, text := range hostile {
		key := text[:min(len(text), 1000)]
		r := &client.Record{Topic: topic, Key: []byte(key), Value: []byte(text), Headers: []client.Header{{Key: strings.ToValidUTF8(key, "?"), Value: []byte(key)}}}
		if err := c.ProduceSync(ctx, r); err != nil {
			t.Fatalf("write text %d: %v", i, err)
		}
		group := strings.ToValidUTF8(text, "?")
		if len(group) > 200 || strings.ContainsRune(group, 0) {
			continue
		}
		if _, err := c.SetGroupOffsets(ctx, group, map[string]map[int32]id.Offset{topic: {0: 1}}); err != nil {
			t.Logf("group %q is refused: %v", group, err)
		}
	}
}

// get requests a page as a browser does.
func get(t testing.TB, address string, header ...string) (status int, body string, resp *http.Response) {
	t.Helper()
	return request(t, http.MethodGet, address, "", header...)
}

func request(t testing.TB, method, address, form string, header ...string) (status int, body string, resp *http.Response) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, address, strings.NewReader(form))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Accept", "text/html")
	if form != "" {
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
		if header[i] == "Host" {
			r.Host = header[i+1]
		}
	}
	resp, err = http.DefaultTransport.RoundTrip(r) // does not follow redirects
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(text), resp
}

// links matches the URLs of a page's links and forms.
var links = regexp.MustCompile(`(?:href|action)="(/[^"#]*)"`)

// TestEveryPageIsSafe follows every link from the home page, in a cluster full of hostile texts. It
// looks for markup as a browser's parser would, and must find none beyond the templates' own.
func TestEveryPageIsSafe(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1), troupetest.WithTopic("a.b_c-d", 2), troupetest.WithTopic("vets", 1))
	fill(t, b, "pets")
	fillQueue(t, b.Client(t), "q"+hostile[2], "pets")
	schemaPages := fillSchemas(t, b, "vets")
	s := serveConsole(t, b)
	seen, waiting := map[string]bool{}, []string{"/", "/nowhere/" + url.PathEscape(hostile[0]), "/topics?q=" + url.QueryEscape(hostile[2]),
		"/topics/pets/records?" + url.Values{"from": {hostile[3]}}.Encode(), "/topics/pets/records?" + url.Values{"field": {"value"}, "is": {"has"}, "what": {hostile[1]}}.Encode()}
	waiting = append(waiting, schemaPages...)
	quotes := regexp.MustCompile(`"[^"]*"`) // of attributes: in a text they are escaped
	markup := regexp.MustCompile(`(?i)<(script>|img src=x|iframe|svg onload|b>)|<[^>]*\son(error|load|focus)=|[\x00\x{202e}\x{2066}\x{200b}]`)
	for len(waiting) > 0 && len(seen) < 300 {
		address := strings.ReplaceAll(waiting[0], "&amp;", "&")
		waiting = waiting[1:]
		if seen[address] || strings.HasSuffix(address, "/delete") {
			continue
		}
		seen[address] = true
		status, body, resp := get(t, s.URL+address)
		if status >= 500 {
			t.Errorf("%s: %d %s", address, status, body)
		}
		for name, value := range headers {
			if resp.Header.Get(name) != value {
				t.Errorf("%s: header %s is %q", address, name, resp.Header.Get(name))
			}
		}
		if resp.Header.Get("Set-Cookie") != "" {
			t.Errorf("%s: a text has become a header", address)
		}
		if !strings.HasPrefix(resp.Header.Get("Content-Type"), "text/html") {
			continue
		}
		if found := markup.FindString(quotes.ReplaceAllString(body, `""`)); found != "" {
			t.Errorf("%s: a text has become markup: %q", address, found)
		}
		if strings.Contains(body, "ZgotmplZ") {
			t.Errorf("%s: a text stands where the template cannot make it safe", address)
		}
		for _, link := range links.FindAllStringSubmatch(body, -1) {
			waiting = append(waiting, link[1])
		}
	}
	for _, page := range []string{"/moves", "/topics/pets", "/topics/pets/records", "/groups", "/users", "/topics/a.b_c-d",
		"/queues", "/topics/pets.dead", "/schemas"} {
		if !seen[page] {
			t.Errorf("no link leads to %s", page)
		}
	}
	if len(seen) < 25 {
		t.Errorf("there are %d pages only: %v", len(seen), seen)
	}
}

// TestOthersMayNotAsk sends the requests that other sites in the user's browser could send.
func TestOthersMayNotAsk(t *testing.T) {
	s := serveConsole(t, troupetest.Start(t, troupetest.WithTopic("pets", 1)))
	for _, c := range []struct {
		name, method, path string
		header             []string
		want               int
	}{
		{"another site's form", "POST", "/topics/pets/delete", []string{"Origin", "http://evil.example"}, 403},
		{"another site's script", "POST", "/topics", []string{"Sec-Fetch-Site", "cross-site"}, 403},
		{"another port of this machine", "POST", "/topics", []string{"Sec-Fetch-Site", "same-site"}, 403},
		{"a name that means this machine for a moment", "GET", "/", []string{"Host", "evil.example"}, 403},
		{"the same for a file", "GET", "/console.js", []string{"Host", "evil.example:9645"}, 403},
		{"an address", "GET", "/", []string{"Host", "10.1.2.3:9645"}, 200},
		{"a name of this machine", "GET", "/", []string{"Host", "localhost"}, 200},
		{"a name of this network", "GET", "/", []string{"Host", "troupe-0.troupe.queues.svc:9645"}, 200},
		{"one's own form", "POST", "/topics", []string{"Sec-Fetch-Site", "same-origin"}, 400},
		{"deletion by a link", "GET", "/topics/pets/delete", nil, 404},
	} {
		t.Run(c.name, func(t *testing.T) {
			form := ""
			if c.method == http.MethodPost {
				form = "name=&typed=pets"
			}
			if status, body, _ := request(t, c.method, s.URL+c.path, form, c.header...); status != c.want {
				t.Errorf("%d, want %d: %s", status, c.want, body)
			}
		})
	}
}

// TestTopicLife creates, alters and deletes a topic with the forms, and checks the errors.
func TestTopicLife(t *testing.T) {
	s := serveConsole(t, troupetest.Start(t))
	for _, c := range []struct {
		path, form string
		status     int
		want       string // the redirect target, or a part of the page
	}{
		{"/topics", "name=a+b&partitions=1", 400, "a b"},
		{"/topics", "name=pets&partitions=many", 400, "must be a whole number"},
		{"/topics", "name=pets&partitions=2&settings=retention.ms", 400, "must be name=value"},
		{"/topics", "name=pets&partitions=2&settings=retention.ms%3D7d", 303, "/topics/pets?done=created"},
		{"/topics", "name=pets&partitions=2", 400, "exists"},
		{"/topics/pets/settings", "setting=retention.ms&value=soon", 400, "retention.ms"},
		{"/topics/pets/settings", "setting=retention.ms&value=", 303, "/topics/pets?done=altered"},
		{"/topics/pets/partitions", "partitions=1", 400, "partitions"},
		{"/topics/pets/partitions", "partitions=4", 303, "/topics/pets?done=grown"},
		{"/topics/pets/delete", "typed=Pets", 400, "topic not deleted"},
		{"/topics/pets/delete", "typed=pets", 303, "/topics?done=deleted"},
		{"/topics/pets/delete", "typed=pets", 404, "topic does not exist"},
	} {
		status, body, resp := request(t, http.MethodPost, s.URL+c.path, c.form)
		if got := resp.Header.Get("Location") + body; status != c.status || !strings.Contains(got, c.want) {
			t.Errorf("POST %s %s: %d, want %d with %q\n%s", c.path, c.form, status, c.status, c.want, got)
		}
	}
}

// TestOpening requests a page before the broker has opened its data.
func TestOpening(t *testing.T) {
	w := httptest.NewRecorder()
	New(Options{Broker: func() exchange.Broker { return nil }, Local: true, Log: slog.New(slog.DiscardHandler)}).Handler().ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), "GET", "http://127.0.0.1/topics", nil))
	if w.Code != http.StatusServiceUnavailable || !strings.Contains(w.Body.String(), "loading its data") || w.Header().Get("Refresh") == "" {
		t.Errorf("%d %v %s", w.Code, w.Header(), w.Body)
	}
}

// TestGroupReset resets a group: first as a preview, and then with its name typed as confirmation.
func TestGroupReset(t *testing.T) {
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1))
	c := b.Client(t)
	for i := range 10 {
		must(t, c.ProduceSync(t.Context(), &client.Record{Topic: "pets", Value: fmt.Append(nil, i)}))
	}
	_, err := c.SetGroupOffsets(t.Context(), "the vets", map[string]map[int32]id.Offset{"pets": {0: 8}})
	must(t, err)
	s := serveConsole(t, b)
	for _, step := range []struct {
		form   string
		status int
		want   string
		offset id.Offset
	}{
		{"to=", 400, "missing reset position", 8},
		{"to=yonder", 400, "invalid position", 8},
		{"to=by+-3", 200, "<strong>5</strong>", 8},
		{"to=by+-3&typed=vets", 400, "does not match the group name", 8},
		{"to=by+-3&typed=the+vets", 303, "done=reset", 5},
		{"to=%2B2&typed=the+vets", 303, "done=reset", 7},
		{"to=-100&typed=the+vets", 303, "done=reset", 0},
		{"to=2&typed=the+vets", 303, "done=reset", 2},
		{"to=start&typed=the+vets", 303, "done=reset", 0},
		{"to=7&typed=the+vets", 303, "done=reset", 7},
	} {
		status, body, resp := request(t, http.MethodPost, s.URL+"/group/reset?name=the+vets", step.form)
		if got := resp.Header.Get("Location") + body; status != step.status || !strings.Contains(got, step.want) {
			t.Errorf("%s: %d, want %d with %q\n%s", step.form, status, step.status, step.want, got)
		}
		offsets, err := c.GroupOffsets(t.Context(), "the vets", nil)
		must(t, err)
		if offsets[0].Offset != step.offset {
			t.Errorf("%s: the group is at %d, want %d", step.form, offsets[0].Offset, step.offset)
		}
	}
	if status, _, _ := request(t, http.MethodPost, s.URL+"/group/delete?name=the+vets", "typed=the+vets"); status != 303 {
		t.Errorf("the group is not deleted: %d", status)
	}
}

// TestMovesTellWhatMatters checks that running reassignments show their progress, and waiting ones
// their reason.
func TestMovesTellWhatMatters(t *testing.T) {
	move := moveRow{PlannedMove: protocol.PlannedMove{Topic: "pets", Why: "the reason", Bytes: 30 << 20}, Lacks: "12 records"}
	for _, under := range []bool{true, false} {
		var page strings.Builder
		must(t, templates.ExecuteTemplate(&page, "moves", &pageData{Data: &movesPage{Lists: []moveList{{Under: under, Moves: []moveRow{move}}}}}))
		if text := page.String(); strings.Contains(text, move.Lacks) != under || strings.Contains(text, move.Why) == under {
			t.Errorf("under way %v: %s", under, text)
		} else if !strings.Contains(text, sizeAny(move.Bytes)) {
			t.Errorf("no size in %s", text)
		}
	}
}
