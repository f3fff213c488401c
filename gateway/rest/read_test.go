package rest

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/client"
	"troupe/gateway/exchange"
	"troupe/gateway/tools/origin"
	"troupe/gateway/troupetest"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// eventStream reads server-sent events.
type eventStream struct {
	*testing.T
	from   *bufio.Reader
	lastID string
}

func (p *port) stream(query string, headers ...string) *eventStream {
	p.Helper()
	resp := p.open(get+"?"+query, "", append(headers, events)...)
	if resp.StatusCode != 200 || resp.Header.Get("Content-Type") != eventsType+"; charset=utf-8" ||
		!strings.Contains(resp.Header.Get("Cache-Control"), "no-transform") {
		p.Fatalf("got %s with %v", resp.Status, resp.Header)
	}
	return &eventStream{T: p.T, from: bufio.NewReader(resp.Body)}
}

// next returns the data of the next event, which must have the given type.
func (s *eventStream) next(want string) (data string) {
	s.Helper()
	for kind := "message"; ; {
		line, err := s.from.ReadString('\n')
		check(s.T, err)
		switch field, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ": "); {
		case field == "event":
			kind = value
		case field == "data":
			data += value
		case field == "id":
			s.lastID = value
		case line == "\n" && kind != want:
			s.Fatalf("got the event %s with %.200s, want %s", kind, data, want)
		case line == "\n":
			return data
		}
	}
}

func (s *eventStream) value() string {
	s.Helper()
	return decode[shownRecord](s.T, s.next("message")).Value
}

// fails checks that the stream ends with an error.
func (s *eventStream) fails(part string) {
	s.Helper()
	if data := s.next("error"); !strings.Contains(data, part) {
		s.Errorf("got %s, want %q", data, part)
	}
	s.ends()
}

func (s *eventStream) ends() {
	s.Helper()
	if rest, err := io.ReadAll(s.from); err != nil || len(rest) > 0 {
		s.Errorf("the stream goes on with %q, %v", rest, err)
	}
}

func values(records []shownRecord) (all []string) {
	for _, r := range records {
		all = append(all, r.Value)
	}
	return all
}

// This covers kafka-rest#110 and #212, and strimzi-kafka-bridge#498: a consumer was tied to one instance.
func TestPagesAndStreamsContinueAtAnyBroker(t *testing.T) {
	t.Parallel()
	cluster := troupetest.StartCluster(t, 3, troupetest.WithTopic("t", 3))
	var ports []*port
	var want, got []string
	for i := range 3 {
		ports = append(ports, listen(t, cluster.Broker(i).Inside()))
	}
	for i := range 50 {
		want = append(want, fmt.Sprintf("%02d", i))
		ports[i%3].want(200, "", post+"?key="+want[i], want[i])
	}
	last := page{Cursor: "start"}
	for i := 0; !last.End; i++ {
		if last = ports[i%3].page("limit=7&from=" + last.Cursor); len(last.Records) > 7 {
			t.Errorf("a page has %d records", len(last.Records))
		}
		got = append(got, values(last.Records)...)
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("read %v", got)
	}

	s := ports[0].stream("from=end")
	if s.next("cursor"); s.lastID != last.Cursor {
		t.Errorf("the stream begins at %s, want %s", s.lastID, last.Cursor)
	}
	check(t, ports[0].server.Shutdown(t.Context()))
	s.ends()
	cluster.Kill(t, 0)
	for partition := range 3 { // the requests wait for the new leaders
		at := strconv.Itoa(partition)
		end := decode[map[string]int](t, ports[1].want(200, "", "GET /topics/t/partitions/"+at+"/offsets", ""))["end_offset"]
		ports[1].want(200, "", post+"?partition="+at+"&expect_end="+strconv.Itoa(end), "missed")
	}
	s = ports[2].stream("from=end", "Last-Event-ID: "+s.lastID)
	if s.next("cursor"); s.value()+s.value()+s.value() != "missedmissedmissed" {
		t.Error("the stream did not resume")
	}
}

func TestFrom(t *testing.T) {
	p, native := start(t, 2)
	p.want(200, "", post+"?partition=0", `{"value":"old","time":"2020-01-01T00:00:00Z"}`+"\n"+`{"value":"new"}`, jsonLines)
	p.want(200, "", post+"?partition=1", "other")
	all, selected := p.page("").Cursor, p.page("partition=1").Cursor
	check(t, second(native.AddPartitions(t.Context(), "t", 3)))
	p.want(200, "", post+"?partition=2", "added")
	for query, want := range map[string]string{
		"": "added new old other", "from=end": "", "from=-1h": "added new other", "from=0:1,2:1": "new other",
		"from=2020-01-01T01:00:00+01:00&partition=0": "new old", "partition=1-2": "added other",
		"from=" + all: "added", "from=" + selected: "",
	} {
		got := p.page(query)
		if text := strings.Join(slices.Sorted(slices.Values(values(got.Records))), " "); text != want || !got.End {
			t.Errorf("%s: got %+v, want %s", query, got, want)
		}
	}
	p.want(400, "must be a cursor", get+"?from=12", "")
	p.want(400, "must be a cursor", get+"?from=", "")
	p.want(400, "not a cursor", get, "", "Last-Event-ID: 12")
	p.want(400, "other partitions", get+"?partition=0&from="+all, "")
	p.want(400, "256 partitions", get+"?partition=0-2147483647", "")
	p.want(400, "no offset for any", get+"?partition=0&from=1:2", "")
	p.want(404, "no partition 3", get+"?from=3:0", "")
}

func TestLongPoll(t *testing.T) {
	p, native := start(t, 2)
	at := p.page("wait=1")
	go native.ProduceSync(t.Context(), &client.Record{Topic: "t", Value: []byte("x")})
	if got := p.page("wait=20&from=" + at.Cursor); len(at.Records) != 0 || len(got.Records) != 1 {
		t.Errorf("got %+v, then %+v", at, got)
	}
}

func TestCursorNeverJumps(t *testing.T) {
	p, native := start(t, 1)
	p.want(200, "", post+"?format=lines", "a\nb\nc")
	at := p.page("limit=1").Cursor
	check(t, second(native.DeleteRecords(t.Context(), "t", map[int32]id.Offset{0: 2})))
	p.want(410, "offsets 1 to 1 of partition 0", get, "", events, "Last-Event-ID: "+at)
	gone := decode[failure](t, p.want(410, "OFFSET_OUT_OF_RANGE", get+"?from="+at, ""))
	if got := values(p.page("from=" + gone.Resume).Records); !slices.Equal(got, []string{"c"}) {
		t.Errorf("resumed with %v", got)
	}
	p.want(410, "beyond the end", get+"?from=0:4", "")
	// A client that followed a resume would skip the records that have reused offsets after a restore.
	mirror := client.ExportedTopic{
		Topic: "copy", Partitions: 3, Level: int32(catalog.Mirrors), Mirror: true, Backup: origin.OfTroupe(1, 16, "copy"),
	}
	check(t, second(native.RestoreTopic(t.Context(), mirror)))
	for request, advice := range map[string]string{
		"t/records?from=c0000000000000001.16.0-1_2-5":    "from=start",
		"copy/records?from=c0000000000000001.15.0-1_2-5": "from=start", // an earlier topic of that name
		"copy/records?from=c0000000000000001.16.0-1_2-5": "from=0:1,2:5 and partition=0,2",
	} {
		other := decode[failure](t, p.want(410, "OTHER_CLUSTER", "GET /v1/topics/"+request, ""))
		if other.Resume != "" || !strings.HasSuffix(other.Message, advice) {
			t.Errorf("%s: got %+v", request, other)
		}
	}

	s := p.stream("from=end")
	s.next("cursor")
	check(t, native.DeleteTopic(t.Context(), "t"))
	check(t, second(native.CreateTopic(t.Context(), "t", 1, nil)))
	p.want(200, "", post+"?format=lines", "1\n2\n3\n4\n5")
	s.fails("TOPIC_")
	p.want(410, "from=start", get, "", events, "Last-Event-ID: "+s.lastID)
}

func TestReadsAreCommitted(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("t", 1))
	p, producer, abort := listen(t, b.Inside()), b.Client(t, client.WithTransactionalID("tx")), errors.New("abort")
	err := producer.Transact(t.Context(), func(tx *client.Tx) error {
		check(t, tx.Produce(t.Context(), &client.Record{Topic: "t", Value: []byte("aborted")}))
		check(t, tx.Flush(t.Context()))
		p.want(200, "", post, "behind")
		if got := p.page(""); len(got.Records) > 0 {
			t.Errorf("during the transaction: %+v", got)
		}
		return abort
	})
	if got := values(p.page("wait=20").Records); !errors.Is(err, abort) || !slices.Equal(got, []string{"behind"}) {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestRecordsStayData(t *testing.T) {
	p, _ := start(t, 1)
	s := p.stream("")
	s.next("cursor")
	const value = "\n\nevent: error\r\rid: c1\rdata: x\n\n<script>"
	p.want(200, "", post+"?key=%0A%0Aid:+x&header=%0D%0Aid:%0A%0A", value)
	if got := s.value(); got != value || !strings.HasSuffix(s.lastID, ".1") {
		t.Errorf("got %q with the ID %s", got, s.lastID)
	}
}

// This covers kafka-rest#396: one consumer blocked another.
func TestStalledReaderSkipsNothingAndDelaysNoOther(t *testing.T) {
	p, _ := start(t, 1)
	stalled, h := p.stream(""), p.server.Handler.(*handler)
	const rounds, lines = 4, 4000 // more than the sockets hold
	for round := range rounds {
		var body strings.Builder
		for i := range lines {
			fmt.Fprintf(&body, "%01000d\n", round*lines+i)
		}
		p.want(200, "", post+"?format=lines", body.String())
	}
	readAll := func(s *eventStream) {
		s.next("cursor")
		for i := range rounds * lines {
			if n, _ := strconv.Atoi(s.value()); n != i {
				t.Fatalf("got record %d, want %d", n, i)
			}
		}
	}
	readAll(p.stream(""))
	readAll(stalled)
	h.takeRecords(h.memory.Limit() * 3 / 4) // as if many readers had stalled
	if got := p.page(""); len(got.Records) == 0 {
		t.Error("a page is empty")
	}
}

func TestStalledReaderGivesUpItsMemory(t *testing.T) {
	p, _ := start(t, 1)
	for range 4 { // more than the sockets hold, once they are escaped
		p.want(200, "", post, strings.Repeat("\x01", 1_000_000))
	}
	h := p.server.Handler.(*handler)
	h.takeRecords(h.memory.Limit() * 3 / 4)
	h.memory.Account("HTTP address 127.0.0.1").Hold().Try(h.memory.Limit()/32 - 3<<19) // room for one request
	stalled := p.stream("")
	stalled.next("cursor")
	if got := p.page("wait=20"); len(got.Records) != 1 {
		t.Errorf("got %d records", len(got.Records))
	}
}

func TestCursorFormat(t *testing.T) {
	for text, want := range map[string]cursor{
		"c00000000000000ff.16.0_12":    {issuer{255, 0}, 16, false, []int32{0, 1}, []id.Offset{0, 12}},
		"c00000000000000ff.16.0-5_9-1": {issuer{255, 0}, 16, true, []int32{0, 9}, []id.Offset{5, 1}},
		"c00000000000000ff-1a00.16.7":  {issuer{255, 0x1a00}, 16, false, []int32{0}, []id.Offset{7}},
	} {
		if got, ok := parseCursor(text); !ok || !cmp.Equal(got, want, cmp.AllowUnexported(got, got.issuer)) {
			t.Errorf("%s: got %v, %v", text, got, ok)
		}
	}
}

func FuzzCursor(f *testing.F) {
	for _, text := range []string{"c00000000000000ff.16.0_12", "c00000000000000ff.16.9-1_0-5", "c00000000000000ff-1.16.0", "c..",
		"0,4-7", "t:0:1:2:3"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if c, ok := parseCursor(text); ok && (!slices.IsSorted(c.partitions) || slices.Min(c.offsets) < 0 || len(c.offsets) > maxCursorPartitions) {
			t.Errorf("accepted as %+v", c)
		}
		if all, err := parseSelection(text); err == nil && (all[0] < 0 || len(all) > maxCursorPartitions) {
			t.Errorf("accepted as %v", all)
		}
		if a, ok := parseReceipt(text); ok {
			if again, _ := parseReceipt(a.String()); again != a || a.Offset < 0 {
				t.Errorf("accepted as %+v", a)
			}
		}
	})
}

// lateFetchBroker calls before ahead of each fetch.
type lateFetchBroker struct {
	exchange.Broker
	before func()
}

func (b lateFetchBroker) Fetch(p id.Partition, r partitions.Fetch, done func(partitions.FetchAnswer)) func() {
	b.before()
	return b.Broker.Fetch(p, r, done)
}

func TestReadDuringARename(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("t", 1))
	native := b.Client(t)
	check(t, second(native.ClusterSettings(t.Context(), map[string]string{"deleted.topic.retention.ms": "3600000"}, nil)))
	listen(t, b.Inside()).want(200, "", post, "an empty topic would not be kept")
	check(t, native.DeleteTopic(t.Context(), "t"))
	check(t, second(native.CreateTopic(t.Context(), "t", 1, nil)))
	check(t, native.ProduceSync(t.Context(), &client.Record{Topic: "t", Value: []byte("so that the read needs a fetch")}))
	rename := sync.OnceFunc(func() {
		req := client.UndeleteTopicRequest{Topic: "t", Replace: true, KeepAs: "kept", AllowSkips: true}
		err := errors.Join(second(native.UndeleteTopic(t.Context(), req)), native.DeleteTopic(t.Context(), "t"),
			native.ProduceSync(t.Context(), &client.Record{Topic: "kept", Value: []byte("of another topic")}))
		if err != nil {
			t.Error(err)
		}
	})
	listen(t, lateFetchBroker{b.Inside(), rename}).want(404, "", "GET /v1/topics/t/records?from=start", "")
}

// endedBroker answers fetches as a partition does whose topic was deleted after the request was checked.
type endedBroker struct{ exchange.Broker }

func (endedBroker) Fetch(p id.Partition, _ partitions.Fetch, done func(partitions.FetchAnswer)) func() {
	done(partitions.FetchAnswer{Err: fmt.Errorf("partition %v: %w", p, partitions.ErrUnknownTopic)})
	return func() {}
}

func TestReadDuringADeletion(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("t", 1))
	p := listen(t, endedBroker{b.Inside()})
	p.want(200, "", post, "so that the read needs a fetch")
	p.want(404, `topic \"t\" no longer exists`, get, "")
}

// skippingBroker has a catalog that has skipped some topic IDs.
type skippingBroker struct {
	exchange.Broker
	skipped, afterRefresh atomic.Uint64
}

func (b *skippingBroker) Catalog() *catalog.State {
	state := *b.Broker.Catalog()
	state.NextTopic += id.TopicID(b.skipped.Load())
	return &state
}

func (b *skippingBroker) Refresh(done func(error)) {
	b.skipped.Add(b.afterRefresh.Swap(0))
	b.Broker.Refresh(done)
}

func TestReadAcrossAReadmission(t *testing.T) {
	t.Parallel()
	inside := troupetest.Start(t, troupetest.WithTopic("t", 1)).Inside()
	current, behind := &skippingBroker{Broker: inside}, &skippingBroker{Broker: inside}
	p := listen(t, current)
	s := p.stream("from=start")
	s.next("cursor")

	p.want(200, "", post, "a")
	s.value()

	current.skipped.Add(catalog.MinSkippedIDs)
	p.want(200, "", post, "b")
	s.fails("use from=0:1")

	behind.afterRefresh.Store(current.skipped.Load())
	listen(t, behind).want(200, `"value":"b"`, get+"?from="+p.page("limit=1").Cursor, "")
}

func TestGapsAreReported(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t)
	p, native := listen(t, b.Inside()), b.Client(t)
	created, err := native.RestoreTopic(t.Context(), client.ExportedTopic{Topic: "t", Partitions: 1, Backup: 7, Mirror: true})
	check(t, err)
	at := func(offset id.Offset) []byte {
		builder := batch.NewBuilder(batch.None)
		builder.Append(1000*id.Timestamp(1+offset), nil, fmt.Append(nil, offset), nil)
		built, err := builder.BuildTransactional(9, 0, 0)
		check(t, err)
		batch.Stamp(built, offset, 1)
		return built
	}
	// Offsets 1 and 2 were filtered, whereas 3, 4, 6 and 8 are gaps.
	check(t, second(native.RestoreRecords(t.Context(), &client.RestoreRecordsRequest{
		Topic: "t", TopicID: created.TopicID, Next: 9, Batches: [][]byte{at(0), batch.Hole(1, 3), at(5), at(7)},
	})))
	gaps := []string{
		`{"partition":0,"first":3,"next":5}`, `{"partition":0,"first":6,"next":7}`, `{"partition":0,"first":8,"next":9}`,
	}
	for _, limit := range []string{"1", "2", "10"} {
		var got []string
		for from, end := "start", false; !end && len(got) < 10; {
			resp := p.open(get+"?limit="+limit+"&from="+from, "")
			body, err := io.ReadAll(resp.Body)
			check(t, err)
			page := decode[struct {
				Records        []struct{ Value string }
				Cursor, Resume string
				End            bool
			}](t, string(body))
			for _, r := range page.Records {
				got = append(got, r.Value)
			}
			if from, end = page.Cursor, page.End; resp.StatusCode != 200 {
				from = page.Resume
				got = append(got, fmt.Sprintf("%d to %s", resp.StatusCode, from[strings.LastIndex(from, ".")+1:]))
			}
		}
		if want := []string{"0", "410 to 5", "5", "410 to 7", "7", "410 to 9"}; !slices.Equal(got, want) {
			t.Errorf("pages of %s: got %q, want %q", limit, got, want)
		}
	}
	p.want(410, "offsets 3 to 4 of partition 0", get+"?from=0:1", "")
	p.want(410, "offsets 3 to 4 of partition 0", get+"?from=1970-01-01T00:00:02Z", "")
	p.want(410, "offsets 8 to 8 of partition 0", get+"?from=1970-01-01T00:00:09Z", "")
	p.want(200, `"value":"0"`, get+"?from=1970-01-01T00:00:01Z", "")
	s := p.stream("from=0:6")
	s.next("cursor")
	atEnd := p.stream("from=0:8")
	atEnd.next("cursor")
	if got := []string{s.next("gap"), s.value(), atEnd.next("gap")}; !slices.Equal(got, []string{gaps[1], "7", gaps[2]}) {
		t.Errorf("the streams have %v", got)
	}
}

// cutOffBroker reaches no leader, and its clock runs fast.
type cutOffBroker struct{ hookedBroker }

func (b *cutOffBroker) Fetch(_ id.Partition, _ partitions.Fetch, done func(partitions.FetchAnswer)) func() {
	b.ahead.Add(int64(retryTimeout / 4))
	done(partitions.FetchAnswer{Err: partitions.ErrNotReady})
	return func() {}
}

func TestStreamLeavesABrokerThatIsCutOff(t *testing.T) {
	t.Parallel()
	inside := troupetest.Start(t, troupetest.WithTopic("t", 1)).Inside()
	listen(t, inside).want(200, "", post, "so that the read needs a fetch")
	s := listen(t, &cutOffBroker{hookedBroker{Broker: inside}}).stream("from=start")
	s.next("cursor")
	s.fails("NOT_READY")
}

func TestReadWaitsUntilABrokerHasRejoined(t *testing.T) {
	t.Parallel()
	b := &skippingBroker{Broker: troupetest.Start(t, troupetest.WithTopic("t", 1)).Inside()}
	var rejoining atomic.Bool
	p := listen(t, b, func(o *Options) {
		o.Rejoining = func() bool { // the broker rejoins once a request has had to wait
			was := rejoining.Swap(false)
			if was {
				b.skipped.Add(catalog.MinSkippedIDs)
			}
			return was
		}
	})
	p.want(200, "", post+"?format=lines", "a\nb")
	cursor := p.page("limit=1").Cursor
	rejoining.Store(true)
	p.want(410, "CLUSTER_RESTORED", get+"?from="+cursor, "")
}
