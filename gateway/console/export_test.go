package console

import (
	"encoding/json"
	"html"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

func TestExportKeepsRecordsIntact(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1))
	at := time.UnixMilli(1_700_000_000_123)
	for _, r := range []*client.Record{
		{Key: []byte("a"), Value: []byte("<b>\r\n"), Headers: []client.Header{{Key: "h", Value: []byte{0xff}}, {Key: "h"}}},
		{Key: []byte("b"), Value: []byte("left out")},
		{Key: []byte{'a', 0xff}},
	} {
		r.Topic, r.Timestamp = "pets", at
		must(t, b.Client(t).ProduceSync(t.Context(), r))
	}
	_, s := serveWith(t, b, Options{Local: true})
	_, got, resp := get(t, s+"/topics/pets/export?sort=newest&field=key&is=begins&what=a")
	const want = `{"topic":"pets","partition":0,"offset":0,"time":"2023-11-14T22:13:20.123Z","key":"a","value":"<b>\r\n",` +
		`"headers":[{"key":"h","value":null,"value_base64":"/w=="},{"key":"h","value":null}]}` + "\n" +
		`{"topic":"pets","partition":0,"offset":2,"time":"2023-11-14T22:13:20.123Z","key":null,"key_base64":"Yf8=",` +
		`"value":null}` + "\n"
	if got != want {
		t.Errorf("exported\n%swant\n%s", got, want)
	}
	if got := resp.Header.Get("Content-Disposition"); got != `attachment; filename="pets.jsonl"` {
		t.Errorf("Content-Disposition is %s", got)
	}
	expectPage(t, s+"/topics/pets/export?from=yonder", nil, 400, "invalid position")
	expectPage(t, s+"/topics/none/export", nil, 404)

	addUser(t, b, "writer", "write topic:pets")
	if _, body, resp := get(t, s+"/topics/pets/export", as("writer")...); resp.Header.Get("Content-Disposition") != "" ||
		!strings.Contains(body, "permission on") {
		t.Errorf("a user without read permission got\n%s", body)
	}
}

var (
	downloadPart = regexp.MustCompile(`href="([^"]*)">Download this part`)
	nextPart     = regexp.MustCompile(`href="([^"]*)">Export the next part`)
)

// exportAll follows an export through all its parts. It returns the numbers in the records that
// write produced, and the pages that offered the parts.
func exportAll(t *testing.T, server, address string) (numbers []int, pages string) {
	t.Helper()
	link := func(pattern *regexp.Regexp, page string) string {
		if found := pattern.FindStringSubmatch(page); found != nil {
			return html.UnescapeString(found[1])
		}
		return ""
	}
	for parts := 0; address != ""; parts++ {
		if parts == 100 {
			t.Fatal("the export does not end")
		}
		_, file, resp := get(t, server+address)
		address = ""
		if resp.Header.Get("Content-Disposition") == "" {
			page := file
			pages, address, file = pages+page, link(nextPart, page), ""
			if part := link(downloadPart, page); part != "" {
				_, file, resp = get(t, server+part)
				if name := resp.Header.Get("Content-Disposition"); !strings.Contains(name, ".part-") {
					t.Fatalf("a part is sent as %q: %s", name, file)
				}
			}
		}
		for line := range strings.Lines(file) {
			var record struct{ Value string }
			var value struct{ N int }
			must(t, json.Unmarshal([]byte(line), &record))
			must(t, json.Unmarshal([]byte(record.Value), &value))
			numbers = append(numbers, value.N)
		}
	}
	return numbers, pages
}

func TestExportInParts(t *testing.T) {
	t.Parallel()
	const all, every = 3000, 10
	b := troupetest.Start(t, troupetest.WithTopic("numbers", 3))
	write(t, b, "numbers", all, every)
	var want []int
	for n := 0; n < all; n += every {
		want = append(want, n)
	}
	for message, change := range map[string]func(*exportLimits){
		"limit of 70 records":  func(l *exportLimits) { l.records = 70 },
		"limit of 8 KiB.":      func(l *exportLimits) { l.fileBytes = 8 << 10 },
		"limit of 1 B scanned": func(l *exportLimits) { l.scanBytes = 1 },
	} {
		console, s := serveWith(t, b, Options{Local: true})
		change(&console.exportLimits)
		got, pages := exportAll(t, s, "/topics/numbers/export?field=key&is=is&what=rare")
		slices.Sort(got)
		if !slices.Equal(got, want) || !strings.Contains(pages, message) {
			t.Errorf("%s: exported %d records, want %d, each once\n%s", message, len(got), len(want), pages)
		}
	}
	console, s := serveWith(t, b, Options{Local: true})
	console.exportLimits.timeout = 0
	expectPage(t, s+"/topics/numbers/export", nil, 200, "limit of 0 s", "Export the next part")
}
