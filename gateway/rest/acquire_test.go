package rest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

const acknowledge = "POST /v1/queues/q/acknowledge"

func (p *port) acquire(query string) []shownRecord {
	p.Helper()
	return decode[page](p.T, p.want(200, "", "POST /v1/queues/q/acquire?"+query, "")).Records
}

// acks returns a body from receipts and types in turn. A type may be followed by further fields.
func acks(pairs ...string) string {
	var all []string
	for i := 0; i < len(pairs); i += 2 {
		kind, more, _ := strings.Cut(pairs[i+1], " ")
		all = append(all, fmt.Sprintf(`{"receipt":%q,"type":%q%s}`, pairs[i], kind, more))
	}
	return `{"acks":[` + strings.Join(all, ",") + "]}"
}

func TestQueueAcrossBrokers(t *testing.T) {
	t.Parallel()
	cluster := troupetest.StartCluster(t, 3, troupetest.WithTopic("t", 1))
	a, b := listen(t, cluster.Broker(0).Inside()), listen(t, cluster.Broker(1).Inside())
	a.want(404, "UNKNOWN_QUEUE", "POST /v1/queues/q/acquire", "")
	a.want(400, "takes no body", "POST /v1/queues/q/acquire", `{"limit":3}`)
	a.want(200, "", post+"?format=lines", "accepted\nreleased\nrejected")
	got := a.acquire("topic=t&limit=5")
	if len(got) != 3 {
		t.Fatalf("acquired %+v", got)
	}
	b.want(200, `{"acks":[{"lock_ms":30000}]}`, acknowledge, acks(got[0].Receipt, "renew"), curl)
	b.want(400, "twice", acknowledge, acks(got[0].Receipt, "accept", got[0].Receipt, "reject"))
	b.want(400, "acknowledgement 2", acknowledge, acks(got[0].Receipt, "accept", got[1].Receipt, "done"))
	b.want(400, "not a receipt", acknowledge, acks("t:0", "accept"))
	b.want(200, `{"acks":[{},{},{}]}`, acknowledge,
		acks(got[2].Receipt, `reject ,"reason":"bad"`, got[0].Receipt, "accept", got[1].Receipt, `release ,"delay_ms":1`))
	again := b.acquire("limit=5")
	if len(again) != 1 || again[0].Value != "released" || again[0].Deliveries != 2 {
		t.Fatalf("acquired %+v", again)
	}
	a.want(409, "LOCK_LOST", acknowledge, acks(got[1].Receipt, "release"))
	a.want(409, `"acks":[{},{"error":"RECORD_FINISHED"}]`, acknowledge, acks(again[0].Receipt, "accept", got[0].Receipt, "accept"))
	a.want(413, "10000 records", acknowledge, `{"acks":[{}`+strings.Repeat(",{}", maxAcks)+"]}")
	if rest := a.acquire("wait=1"); len(rest) > 0 {
		t.Errorf("acquired %+v", rest)
	}
}

// A script with curl has a new connection for each request.
func TestShortConnectionsServeEveryPartition(t *testing.T) {
	t.Parallel()
	p := listen(t, troupetest.StartCluster(t, 3, troupetest.WithTopic("t", 3)).Broker(0).Inside())
	for partition := range 3 {
		p.want(200, "", fmt.Sprintf("%s?format=lines&partition=%d", post, partition), strings.Repeat("x\n", 200))
	}
	var seen [3]int
	for range 150 {
		p.client.CloseIdleConnections()
		job := p.acquire("topic=t")[0]
		p.want(200, "", acknowledge, acks(job.Receipt, "accept"))
		seen[job.Partition]++
	}
	if slices.Min(seen[:]) < 10 {
		t.Errorf("jobs by partition: %v", seen)
	}
}

// Two clusters hand out the same queue IDs and locks, as a restored one does.
func TestReceiptOfAnotherCluster(t *testing.T) {
	t.Parallel()
	var clusters [2]*port
	var receipts [2]string
	for i := range clusters {
		clusters[i] = listen(t, troupetest.Start(t, troupetest.WithTopic("t", 1)).Inside())
		clusters[i].want(200, "", post, "job")
		receipts[i] = clusters[i].acquire("topic=t")[0].Receipt
	}
	clusters[1].want(409, `"acks":[{"error":"LOCK_LOST"},{"lock_ms":30000}]`, acknowledge,
		acks(receipts[0], "accept", receipts[1], "renew"))
}

func TestAcquireAddsNoTopic(t *testing.T) {
	p, _ := start(t, 1, troupetest.WithTopic("other", 1))
	p.acquire("topic=t&wait=0")
	p.want(404, "--add-topic", "POST /v1/queues/q/acquire?topic=other&wait=0", "")
}

func TestAcquireDuringARename(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("t", 1))
	native, locked, renamed := b.Client(t), make(chan struct{}), make(chan struct{})
	check(t, second(native.ClusterSettings(t.Context(), map[string]string{"deleted.topic.retention.ms": "3600000"}, nil)))
	listen(t, b.Inside()).want(200, "", post, "an empty topic would not be kept")
	check(t, native.DeleteTopic(t.Context(), "t"))
	check(t, second(native.CreateTopic(t.Context(), "t", 1, nil)))
	check(t, native.ProduceSync(t.Context(), &client.Record{Topic: "t", Value: []byte("job")}))
	go func() {
		defer close(renamed)
		<-locked
		req := client.UndeleteTopicRequest{Topic: "t", Replace: true, KeepAs: "kept", AllowSkips: true}
		if _, err := native.UndeleteTopic(t.Context(), req); err != nil {
			t.Error(err)
		}
	}()
	hooked := &hookedBroker{Broker: b.Inside(), acquired: sync.OnceFunc(func() {
		close(locked)
		<-renamed
	})}
	listen(t, hooked).want(404, "does not read", "POST /v1/queues/q/acquire?topic=t", "")
	listen(t, b.Inside()).want(200, `"deliveries":1,`, "POST /v1/queues/q/acquire?topic=kept", "")
}

type brokenWriter struct{ *httptest.ResponseRecorder }

func (brokenWriter) Write([]byte) (int, error) { return 0, errors.New("broken pipe") }

func TestUndeliveredRecordsAreReturned(t *testing.T) {
	p, _ := start(t, 1)
	p.want(200, "", post, "job")
	conn := new(connection)
	defer conn.endSession()
	ctx := context.WithValue(t.Context(), connectionKey{}, conn)
	w := brokenWriter{httptest.NewRecorder()}
	p.server.Handler.ServeHTTP(w, httptest.NewRequestWithContext(ctx, "POST", "http://localhost/v1/queues/q/acquire?topic=t", nil))
	if got := p.acquire("wait=0"); w.Code != 200 || len(got) != 1 || got[0].Deliveries != 1 {
		t.Errorf("after the status %d, acquired %+v", w.Code, got)
	}
}

func TestCompressedRecordsBeyondTheLimitAreReturned(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("t", 1))
	p := listen(t, b.Inside())
	check(t, second(b.Client(t).AlterTopic(t.Context(), "t", map[string]string{"compression.type": "zstd"}, nil)))
	const count = 12
	for range count {
		check(t, b.Client(t).ProduceSync(t.Context(), &client.Record{Topic: "t", Value: []byte(strings.Repeat("x", 1_000_000))}))
	}
	first := p.acquire("topic=t&limit=100")
	rest := p.acquire("limit=100")
	if len(first) != 9 || len(rest) != count-9 || rest[0].Deliveries != 1 {
		t.Errorf("acquired %d records, and then %d", len(first), len(rest))
	}
}

func TestShutdownEndsALongPoll(t *testing.T) {
	p, _ := start(t, 1)
	// The server asks for the body only once the handler runs.
	trace := &httptrace.ClientTrace{Got100Continue: func() { go p.server.Shutdown(t.Context()) }}
	r, err := http.NewRequestWithContext(httptrace.WithClientTrace(t.Context(), trace), "POST",
		p.url+"/v1/queues/q/acquire?topic=t", strings.NewReader("{}"))
	check(t, err)
	r.Header.Set("Expect", "100-continue")
	resp, err := (&http.Client{Transport: &http.Transport{ExpectContinueTimeout: time.Minute}, Timeout: maxWait - time.Second}).Do(r)
	check(t, err)
	defer resp.Body.Close()
	if body, _ := io.ReadAll(resp.Body); resp.StatusCode != 200 && resp.StatusCode != 503 {
		t.Errorf("got %s %s", resp.Status, body)
	}
}

func TestReceiptOfADeletedQueueOrTopic(t *testing.T) {
	p, native := start(t, 1)
	p.want(200, "", post, "job")
	old := []string{p.acquire("topic=t")[0].Receipt}
	for _, replacesTopic := range []bool{false, true} {
		if replacesTopic {
			check(t, native.DeleteTopic(t.Context(), "t"))
			check(t, second(native.CreateTopic(t.Context(), "t", 1, nil)))
			check(t, second(native.AlterQueue(t.Context(), client.AlterQueueRequest{Queue: "q", AddTopics: []string{"t"}})))
			p.want(200, "", post, "another job")
		} else {
			check(t, native.DeleteQueue(t.Context(), client.DeleteQueueRequest{Queue: "q", Force: true}))
		}
		current := p.acquire("topic=t")[0].Receipt
		for _, receipt := range old {
			p.want(404, "UNKNOWN_QUEUE", acknowledge, acks(receipt, "accept"))
		}
		p.want(200, "lock_ms", acknowledge, acks(current, "renew"))
		old = append(old, current)
	}
}
