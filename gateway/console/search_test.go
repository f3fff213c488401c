package console

import (
	"bufio"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/exchange"
	"troupe/gateway/troupetest"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// write produces n records across a topic's partitions. Their key is "rare" at intervals of every.
func write(t testing.TB, b *troupetest.Broker, topic string, n, every int, with ...client.Option) {
	t.Helper()
	c := b.Client(t, with...)
	for i := range n {
		r := &client.Record{Topic: topic, Key: fmt.Appendf(nil, "key %d", i%1000), Value: fmt.Appendf(nil, `{"n":%d}`, i), Timestamp: time.UnixMilli(1_700_000_000_000 + int64(i))}
		if i%every == 0 {
			r.Key = []byte("rare")
		}
		must(t, c.Produce(t.Context(), r, func(_ *client.Record, err error) {
			if err != nil {
				t.Error(err)
			}
		}))
	}
	must(t, c.Flush(t.Context()))
}

var (
	values  = regexp.MustCompile(`\{&#34;n&#34;:(\d+)\}</summary>`)
	further = regexp.MustCompile(`class="button main" href="([^"]*)"`)
)

// readAll follows a search to its end, and returns the numbers found, page by page.
func readAll(t testing.TB, s *httptest.Server, address string) (pages [][]int) {
	t.Helper()
	for address != "" {
		status, body, _ := get(t, s.URL+address)
		if status != http.StatusOK {
			t.Fatalf("%s: %d %s", address, status, body)
		}
		var page []int
		for _, found := range values.FindAllStringSubmatch(body, -1) {
			n, err := strconv.Atoi(found[1])
			must(t, err)
			page = append(page, n)
		}
		pages = append(pages, page)
		address = ""
		if next := further.FindStringSubmatch(body); next != nil {
			address = strings.ReplaceAll(next[1], "&amp;", "&")
		}
		if len(pages) > 500 {
			t.Fatal("the search does not end")
		}
	}
	return pages
}

// TestSearchFindsEveryRecord searches in both directions, with and without a condition. Each
// matching record must appear once.
func TestSearchFindsEveryRecord(t *testing.T) {
	t.Parallel()
	const all, every = 30_000, 60
	b := troupetest.Start(t, troupetest.WithTopic("numbers", 3))
	write(t, b, "numbers", all, every, client.WithCompression(batch.Zstd))
	s := serveConsole(t, b)
	rare := "field=key&is=is&what=rare"
	for _, c := range []struct {
		name, query string
		want        int // records
		ordered     bool
	}{
		{"newest first", "?sort=newest&" + rare, all / every, false},
		{"oldest first", "?sort=oldest&" + rare, all / every, false},
		{"two conditions", "?" + rare + "&field=value.n&is=less&what=600", 10, false},
		{"a time", "?from=2023-11-14T22:13:49Z&" + rare, (all - 29_000) / every, false},
		{"pages of the newest", "?partition=1&until=400", 400, false},
		{"pages by time, newest first", "?from=2023-11-14T22:13:49Z", 1000, true},
		{"pages by time, oldest first", "?sort=oldest&from=2023-11-14T22:13:49Z", 1000, true},
		{"nothing", "?field=key&is=is&what=nobody", 0, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			found := slices.Concat(readAll(t, s, "/topics/numbers/records"+c.query)...)
			once := slices.Compact(slices.Sorted(slices.Values(found)))
			if len(found) != c.want || len(once) != c.want {
				t.Errorf("found %d records, %d of them once, want %d", len(found), len(once), c.want)
			}
			if backwards := slices.Clone(found); c.ordered && !slices.IsSorted(found) {
				slices.Reverse(backwards)
				if !slices.IsSorted(backwards) {
					t.Errorf("the records are not in the order of their times: %v", found[:50])
				}
			}
		})
	}
}

// TestClosedPageEndsSearch disconnects during a search and during a live tail, and checks that
// their slots are freed.
func TestClosedPageEndsSearch(t *testing.T) {
	b := troupetest.Start(t, troupetest.WithTopic("numbers", 3))
	write(t, b, "numbers", 1000, 10)
	c := New(Options{Broker: b.Inside, Local: true, Log: slog.New(slog.DiscardHandler)})
	s := httptest.NewServer(c.Handler())
	defer s.Close()
	must(t, c.pace.begin(t.Context())) // so that the search waits for its turn, and does not end by itself
	var open []io.Closer
	for _, query := range []string{"follow=1", "field=key&is=is&what=rare"} {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.URL+"/topics/numbers/records?"+query, nil)
		must(t, err)
		resp, err := http.DefaultClient.Do(r)
		must(t, err)
		open = append(open, resp.Body)
	}
	if len(c.streams) != 1 || len(c.scans) != 1 {
		t.Errorf("%d pages follow the topic, %d search it", len(c.streams), len(c.scans))
	}
	for _, page := range open {
		must(t, page.Close())
	}
	timeout, look := time.NewTimer(testTimeout), time.NewTicker(10*time.Millisecond)
	defer timeout.Stop()
	defer look.Stop()
	for len(c.streams)+len(c.scans) > 0 || c.memory.Load().shared.Parked() > 0 || c.memory.Load().shared.Bytes.Used() > 0 {
		select {
		case <-look.C:
		case <-timeout.C:
			t.Fatalf("%d pages are still served, %d fetches wait, %d bytes are held", len(c.streams)+len(c.scans), c.memory.Load().shared.Parked(), c.memory.Load().shared.Bytes.Used())
		}
	}
}

// damagedBroker cannot read some records, and returns one batch per fetch.
type damagedBroker struct {
	exchange.Broker
	from, until id.Offset
}

func (b damagedBroker) Fetch(p id.Partition, r partitions.Fetch, done func(partitions.FetchAnswer)) func() {
	if r.Offset >= b.from && r.Offset < b.until {
		done(partitions.FetchAnswer{Err: partitions.ErrDamaged})
		return func() {}
	}
	r.MaxBytes = 1
	return b.Broker.Fetch(p, r, done)
}

// TestSearchGoesAroundDamage checks that a search finds every readable record, and reports the
// unreadable range.
func TestSearchGoesAroundDamage(t *testing.T) {
	b := troupetest.Start(t, troupetest.WithTopic("numbers", 1))
	c := b.Client(t)
	for i := range 100 {
		must(t, c.ProduceSync(t.Context(), &client.Record{Topic: "numbers", Value: fmt.Appendf(nil, `{"n":%d}`, i)}))
	}
	s := httptest.NewServer(New(Options{Broker: func() exchange.Broker { return damagedBroker{b.Inside(), 37, 61} }, Local: true, Log: slog.New(slog.DiscardHandler)}).Handler())
	defer s.Close()
	for _, query := range []string{"sort=newest", "sort=oldest", "sort=newest&field=value&is=there&what=", "sort=oldest&field=value&is=there&what="} {
		address := "/topics/numbers/records?" + query
		if found := slices.Concat(readAll(t, s, address)...); len(found) != 100-(61-37) {
			t.Errorf("%s: %d records are found", query, len(found))
		}
		reported := ""
		for address != "" {
			_, body, _ := get(t, s.URL+address)
			reported, address = reported+body, ""
			if next := further.FindStringSubmatch(body); next != nil {
				address = strings.ReplaceAll(next[1], "&amp;", "&")
			}
		}
		// possibly on two pages
		if !strings.Contains(reported, "offsets 37 to ") || !strings.Contains(reported, " to 60 of partition 0 cannot be read") {
			t.Errorf("%s: nothing tells what is missing", query)
		}
	}
}

// TestBurst writes more records at once than a live tail can show. The shown and the reported
// omitted records must add up to all.
func TestBurst(t *testing.T) {
	const all = 30_000
	b := troupetest.Start(t, troupetest.WithTopic("numbers", 2))
	s := serveConsole(t, b)
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.URL+"/topics/numbers/records?follow=1", nil)
	must(t, err)
	resp, err := http.DefaultClient.Do(r)
	must(t, err)
	defer resp.Body.Close()
	lines := bufio.NewScanner(resp.Body)
	for lines.Scan() && !strings.Contains(lines.Text(), "<thead>") {
	}
	write(t, b, "numbers", all, 10)
	shown, left := 0, 0
	omitted := regexp.MustCompile(`>([\d\x{202f}]+) records? of partition \d skipped`)
	for shown+left < all && lines.Scan() {
		shown += strings.Count(lines.Text(), `class="time"`)
		if reported := omitted.FindStringSubmatch(lines.Text()); reported != nil {
			n, err := strconv.Atoi(strings.ReplaceAll(reported[1], "\u202f", ""))
			must(t, err)
			left += n
		}
	}
	if shown+left != all || shown < 1000 || left == 0 {
		t.Errorf("%d are shown and %d left out, want %d together", shown, left, all)
	}
}
