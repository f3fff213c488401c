package rest

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/exchange"
	"troupe/gateway/troupetest"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/partitions/keyindex"
)

const (
	getKey     = "GET /v1/topics/e/keys/"
	postKey    = "POST /v1/topics/e/keys/"
	ifNew      = "If-None-Match: *"
	lineFormat = "/records?format=lines"
)

// startIndexed is start with the indexed topic e, which has the given settings too.
func startIndexed(t *testing.T, count int32, settings ...string) (*port, *client.Client) {
	t.Helper()
	p, native := start(t, 3)
	createIndexed(t, native, count, settings...)
	return p, native
}

func createIndexed(t *testing.T, native *client.Client, count int32, settings ...string) {
	t.Helper()
	all := map[string]string{"key.index": "java"}
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		all[name] = value
	}
	check(t, second(native.CreateTopic(t.Context(), "e", count, all)))
}

type keyPage struct {
	Records       []shownRecord
	Complete, End bool
	Next, Version *int
}

func (p *port) etag(request, body string, headers ...string) string {
	p.Helper()
	return p.open(request, body, headers...).Header.Get("ETag")
}

func TestConditionsAndIDs(t *testing.T) {
	p, native := startIndexed(t, 3)
	p.want(404, "UNKNOWN_KEY", getKey+"a%2Fb", "")
	p.want(200, `"records":[`+"\n"+`],"complete":true,"end":true}`, getKey+"a%2Fb/records", "")
	p.want(412, "has no records", postKey+"a%2Fb/records", "x", "If-Match: 0")
	first := p.etag(postKey+"a%2Fb"+lineFormat, "one\ntwo", ifNew, `Idempotency-Key: "first"`)
	p.want(412, `"version":1`, postKey+"a%2Fb/records", "x", ifNew)
	p.want(412, `"version":1`, postKey+"a%2Fb/records", "x", "If-Match: 0")
	if got := p.etag(getKey+"612f62?key_encoding=hex", ""); got != first || first == "" {
		t.Errorf("a read has the ETag %s, and the write %s", got, first)
	}
	p.want(200, `"version":2,"duplicate":false`, postKey+"a%2Fb/records", "three", "If-Match: W/"+first)
	p.want(412, `"version":2`, postKey+"a%2Fb/records", "x", "If-Match: "+first)
	p.want(200, `"version":1,"duplicate":true`, postKey+"a%2Fb/records", "x", ifNew, "Idempotency-Key: first")
	p.want(200, `"duplicate":false`, postKey+"other/records", "x", "Idempotency-Key: first")
	p.want(200, `"version":2,"topic":"e"`, getKey+"a%2Fb", "")

	current := p.etag(getKey+"a%2Fb", "")
	check(t, native.DeleteTopic(t.Context(), "e"))
	createIndexed(t, native, 3)
	p.want(200, `"version":2`, postKey+"a%2Fb"+lineFormat, "1\n2\n3", "Idempotency-Key: copied")
	p.want(412, "another topic", postKey+"a%2Fb/records", "x", "If-Match: "+current)
	p.want(412, "another topic", postKey+"a%2Fb/records", "x", "If-Match: "+current, "Idempotency-Key: new")
	p.want(200, `"version":2,"duplicate":true`, postKey+"a%2Fb/records", "x", "If-Match: "+current, "Idempotency-Key: copied")
}

func TestAnETagBelongsToItsPartition(t *testing.T) {
	p, _ := startIndexed(t, 6)
	other := p.etag(postKey+"ann/records", "x")
	p.want(200, `"version":0`, postKey+"carl/records", "x")
	p.want(412, "another topic", postKey+"carl/records", "x", "If-Match: "+other)
}

func TestRefusedRequestsByKey(t *testing.T) {
	p, _ := startIndexed(t, 3, "max.message.bytes=2000")
	for _, header := range []string{"If-Match: *", "If-Match: -1", `If-Match: "1", "2"`, "If-Match: ", "If-None-Match: 1",
		"Idempotency-Key: ", "Idempotency-Key: " + strings.Repeat("x", 129), "If-Unmodified-Since: today"} {
		name, _, _ := strings.Cut(header, ":")
		p.want(400, name, postKey+"k/records", "x", header)
	}
	for _, request := range []string{post, "POST /topics/t", "POST /v1/queues/q/acquire"} {
		for _, header := range []string{"If-Match: 1", ifNew, "Idempotency-Key: x"} {
			p.want(400, "does not support the header", request, "x", header)
		}
	}
	p.want(400, "together", postKey+"k/records", "x", "If-Match: 1", ifNew)
	p.want(400, "unknown parameter", postKey+"k/records?partition=0", "x")
	p.want(400, "hexadecimal", getKey+"xyz?key_encoding=hex", "")
	p.want(400, "at most 1024", getKey+strings.Repeat("k", 1025), "")
	p.want(400, "order", getKey+"k/records?order=up", "")
	p.want(413, "one batch", postKey+"k"+lineFormat, strings.Repeat("a line\n", 500))
	p.want(422, "line 2: its key differs", postKey+"k/records?format=json", `{"value":1}`+"\n"+`{"key":"other","value":2}`)
	p.want(422, "Idempotency-Key", postKey+"k/records?header=troupe.id:x", "x")
	p.want(422, "belongs in partition", fmt.Sprint("POST /v1/topics/e/records?key=k&partition=", (batch.PartitionFor([]byte("k"), 3)+1)%3), "x")
	p.want(409, "TOPIC_NOT_COMPACTED", "DELETE /v1/topics/e/keys/k", "")
	p.want(409, "troupe topic alter t --set key.index=java", "GET /v1/topics/t/keys/k", "")
	p.want(409, "TOPIC_NOT_INDEXED", "POST /v1/topics/t/keys/k/records", "x")
	p.want(404, "UNKNOWN_TOPIC", "GET /v1/topics/missing/keys/k", "")
	p.want(404, "UNKNOWN_KEY", getKey+"k", "", ifNew) // nothing was written, and a cache may send that header
	p.want(200, `"records":[`+"\n]", get, "")
}

func TestPagesOfAHistory(t *testing.T) {
	p, native := startIndexed(t, 1, "compression.type=zstd", "max.message.bytes=4MiB")
	large := strings.Repeat("x", 700<<10)
	want := []string{"0", "1", "2", large, large, large + large + large, "6"}
	for _, value := range want {
		p.want(200, "", "POST /v1/topics/e/records?format=json", `{"key":"k","value":"`+value+`"}`+"\n"+`{"key":"other","value":1}`)
	}
	for order, bound := range map[string]string{"oldest": "after", "newest": "before"} {
		var got []string
		for query := ""; ; {
			request := getKey + "k/records?limit=2&order=" + order + query
			page := decode[keyPage](t, p.want(200, "", request, ""))
			for _, r := range page.Records {
				got = append(got, r.Value)
			}
			newest := slices.ContainsFunc(page.Records, func(r shownRecord) bool { return r.Value == "6" })
			if (page.Version != nil) != newest || (p.etag(request, "") != "") != newest || !page.Complete {
				t.Errorf("%s: version %v, complete %t", request, page.Version, page.Complete)
			}
			if page.End {
				break
			}
			query = "&" + bound + "=" + strconv.Itoa(*page.Next)
		}
		if order == "newest" {
			slices.Reverse(got)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s first: got %.10q", order, got)
		}
	}
	p.want(200, `"end":true,"version":12}`, getKey+"k/records?after=12", "")
	check(t, second(native.DeleteRecords(t.Context(), "e", map[int32]id.Offset{0: 12})))
	p.want(200, `"value":"6"}`+"\n"+`],"complete":false`, getKey+"k/records", "")
	p.want(200, `"complete":true`, getKey+"k/records?after=11", "")
}

func TestDeletedKeys(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t)
	p := listen(t, b.Inside())
	createIndexed(t, b.Client(t), 1, "cleanup.policy=compact")
	p.want(200, "", postKey+"k"+lineFormat, "old\nsecret")
	p.want(412, "", "DELETE /v1/topics/e/keys/k", "", "If-Match: 0")
	p.want(200, `"version":2`, "DELETE /v1/topics/e/keys/k", "", "If-Match: 1")
	p.want(404, "deleted", getKey+"k", "")
	p.want(200, `"version":3`, postKey+"k/records", "new", ifNew)
	check(t, b.Compact(t.Context(), "e"))
	if page := decode[keyPage](t, p.want(200, "new", getKey+"k/records", "")); len(page.Records) != 1 || page.Complete {
		t.Errorf("after compaction: %+v", page)
	}
}

func TestAnIndexForExistingRecords(t *testing.T) {
	p, native := start(t, 3)
	set := func(value string) {
		check(t, second(native.AlterTopic(t.Context(), "t", map[string]string{"key.index": value}, nil)))
	}
	for _, key := range []string{"ann", "ben", "cat", "dog"} {
		p.want(200, "", fmt.Sprintf("%s?key=%s&partition=%d", post, key, batch.Librdkafka.Partition([]byte(key), 3)), key)
	}
	set("java")
	p.want(409, "MISPLACED_KEYS", "GET /v1/topics/t/keys/eve", "")
	p.want(409, "MISPLACED_KEYS", "POST /v1/topics/t/keys/ann/records", "x", ifNew)
	p.want(409, "MISPLACED_KEYS", "POST /v1/topics/t/keys/ann/records", "x", "Idempotency-Key: x")
	p.want(200, `"complete":false`, "GET /v1/topics/t/keys/ann/records", "")
	check(t, second(native.AlterTopic(t.Context(), "t", map[string]string{"cleanup.policy": "compact"}, nil)))
	p.want(409, "troupe topic delete-key", "DELETE /v1/topics/t/keys/ann", "")
	set("librdkafka")
	p.want(404, "UNKNOWN_KEY", "GET /v1/topics/t/keys/eve", "")
	p.want(412, "", "POST /v1/topics/t/keys/ann/records", "x", ifNew)
	p.want(200, "", post+"?key=ann", "again")
	if page := decode[keyPage](t, p.want(200, "", "GET /v1/topics/t/keys/ann/records", "")); len(page.Records) != 2 || !page.Complete {
		t.Errorf("got %+v", page)
	}
}

// gapBroker reports a gap that ends at offset 2.
type gapBroker struct{ exchange.Broker }

func (b gapBroker) Keys(p id.Partition, q keyindex.Request, done func(keyindex.Response)) {
	b.Broker.Keys(p, q, func(a keyindex.Response) { a.GapEnd = 2; done(a) })
}

func TestAGapMayHideTheNewestRecord(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t)
	p := listen(t, gapBroker{b.Inside()})
	createIndexed(t, b.Client(t), 1)
	p.want(200, "", postKey+"before/records", "x")
	p.want(200, "", postKey+"after"+lineFormat, "x\ny")
	p.want(200, `"version":0,"complete":false`, getKey+"before", "")
	p.want(200, `"version":2,"topic"`, getKey+"after", "")
	p.want(404, `"complete":false`, getKey+"missing", "")
}

// forgetfulBroker loses the responses to some appends by key.
type forgetfulBroker struct {
	exchange.Broker
	lose atomic.Bool
}

func (b *forgetfulBroker) Keys(p id.Partition, q keyindex.Request, done func(keyindex.Response)) {
	b.Broker.Keys(p, q, func(a keyindex.Response) {
		if q.Op == keyindex.OpAppend && b.lose.Swap(false) {
			a = keyindex.Response{Err: partitions.ErrOutcomeUnknown}
		}
		done(a)
	})
}

func TestOnlyAnAppendWithAnIDIsRetried(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t)
	broker := &forgetfulBroker{Broker: b.Inside()}
	p := listen(t, broker)
	createIndexed(t, b.Client(t), 1)
	broker.lose.Store(true)
	p.want(200, `"version":0`, postKey+"k/records", "one", ifNew, "Idempotency-Key: 1")
	broker.lose.Store(true)
	p.want(503, "OUTCOME_UNKNOWN", postKey+"k/records", "two", "If-Match: 0")
	p.want(200, `"end":true,"version":1`, getKey+"k/records", "")
}

func TestWritersOfOneKeyTakeTurnsThroughAnyBroker(t *testing.T) {
	t.Parallel()
	cluster := troupetest.StartCluster(t, 3)
	createIndexed(t, cluster.Client(t), 1)
	const writers, each = 6, 10
	var all sync.WaitGroup
	var p *port
	for i := range writers {
		p = listen(t, cluster.Broker(i%3).Inside())
		all.Go(func(p *port) func() {
			return func() {
				for n := 0; n < each && !t.Failed(); {
					page, condition := decode[keyPage](t, p.want(200, "", getKey+"k/records", "")), ifNew
					if page.Version != nil {
						condition = fmt.Sprint("If-Match: ", *page.Version)
					}
					if p.open(postKey+"k/records", strconv.Itoa(len(page.Records)), condition).StatusCode == 200 {
						n++
					}
					p.want(200, "", postKey+fmt.Sprintf("own-%d-%d/records?format=raw", i, len(page.Records)), "", "Idempotency-Key: x")
				}
			}
		}(p))
	}
	all.Wait()
	records := decode[keyPage](t, p.want(200, "", getKey+"k/records", "")).Records
	for i, r := range records {
		if r.Value != strconv.Itoa(i) || len(records) != writers*each {
			t.Fatalf("record %d of %d is %q", i, len(records), r.Value)
		}
	}
}

func TestRequestsByKeyWaitForTransactions(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t)
	p, native := listen(t, b.Inside()), b.Client(t, client.WithTransactionalID("tx"))
	createIndexed(t, native, 1)
	write := func(value string, result error) {
		err := native.Transact(t.Context(), func(tx *client.Tx) error {
			check(t, tx.Produce(t.Context(), &client.Record{Topic: "e", Key: []byte("k"), Value: []byte(value)}))
			check(t, tx.Flush(t.Context()))
			if result != nil {
				q := keyindex.Request{Op: keyindex.OpRead, Key: []byte("k"), Until: keyindex.NoEnd, Limit: 1, MaxBytes: 1000}
				topic, done := b.Inside().Catalog().Topic("e"), make(chan keyindex.Response)
				q.Placement = topic.KeyPlacement()
				b.Inside().Keys(id.Partition{Topic: topic.ID}, q, func(a keyindex.Response) { go func() { done <- a }() })
				if a := <-done; a.Err == nil || !strings.Contains(a.Err.Error(), "a transaction is open") {
					t.Errorf("during a transaction: %+v", a)
				}
				q.Op, q.AwaitTransactions = keyindex.OpDescribe, true
				b.Inside().Keys(id.Partition{Topic: topic.ID}, q, func(a keyindex.Response) { go func() { done <- a }() })
				if a := <-done; a.Missing == 0 {
					t.Errorf("a count during a transaction: %+v", a)
				}
			}
			return result
		})
		if (err == nil) != (result == nil) {
			t.Fatal(err)
		}
	}
	write("committed", nil)
	write("aborted", fmt.Errorf("abort"))
	p.want(200, `"value":"committed"}`+"\n]", getKey+"k/records", "")
	p.want(200, "", postKey+"k/records", "next", "If-Match: 0")
}

func TestWholeBatchesCountTowardTheQuota(t *testing.T) {
	p, native := startIndexed(t, 1)
	p.want(200, "", "POST /v1/topics/e/records?format=json", `{"key":"k","value":1}`+"\n"+`{"value":"`+strings.Repeat("x", 200_000)+`"}`)
	check(t, native.AlterQuotas(t.Context(), client.QuotaChange{
		Entity: client.QuotaEntity{ClientID: "http"}, Set: map[string]float64{client.ConsumerByteRate: 1000},
	}))
	p.want(200, "", getKey+"k", "")
	p.want(429, "quota", getKey+"k", "")
	p.want(429, "quota", postKey+"k/records", "x", ifNew)
	p.want(200, "", postKey+"k/records", "x")
}
