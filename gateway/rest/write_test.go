package rest

import (
	"encoding/base64"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/client"
	"troupe/gateway/exchange"
	"troupe/gateway/troupetest"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

const plainJSON = "Content-Type: application/json"

// Compression makes a full batch of random data larger than the topic allows.
func TestCompressedTopicStoresAllOrNothing(t *testing.T) {
	p, native := start(t, 1)
	check(t, second(native.AlterTopic(t.Context(), "t", map[string]string{"compression.type": "gzip"}, nil)))
	line := func(size int) string {
		value := make([]byte, size)
		check(t, second(rand.NewChaCha8([32]byte{}).Read(value)))
		return `{"value_base64":"` + base64.StdEncoding.EncodeToString(value) + "\"}\n"
	}
	text := strings.Repeat(`{"value":"`+strings.Repeat("x", 65520)+"\"}\n", 16)
	p.want(413, "after conversion", post, text+line(1<<20-100), jsonLines)
	p.want(200, `"offset":47}]`, post, text+strings.Repeat(line(65520), 32), jsonLines)
}

func TestBodies(t *testing.T) {
	p, native := start(t, 1)
	var want []string
	for _, c := range []struct {
		request, body string
		headers       []string
		want          []string
	}{
		{post, "hello", []string{curl}, []string{"<null>=hello"}},
		{post + "?key=&header=a:b&header=a:", `{"a": 1}`, []string{curl}, []string{`={"a": 1} a:b a:`}},
		{post, "\ufeff\x00\xff\r\n", nil, []string{"<null>=\ufeff\x00\xff\r\n"}},
		{post + "?format=raw", "", nil, []string{"<null>="}},
		{post + "?format=lines&key=k", "\ufeffa\r\n\r\n b \n", []string{curl}, []string{"k=a", "k= b "}},
		{post + "?format=lines", "\xff\xfea\x00\r\x00\n\x00b\x00", nil, []string{"<null>=a", "<null>=b"}},
		{post + "?header=c:d", "\ufeff" + `{"key":"k","value":{"a":1},"headers":[{"key":"a","value":null}]}` + "\r\n\r\n" +
			`{"key_base64":"/w==","value":null}`, []string{jsonLines + "; charset=utf-8"},
			[]string{`k={"a":1} a:<null> c:d`, "\xff=<null> c:d"}},
		{post, zipped(`{"value":"z"}`), []string{jsonLines, "Content-Encoding: gzip"}, []string{"<null>=z"}},
		{"POST /topics/t", "\ufeff" + `{"records":[{"key":"k","value":{ "a" : 1.10 }},{"key":1,"value":null}],"value_schema":null}` + "\r\n",
			[]string{v2JSON}, []string{`"k"={"a":1.10}`, "1=<null>"}},
		{post + "?format=lines", "\ufeffa\r\n\ufeffb\r\n", nil, []string{"<null>=a", "<null>=b"}},
		{post, "{\n \"a\": 1\n}\n", []string{plainJSON}, []string{"<null>={\n \"a\": 1\n}\n"}},
		{"POST /topics/t", `{"records":[{"key":{"caf\u00e9\/": [1.50, 1e2, 12e6, -0, 0.0001, "😀\u001f\u000a", null]},"value":1.50}]}`,
			[]string{v2JSON}, []string{`{"café/":[1.5,100.0,1.2E7,0,1.0E-4,"\uD83D\uDE00\u001F\n",null]}=1.50`}},
		{"POST /topics/t/partitions/0", `{"records":[{"key":"","value":"Zm9vCg=="},{"value":"Zm8"}]}`, []string{v2Binary},
			[]string{"=foo\n", "<null>=fo"}},
	} {
		p.want(200, fmt.Sprintf(`"offset":%d`, len(want)+len(c.want)-1), c.request, c.body, c.headers...)
		want = append(want, c.want...)
	}
	if diff := cmp.Diff(want, stored(t, native, "t")); diff != "" {
		t.Error(diff)
	}
}

// Each body begins with a valid record, which a client's retry would repeat.
func TestRefusedRequestsWriteNothing(t *testing.T) {
	p, native := start(t, 2, troupetest.WithCompactedTopic("compacted", 2))
	const good, v2Good = `{"key":"a","value":"good"}` + "\n", `{"records":[{"value":"Zm9v","partition":0},`
	deep := strings.Repeat("[", 100_000) + strings.Repeat("]", 100_000)
	for _, c := range []struct {
		status                      int
		part, request, body, header string
	}{
		{415, "--data-binary", post, good + good, curl},
		{415, "format=json", post, `{"a":1}{"a":2}`, curl},
		{415, "format=json", post, `{"value":1}`, curl},
		{400, "carriage returns", post + "?format=lines", "a\rb\r", curl},
		{415, "instead of -F", post + "?format=lines", "--b\r\n", "Content-Type: multipart/form-data; boundary=b"},
		{415, "multipart/form-data", post, "--b\r\n", "Content-Type: multipart/form-data; boundary=b"},
		{415, "POST /topics/TOPIC", post, v2Good + "{}]}", v2JSON},
		{400, "its list twice", "POST /topics/t", `{"records":[{"value":1}],"records":[{"value":2}]}`, v2JSON},
		{400, "but the path has 0", "POST /topics/t/partitions/0", `{"records":[{"value":1,"partition":1}]}`, v2JSON},
		{415, "several JSON documents", post, good + good, plainJSON},
		{415, "several JSON documents", post, "{\x00}\x00\n\x00{\x00}\x00", plainJSON}, // UTF-16 without a mark
		{415, "binary.v2+json for base64", "POST /topics/t", `{"records":[{"value":"shipped"}]}`, plainJSON},
		{415, "binary.v2+json for base64", "POST /topics/t", `{"records":[{"value":"shipped"}]}`, "Content-Type: " + v2Type},
		{422, "record 2: invalid key", "POST /topics/t", v2Good + `{"key":"\ud83d"}]}`, v2JSON},
		{422, "half of a surrogate pair", post, good + `{"key":"\ud83d","value":1}`, jsonLines},
		{400, "compressed with zstd", post, "\x28\xb5\x2f\xfd" + good, jsonLines},
		{415, "use gzip", post, good, "Content-Encoding: br"},
		{400, "Content-Encoding: gzip", post, zipped(good), jsonLines},
		{400, "format=raw", post, "", curl},
		{400, "no records", post, "\r\n\n", jsonLines},
		{400, "give each line", post + "?key=k", good, jsonLines},
		{422, "line 3: unknown field", post, good + "\n" + `{"level":"info"}`, jsonLines},
		{422, "format=lines", post, good + "text", jsonLines},
		{422, "line 2: the line is not valid UTF-8", post, good + "{\"value\":\"\xe9\"}", jsonLines},
		{422, "max depth", post, good + `{"value":` + deep + "}", jsonLines},
		{422, "at most 1024 headers", post, good + `{"value":1,"headers":[{"key":""}` + strings.Repeat(`,{"key":""}`, 50_000) + "]}", jsonLines},
		{422, "line 2: its time 2200-01-01", post, good + `{"key":"b","value":1,"time":"2200-01-01T00:00:00Z"}`, jsonLines},
		{422, "0 is in 1970", post, good + `{"value":1,"time":0}`, jsonLines},
		{422, "times are in milliseconds", post, good + `{"value":1,"time":1799161200000000}`, jsonLines},
		{422, "1799161200 is in 1970", post, good + `{"value":1,"time":1799161200}`, jsonLines},
		{422, "line 2: the topic is compacted", "POST /v1/topics/compacted/records", good + `{"value":1}`, jsonLines},
		{413, "line 2: batch is", post, good + `{"key":"a","value":"` + strings.Repeat("x", 2<<20) + `"}`, jsonLines},
		{413, "250000 records", post + "?format=lines", strings.Repeat("x\n", maxWriteRecords+1), curl},
		{413, "16 MiB", post + "?format=lines&key=" + strings.Repeat("k", 20_000), strings.Repeat("x\n", 1000), curl},
		{413, "one batch", post + "?format=lines&partition=0&expect_end=0", strings.Repeat(strings.Repeat("x", 600<<10)+"\n", 2), curl},
		{400, "requires the parameter partition", post + "?expect_end=0", good, jsonLines},
		{404, "40402", post + "?partition=2", good, jsonLines},
		{404, "40401", "POST /v1/topics/other/records", good, jsonLines},
		{400, "read-only", "POST /v1/topics/__catalog/records", good, jsonLines},
		{409, "--scheduled", post + "?in=1m", good, jsonLines},
		{400, "with a zone", post + "?at=09:00", good, jsonLines},
		{422, "cannot load the schema", post + "?schema=none", good, jsonLines},
		{415, "application/vnd.kafka.json.v2+json", "POST /topics/t", v2Good + "{}]}", curl},
		{415, "?schema=SUBJECT", "POST /topics/t", v2Good + "{}]}", "Content-Type: application/vnd.kafka.avro.v2+json"},
		{400, "record 2: the binary format", "POST /topics/t", v2Good + `{"value":"not base64"}]}`, v2Binary},
		{400, "record 2 is null", "POST /topics/t", v2Good + `null]}`, v2JSON},
		{422, `unknown field \"valur\"`, "POST /topics/t", v2Good + `{"valur":1}]}`, v2JSON},
		{404, "40402", "POST /topics/t", v2Good + `{"partition":7}]}`, v2JSON},
		{400, "after the object", "POST /topics/t", v2Good + `{}]}{}`, v2JSON},
		{400, "max depth", "POST /topics/t", v2Good + `{"value":` + deep + "}]}", v2JSON},
		{413, "250000 records", "POST /topics/t", v2Good + strings.Repeat("{},", maxWriteRecords) + "{}]}", v2JSON},
		{422, "no records", "POST /topics/t", `{"records":[]}`, v2JSON},
		{404, "40401", "POST /topics/other", v2Good + "{}]}", v2JSON},
	} {
		p.want(c.status, c.part, c.request, c.body, c.header)
	}
	if got := append(stored(t, native, "t"), stored(t, native, "compacted")...); len(got) > 0 {
		t.Errorf("written: %.40q", got)
	}
}

func TestLargeWriteIsSplitInOrder(t *testing.T) {
	p, native := start(t, 1)
	check(t, second(native.AlterTopic(t.Context(), "t", map[string]string{"max.message.bytes": "2000"}, nil)))
	var body string
	var want []string
	for i := range 100 {
		body, want = body+fmt.Sprintf("%0300d\n", i), append(want, fmt.Sprintf("<null>=%0300d", i))
	}
	p.want(200, `"offset":98},{"partition":0,"offset":99}]`, post+"?format=lines", body)
	if diff := cmp.Diff(want, stored(t, native, "t")); diff != "" {
		t.Error(diff)
	}
}

// The second count is redpanda#15033: a proxy did not notice added partitions.
func TestKeysUseJavasPartitioner(t *testing.T) {
	p, native := start(t, 3)
	for _, count := range []int32{3, 7} {
		for _, key := range []string{"a", "b", "c", "d", "e"} {
			p.want(200, fmt.Sprintf(`"partition":%d`, batch.PartitionFor([]byte(key), count)), post+"?key="+key, "x")
			p.want(200, fmt.Sprintf(`"partition":%d`, batch.PartitionFor([]byte(`"`+key+`"`), count)), "POST /topics/t",
				`{"records":[{"key":"`+key+`"}]}`, v2JSON)
		}
		check(t, second(native.AddPartitions(t.Context(), "t", count+4)))
	}
}

func TestV2CreatesTopics(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t)
	check(t, second(b.Client(t).ClusterSettings(t.Context(), map[string]string{"num.partitions": "4"}, nil)))
	p := listen(t, b.Inside(), func(o *Options) { o.CreateTopics = true })
	p.want(400, "", "POST /topics/new", `{"records":`, v2JSON)
	p.want(404, "", "POST /v1/topics/new/records", "x")
	p.want(200, "[]", "GET /topics", "")
	p.want(200, `"partition":3`, "POST /topics/new/partitions/3", `{"records":[{"value":1}]}`, v2JSON)

	joined := make(chan error, 1)
	b.Inside().Coordinate(&groups.StreamsBeat{Group: "app", Member: "m", Client: "c", Host: "h", Process: "p",
		Topology: &groups.Topology{Subtopologies: []groups.Subtopology{
			{ID: "0", Sources: []id.Topic{"missing"}, Changelogs: []groups.InternalTopic{{Name: "app-s-changelog"}}},
		}},
	}, func(a groups.Answer) { joined <- a.Refused() })
	check(t, <-joined)
	p.want(503, "Kafka Streams", "POST /topics/app-s-changelog", `{"records":[{"value":1}]}`, v2JSON)
}

func TestConditionalWrite(t *testing.T) {
	p, native := start(t, 1)
	const request = post + "?format=lines&partition=0&expect_end="
	p.want(200, `"offset":1`, request+"0", "a\nb")
	p.want(412, `"end_offset":2`, request+"0", "a\nb")
	p.want(412, `"end_offset":2`, request+"3", "c")
	p.want(200, `"offset":2`, request+"2", "c")
	if got := stored(t, native, "t"); len(got) != 3 {
		t.Errorf("written: %q", got)
	}
}

// This covers kafka-rest#387: the status was 200 although the brokers were down.
func TestFailedWrites(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("t", 2))
	var attempts atomic.Int32
	var fault atomic.Pointer[error] // of partition 1
	p := listen(t, &hookedBroker{Broker: b.Inside(), produce: func(at id.Partition, proceed func(error)) error {
		switch err := *fault.Load(); {
		case at.Number == 0 || attempts.Add(1) > 3:
			proceed(nil)
		case errors.Is(err, partitions.ErrOutcomeUnknown):
			proceed(err)
		default:
			return err
		}
		return nil
	}})
	const both, one = `{"records":[{"value":0,"partition":0},{"value":1,"partition":1}]}`, `{"records":[{"value":1,"partition":1}]}`
	written := 0
	for _, c := range []struct {
		fault             error
		body, part        string
		status            int
		attempts, written int
	}{
		{partitions.ErrNotReady, both, `{"partition":1,"offset":0,`, 200, 4, 2},
		{partitions.ErrOutcomeUnknown, both, `1 were written and 1 may have been`, 503, 1, 2},
		{partitions.ErrDiskFull, both, `"offsets":[{"partition":0,"offset":2,"error_code":null,"error":null},{"partition":null,"offset":null,"error_code":2,`, 503, 1, 1},
		{partitions.ErrInvalidBatch, both, `PARTLY_WRITTEN`, 503, 1, 1},
		{partitions.ErrDiskFull, one, `DISK_FULL`, 503, 1, 0},
	} {
		attempts.Store(0)
		fault.Store(&c.fault)
		p.want(c.status, c.part, "POST /topics/t", c.body, v2JSON)
		written += c.written
		if got := stored(t, b.Client(t), "t"); len(got) != written || int(attempts.Load()) != c.attempts {
			t.Errorf("%v: %d attempts and records %q, want %d and %d records", c.fault, attempts.Load(), got, c.attempts, written)
		}
	}
}

// A stopping broker hands over its partitions, which makes attempts fail for a moment.
func TestWriteFinishesDuringShutdown(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("t", 1))
	var p atomic.Pointer[port]
	p.Store(listen(t, &hookedBroker{Broker: b.Inside(), produce: func(_ id.Partition, proceed func(error)) error {
		server := p.Load().server
		if stopping := server.Handler.(*handler).stopping; stopping.Err() == nil {
			go server.Shutdown(t.Context())
			<-stopping.Done()
			return partitions.ErrNotReady
		}
		proceed(nil)
		return nil
	}}))
	p.Load().want(200, "", post, "x")
}

// Fluent Bit sends a whole chunk at once, and drops it after a 413. It reads 4 KiB of a response.
func TestFluentBitChunk(t *testing.T) {
	p, _ := start(t, 1)
	const count, record = 100_000, `{"@timestamp":1799161200.123456,"log":"x"}`
	for _, request := range [][3]string{
		{"POST /topics/t", `{"records":[` + strings.Repeat(`{"value":`+record+"},", count-1) + `{"value":1}]}`, v2JSON},
		{post + "?format=lines", strings.Repeat(record+"\n", count), jsonLines},
	} {
		if body := p.want(200, `"offsets":[]`, request[0], request[1], request[2], "User-Agent: Fluent-Bit"); len(body) > 100 {
			t.Errorf("%s: the response has %d bytes", request[0], len(body))
		}
	}
	p.want(200, `"end_offset":200000`, "GET /topics/t/partitions/0/offsets", "")
}

func TestStalledWriterGivesUpItsMemory(t *testing.T) {
	p, _ := start(t, 1)
	h := p.server.Handler.(*handler)
	// Its response exceeds the sockets' buffers, and it leaves no room for another large body.
	body := `{"records":[{}` + strings.Repeat(",{}", maxWriteRecords-1) + "]}"
	h.takeBodies(h.memory.BulkLimit() - 1<<20) // room for its text, but not for its records
	stalled := p.open("POST /topics/t", body, v2JSON)
	defer stalled.Body.Close()
	if stalled.StatusCode != http.StatusOK {
		t.Fatalf("the first write got %s", stalled.Status)
	}
	poll, deadline := time.NewTicker(100*time.Millisecond), time.Now().Add(writeTimeout/2)
	defer poll.Stop()
	for status := 0; status != http.StatusOK; <-poll.C {
		resp := p.open(post, strings.Repeat("x", 2*smallBytes))
		if status = resp.StatusCode; resp.Body.Close() != nil || status != http.StatusOK && time.Now().After(deadline) {
			t.Fatalf("another write still gets %s", resp.Status)
		}
	}
}

func TestSmallBrokerServesLargeRequestsInTurn(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("t", 1))
	p := listen(t, b.Inside(), withBudget(4<<20))
	body := strings.Repeat(strings.Repeat("x", 999_999)+"\n", 3)
	p.want(200, `"offset":2`, post+"?format=lines", body)
	p.want(200, `"offset":0`, get, "")
	var writers sync.WaitGroup
	for range 8 {
		writers.Go(func() { p.want(200, "", post+"?format=lines", zipped(body), "Content-Encoding: gzip") })
	}
	writers.Wait()
	h := p.server.Handler.(*handler)
	h.memoryWait = 0
	h.takeBodies(len(body))
	p.want(429, "allows 2 MiB", post+"?format=lines", body)
}

func TestRecordTime(t *testing.T) {
	p, _ := start(t, 1)
	for given, want := range map[string]string{
		"1431857103000":            "2015-05-17T10:05:03.000Z",
		`"1970-01-21T19:46:01.2Z"`: "1970-01-21T19:46:01.200Z", // refused only as a number
	} {
		p.want(200, "", post, `{"value":1,"time":`+given+"}", jsonLines)
		p.want(200, want, get, "")
	}
}

func TestDueTime(t *testing.T) {
	p, native := start(t, 1)
	check(t, second(native.CreateQueue(t.Context(), "q", []string{"t"}, map[string]string{"share.schedule": "timestamp"})))
	at := time.Now().Add(30 * time.Minute).Truncate(time.Second)
	p.want(200, "", post+"?at="+at.Add(time.Microsecond).In(time.FixedZone("", 3600)).Format(time.RFC3339Nano), "later")
	p.want(200, "", post+"?in=30m", `{"value":"later","time":0}`, jsonLines)
	p.want(422, "--max-delay", post+"?in=2h", "too late")
	p.want(200, "", post+"?in=1s", "soon")
	p.want(200, at.UTC().Format("2006-01-02T15:04:05")+".001Z", get+"?limit=1", "")
	if got := p.acquire("limit=10"); len(got) != 1 || got[0].Value != "soon" {
		t.Errorf("acquired %+v", got)
	}
	p.want(200, "", post+"?at=2001-01-01T00:00:00Z", "late")
	if got := p.want(200, "late", get+"?from=0:3", ""); strings.Contains(got, "2001-01-01") {
		t.Errorf("retention would delete %s", got)
	}
	p.want(400, "before they are due", "POST /v1/queues/mistyped/acquire?topic=t", "")
	for _, path := range []string{"t?in=50m", "t?in=50m%", "t/partitions/0?at=2030-01-01T00:00:00Z", "t?expect_end=0"} {
		p.want(400, "use POST /v1/", "POST /topics/"+path, `{"records":[{"value":"eA=="}]}`, "Content-Type: application/json")
	}

	check(t, second(native.CreateTopic(t.Context(), "stamped", 1, map[string]string{"message.timestamp.type": "LogAppendTime"})))
	check(t, second(native.CreateQueue(t.Context(), "delayed", []string{"stamped"}, map[string]string{"share.delay.ms": "1000"})))
	p.want(409, "would replace the due time", "POST /v1/topics/stamped/records?in=50m", "later")
}

func TestSchemas(t *testing.T) {
	p, native := start(t, 1)
	register := func(subject, schema string) {
		status, body, err := native.CallRegistry(t.Context(), "POST", "/subjects/"+subject+"/versions", fmt.Appendf(nil, `{"schema":%q}`, schema))
		if err != nil || status != 200 {
			t.Fatalf("%d %s %v", status, body, err)
		}
	}
	register("t-value", `"int"`)
	register("t-key", `"string"`)
	check(t, second(native.AlterTopic(t.Context(), "t", map[string]string{"confluent.value.schema.validation": "true"}, nil)))
	p.want(200, "", post+"?schema=t-value&key_schema=t-key&key=k", "\ufeff1\r\n")
	p.want(422, "line 2: the value does not match version 1", post+"?schema=t-value&format=lines", "2\n5000000000")
	p.want(422, "line 2", post, `{"value_base64":"AAAAAAEC"}`+"\n"+`{"value_base64":"AAAAAAIA"}`, jsonLines) // the key's schema
	register("t-value", `"long"`)
	p.want(200, "", post+"?schema=t-value", "3")
	p.want(200, "", post+"?schema=t-value@1", "4")
	want := []string{"\x00\x00\x00\x00\x02\x02k=\x00\x00\x00\x00\x01\x02", "<null>=\x00\x00\x00\x00\x03\x06", "<null>=\x00\x00\x00\x00\x01\x08"}
	if diff := cmp.Diff(want, stored(t, native, "t")); diff != "" {
		t.Error(diff)
	}
}

func TestQuota(t *testing.T) {
	p, native := start(t, 1)
	check(t, native.AlterQuotas(t.Context(), client.QuotaChange{
		Entity: client.QuotaEntity{ClientID: "shipper"}, Set: map[string]float64{client.ProducerByteRate: 1000},
	}))
	const shipper = clientIDHeader + ": shipper"
	p.want(200, "", post, strings.Repeat("x", 100_000), shipper)
	if resp := p.open(post, "refused", shipper); resp.StatusCode != 429 || len(resp.Header.Get("Retry-After")) < 2 {
		t.Errorf("got %s with %v", resp.Status, resp.Header)
	}
	p.want(200, `"offset":1`, post, "of another client")
	p.client.CloseIdleConnections()
	p.want(429, "quota", post, "on a new connection", shipper)
	p.client.CloseIdleConnections()
	p.want(200, "", get, "", shipper)

	check(t, native.AlterQuotas(t.Context(), client.QuotaChange{
		Entity: client.QuotaEntity{ClientID: "eager"}, Set: map[string]float64{client.RequestPercentage: 0.0001},
	}))
	p.want(200, "", post, "x", clientIDHeader+": eager")
	p.client.CloseIdleConnections()
	p.want(429, "quota", post, "x", clientIDHeader+": eager")
}

// A write that waited for the quota between its batches would fail halfway, and so would each retry.
func TestQuotaAdmitsAWholeWrite(t *testing.T) {
	p, native := start(t, 1)
	const rate, lines = 1000, 3000 // three batches
	check(t, native.AlterQuotas(t.Context(), client.QuotaChange{
		Entity: client.QuotaEntity{ClientID: defaultClientID}, Set: map[string]float64{client.ProducerByteRate: rate},
	}))
	p.want(200, `"offset":2999`, post+"?format=lines", strings.Repeat(strings.Repeat("x", rate-1)+"\n", lines))
	resp := p.open(post, "refused")
	if wait, _ := strconv.Atoi(resp.Header.Get("Retry-After")); wait < lines-100 || wait > lines+100 {
		t.Errorf("got %s with %v, want the debt of all batches", resp.Status, resp.Header)
	}
}

func FuzzBody(f *testing.F) {
	f.Add([]byte(`{"records":[{"key":"YQ==","value":null,"partition":1}]}`))
	f.Add([]byte(`{"acks":[{"receipt":"t:0:1:2:3:c1","type":"release","delay_ms":1}]}`))
	f.Add([]byte("\ufeff{\"key\":1,\"value\":\"v\",\"headers\":[{\"key\":\"a\"}]}\r\n"))
	f.Fuzz(func(t *testing.T, body []byte) {
		memory := exchange.NewBudget(1 << 30)
		in := &input{call: &call{r: httptest.NewRequest("POST", "/", nil), handler: &handler{memory: memory}, body: memory.BodyMemory("REST")}}
		in.r.Header.Set("Content-Type", jsonLinesTypes[0])
		for _, err := range []error{
			second(parseV2(body, true, anyPartition, 0)), second(parseV2(body, false, 0, 0)), second(parseAcks(body)),
			second(in.records(body, formatJSON, 1)), second(in.records(body, formatLines, 1)),
		} {
			if err != nil && failureOf(err).status >= 500 {
				t.Errorf("a server error: %v", err)
			}
		}
	})
}
