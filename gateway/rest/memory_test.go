package rest

import (
	"io"
	"log/slog"
	"net/http"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"troupe/gateway"
	"troupe/gateway/access"
	"troupe/gateway/client"
	"troupe/gateway/exchange"
	"troupe/gateway/schema"
	"troupe/gateway/troupetest"
)

// withBudget gives a listener's broker n bytes for all its ports.
func withBudget(n int) func(*Options) {
	return func(o *Options) {
		server := gateway.NewServer(o.Broker, gateway.Limits{InflightBytesInAll: n}, slog.New(slog.DiscardHandler))
		o.Port = server.NewHTTPPort(&access.Policy{Loopback: true}, true)
	}
}

// takeBodies holds n bytes as a body in progress does, once other bodies have left room for it.
func (h *handler) takeBodies(n int) *exchange.Hold {
	others, block := h.memory.Body("", n), func(granted <-chan struct{}) { <-granted }
	others.AwaitBody(1, block)
	others.AwaitBody(n-1, block)
	return others
}

// takeRecords holds n bytes as the responses to another client's fetches do.
func (h *handler) takeRecords(n int) *exchange.Hold {
	others := h.memory.Account("others").Hold()
	others.AwaitRecords(h.memory.Limit()+1, func(<-chan struct{}) {}) // too much, so it gets a turn for a little
	others.GiveBack(1 << 20)
	others.Try(n)
	return others
}

const largeRecordBytes = 12 << 20

// startWithLargeRecord returns a listener whose topic has one record of largeRecordBytes.
func startWithLargeRecord(t *testing.T, compression string) (*port, *handler) {
	b := troupetest.Start(t, troupetest.WithTopic("t", 1))
	settings := map[string]string{"max.message.bytes": "16MiB", "compression.type": compression}
	check(t, second(b.Client(t).AlterTopic(t.Context(), "t", settings, nil)))
	check(t, b.Client(t).ProduceSync(t.Context(), &client.Record{Topic: "t", Value: []byte(strings.Repeat("x", largeRecordBytes))}))
	p := listen(t, b.Inside())
	return p, p.server.Handler.(*handler)
}

// allocated returns how many bytes the process allocates during f. The test must not be parallel.
func allocated(f func()) int {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return int(after.TotalAlloc - before.TotalAlloc)
}

func TestLargeRecordIsNotCopied(t *testing.T) {
	p, _ := startWithLargeRecord(t, "producer")
	read := func() {
		if n, err := io.Copy(io.Discard, p.open(get, "").Body); err != nil || n < largeRecordBytes {
			t.Fatalf("read %d bytes: %v", n, err)
		}
	}
	read() // which also indexes the segment
	// The log's buffer may be new, or reused. A copy would be new either way.
	if n := min(allocated(read), allocated(read), allocated(read)); n > largeRecordBytes/2 {
		t.Errorf("a read allocates %d MiB", n>>20)
	}
}

// The size of a compressed record is charged, although its batch is small.
func TestLargeRecordCountsUntilItIsSent(t *testing.T) {
	for _, compression := range []string{"producer", "zstd"} {
		for _, request := range []string{get, "POST /v1/queues/q/acquire?topic=t"} {
			t.Run(compression+" "+request, func(t *testing.T) {
				t.Parallel()
				p, h := startWithLargeRecord(t, compression)
				resp := p.open(request, "") // the sockets cannot hold it
				if used := h.memory.Used(); resp.StatusCode != http.StatusOK || used < largeRecordBytes || used > largeRecordBytes*5/4 {
					t.Errorf("%s, with %d bytes held", resp.Status, used)
				}
				check(t, second(io.Copy(io.Discard, resp.Body)))
				p.want(200, "", "GET /", "") // on the same connection, so the read has finished
				if used := h.memory.Used(); used != 0 {
					t.Errorf("%d bytes are still held", used)
				}
			})
		}
	}
}

func TestRecordWithoutMemoryIsNotDecompressedAgain(t *testing.T) {
	p, h := startWithLargeRecord(t, "zstd")
	others := h.takeRecords(h.memory.Limit()*3/4 - largeRecordBytes/2)
	others.Wait(h.memory.Limit(), nil) // takes the turn to exceed the budget
	others.GiveBack(h.memory.Limit())
	p.stream("").next("cursor") // a stream answers after its first fetch, and then tries again
	retry := func() {
		for h.memory.Waiting() == 0 && h.memory.Used() <= h.memory.Limit()*3/4 {
			runtime.Gosched()
		}
	}
	if n := allocated(retry); n > largeRecordBytes/2 || h.memory.Waiting() == 0 {
		t.Errorf("a read without memory allocates %d MiB, and %d wait", n>>20, h.memory.Waiting())
	}
	others.Release()
	if got := p.page(""); len(got.Records) != 1 {
		t.Errorf("got %d records once there is memory", len(got.Records))
	}
}

func TestWriteSharesMemoryWithOtherPorts(t *testing.T) {
	p, _ := start(t, 1)
	h := p.server.Handler.(*handler)
	h.memoryWait = 0
	const large = 10 << 20 // more than a client may always have
	body, frames := strings.Repeat(strings.Repeat("x", 1023)+"\n", large>>10), h.memory.Account("others").Hold()
	frames.Try(h.memory.Limit())
	frames.Wait(h.memory.Limit()/16, nil) // as the frame that may exceed the budget
	p.want(429, "THROTTLED", post+"?format=lines", body)
	p.want(200, `"offset":0`, post, "small bodies pass")
	frames.Release()
	p.want(200, "", post+"?format=lines", body)
}

// A small broker accepts a compressed record that is larger than its frames.
func TestRecordAboveTheFrameLimitIsRead(t *testing.T) {
	b := troupetest.Start(t, troupetest.WithTopic("t", 1))
	check(t, second(b.Client(t).AlterTopic(t.Context(), "t", map[string]string{"max.message.bytes": "16MiB", "compression.type": "zstd"}, nil)))
	check(t, b.Client(t).ProduceSync(t.Context(), &client.Record{Topic: "t", Value: []byte(strings.Repeat("x", largeRecordBytes))}))
	p := listen(t, b.Inside(), withBudget(40<<20)) // its frames have 8 MiB
	if got := p.page(""); len(got.Records) != 1 {
		t.Errorf("got %d records", len(got.Records))
	}
}

func TestCrowdedPortAcceptsSlowlyWhileRequestsWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &handler{Options: Options{Connections: 10}, memory: exchange.NewBudget(1000)}
		pause := func(open int64) time.Duration {
			h.open.Store(open)
			began := time.Now()
			h.awaitRoom()
			return time.Since(began)
		}
		idle, first := pause(10), h.takeBodies(2000)
		go h.takeBodies(2000)
		synctest.Wait()
		if few, many := pause(5), pause(6); idle != 0 || few != 0 || many != crowdedPause {
			t.Errorf("%v with memory; without it %v for few connections, and %v for many", idle, few, many)
		}
		first.Release()
	})
}

// A document's values take far more memory than its text while it is encoded.
func TestEncodingWithASchemaIsCharged(t *testing.T) {
	p, native := start(t, 1)
	h := p.server.Handler.(*handler)
	h.memoryWait = 0
	status, _, err := native.CallRegistry(t.Context(), "POST", "/subjects/s/versions", []byte(`{"schema":"{\"type\":\"array\",\"items\":\"int\"}"}`))
	if err != nil || status != 200 {
		t.Fatal(status, err)
	}
	array := func(n int) string { return "[" + strings.Repeat("1,", n-1) + "1]" }
	others := h.takeBodies(h.memory.Limit())
	p.want(200, "", post+"?schema=s", array(10))
	p.want(429, "THROTTLED", post+"?schema=s", array(5000))
	p.want(429, "THROTTLED", post+"?schema=s&format=json", `{"value":"`+array(5000)+`"}`)
	others.Release()
	p.want(200, "", post+"?schema=s", array(5000))
	p.want(413, "JSON values", post+"?schema=s", array(h.memory.Limit()/schema.ValueBytes))
}
