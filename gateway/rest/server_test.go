package rest

import (
	"bufio"
	"compress/gzip"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"troupe/gateway"
	"troupe/gateway/access"
	"troupe/gateway/client"
	"troupe/gateway/exchange"
	"troupe/gateway/tools/oidc"
	"troupe/gateway/troupetest"
	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// port is a REST listener of a broker, with a client that keeps one connection while it can.
type port struct {
	*testing.T
	url    string
	server *http.Server
	client *http.Client
}

func listen(t *testing.T, b exchange.Broker, configure ...func(*Options)) *port {
	t.Helper()
	keys := oidc.NewProvider(oidc.Options{})
	t.Cleanup(keys.Close)
	policy := &access.Policy{Loopback: true, Tokens: &access.Tokens{Keys: keys, Now: time.Now}}
	o := Options{Broker: b, Port: gateway.NewServer(b, gateway.Limits{}, slog.New(slog.DiscardHandler)).NewHTTPPort(policy, true)}
	for _, f := range configure {
		f(&o)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	p := &port{T: t, url: "http://" + l.Addr().String(), server: NewServer(o), client: &http.Client{Transport: &http.Transport{}}}
	go p.server.Serve(l)
	t.Cleanup(func() {
		p.client.CloseIdleConnections()
		p.server.Close()
	})
	return p
}

// start returns a listener of a new broker with the topic t, and a native client.
func start(t *testing.T, partitions int32, with ...troupetest.Option) (*port, *client.Client) {
	t.Helper()
	t.Parallel()
	b := troupetest.Start(t, append(with, troupetest.WithTopic("t", partitions))...)
	return listen(t, b.Inside()), b.Client(t)
}

// hookedBroker has a clock that can be advanced, and can replace the answers to writes.
type hookedBroker struct {
	exchange.Broker
	ahead    atomic.Int64
	acquired func()                                                // is called when records have been locked; may be nil
	produce  func(p id.Partition, proceed func(after error)) error // an error is answered without a write
}

func (b *hookedBroker) Now() partitions.Moment {
	now := b.Broker.Now()
	now.Elapsed += time.Duration(b.ahead.Load())
	return now
}

func (b *hookedBroker) Produce(p id.Partition, r partitions.Produce, done func(partitions.ProduceAnswer)) {
	err := b.produce(p, func(after error) {
		b.Broker.Produce(p, r, func(a partitions.ProduceAnswer) {
			if after != nil {
				a = partitions.ProduceAnswer{Err: after}
			}
			done(a)
		})
	})
	if err != nil {
		done(partitions.ProduceAnswer{Err: err})
	}
}

func (b *hookedBroker) Queue(p id.Partition, q queues.Request, done func(queues.Answer)) func() {
	return b.Broker.Queue(p, q, func(a queues.Answer) {
		if b.acquired != nil && len(a.Acquired) > 0 {
			go func() {
				b.acquired()
				done(a)
			}()
			return
		}
		done(a)
	})
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// second returns the error of a call that also has a result.
func second[T any](_ T, err error) error { return err }

// open sends a request, such as "GET /topics". Each header is "Name: value".
func (p *port) open(request, body string, headers ...string) *http.Response {
	p.Helper()
	method, path, _ := strings.Cut(request, " ")
	ctx, cancel := context.WithTimeout(p.Context(), time.Minute)
	p.Cleanup(cancel)
	r, err := http.NewRequestWithContext(ctx, method, p.url+path, strings.NewReader(body))
	check(p.T, err)
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		if r.Header.Set(name, value); name == "Host" {
			r.Host = value
		}
	}
	resp, err := p.client.Do(r)
	check(p.T, err)
	p.Cleanup(func() { resp.Body.Close() })
	return resp
}

// want sends a request and returns the response's body, which must have a status and contain part.
func (p *port) want(status int, part, request, body string, headers ...string) string {
	p.Helper()
	resp := p.open(request, body, headers...)
	text, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != status || !strings.Contains(string(text), part) {
		p.Errorf("%.100s with %.100q: got %d %.400s (%v), want %d and %q", request, body, resp.StatusCode, text, err, status, part)
	}
	return string(text)
}

func decode[T any](t *testing.T, text string) (v T) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &v); err != nil {
		t.Fatalf("%v in %.400s", err, text)
	}
	return v
}

type shownRecord struct {
	Partition, Offset, Deliveries int
	Value, Receipt                string
}

type page struct {
	Records []shownRecord
	Cursor  string
	End     bool
}

func (p *port) page(query string) page {
	p.Helper()
	return decode[page](p.T, p.want(200, "", "GET /v1/topics/t/records?"+query, ""))
}

// stored returns the topic's records through the native port, each as "key=value".
func stored(t *testing.T, c *client.Client, topic string) (all []string) {
	t.Helper()
	ends, err := c.ListOffsets(t.Context(), topic, client.FromEnd())
	check(t, err)
	count := 0
	for _, end := range ends {
		count += int(end.Offset - end.LogStart)
	}
	check(t, c.Consume(t.Context(), topic, client.FromStart()))
	defer c.Forget(topic)
	show := func(b []byte) string {
		if b == nil {
			return "<null>"
		}
		return string(b)
	}
	for len(all) < count {
		fetches := c.Poll(t.Context())
		check(t, fetches.Err())
		for r := range fetches.Records() {
			text := show(r.Key) + "=" + show(r.Value)
			for _, h := range r.Headers {
				text += " " + h.Key + ":" + show(h.Value)
			}
			all = append(all, text)
		}
	}
	return all
}

func basic(user, password string) string {
	return "Authorization: Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+password))
}

func zipped(text string) string {
	var b strings.Builder
	w := gzip.NewWriter(&b)
	io.WriteString(w, text)
	w.Close()
	return b.String()
}

const (
	post      = "POST /v1/topics/t/records"
	get       = "GET /v1/topics/t/records"
	jsonLines = "Content-Type: application/x-ndjson"
	v2JSON    = "Content-Type: application/vnd.kafka.json.v2+json"
	v2Binary  = "Content-Type: application/vnd.kafka.binary.v2+json"
	curl      = "Content-Type: " + curlType
	events    = "Accept: text/event-stream"
)

func TestRouting(t *testing.T) {
	p, _ := start(t, 2)
	p.want(200, "openapi", "GET /", "")
	p.want(200, `["t"]`, "GET /topics/", "")
	p.want(200, `["t"]`, "GET //topics?ignored=1", "")
	p.want(200, `{"brokers":[0]}`, "GET /brokers", "")
	p.want(200, `"cleanup.policy":"delete"`, "GET /topics/t", "")
	p.want(200, `{"partition":1,"leader":0,"replicas":[{"broker":0,"leader":true,"in_sync":true}]}]`, "GET /topics/t/partitions", "")
	p.want(200, `{"partition":1,`, "GET /topics/t/partitions/1", "")
	p.want(200, `{"beginning_offset":0,"end_offset":0}`, "GET /topics/t/partitions/1/offsets", "")
	p.want(404, "40401", "GET /topics/other", "")
	p.want(404, "40402", "GET /topics/t/partitions/2", "")
	p.want(404, "40402", "GET /topics/t/partitions/first", "")
	p.want(404, "/v1/queues/QUEUE/acquire", "POST /consumers/group", "{}")
	p.want(404, "no such path", "GET /v1/topics//records", "")
	p.want(405, "use POST", "GET /v1/queues/q/acquire", "")
	p.want(400, `unknown parameter \"expect-end\"`, post+"?expect-end=0", "x")
	p.want(400, "more than once", post+"?key=a&key=b", "x")
}

func TestConnectionLimit(t *testing.T) {
	t.Parallel()
	p := listen(t, troupetest.Start(t, troupetest.WithTopic("t", 1)).Inside(), func(o *Options) { o.Connections = 1 })
	first := p.stream("")
	first.next("cursor")
	p.want(429, "limit of 1 HTTP connections", post, "x")

	// EventSource would not reconnect after a 429, and httpx-sse's loop would forget its position without an ID.
	refused := p.stream("from=end", "Last-Event-ID: "+first.lastID)
	if refused.fails("limit of 1 HTTP connections"); refused.lastID != first.lastID {
		t.Errorf("the error event has the ID %q, want %q", refused.lastID, first.lastID)
	}
	p.want(200, "event: error", get+"?from="+first.lastID, "", events)
	p.want(200, "id: "+first.lastID, get+"?from=end&lastEventId="+first.lastID, "", events)

	// After a 200, EventSource would report these as open, and look their position up again later.
	for _, query := range []string{"", "?from=start", "?from=end", "?from=-15m", "?from=2030-05-17T09:00:00Z", "?from=0:0"} {
		p.want(429, "THROTTLED", get+query, "", events)
	}
}

func TestSlowAndLargeBodies(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("t", 1))
	p := listen(t, b.Inside())
	h := p.server.Handler.(*handler)
	send := func(at string, length int, body string) *http.Response {
		conn, err := net.Dial("tcp", at)
		check(t, err)
		defer conn.Close()
		check(t, second(fmt.Fprintf(conn, "%s?format=lines HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%s", post, length, body)))
		resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
		check(t, err)
		resp.Body.Close()
		return resp
	}
	impatient := NewServer(h.Options)
	impatient.ReadTimeout = 500 * time.Millisecond
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	go impatient.Serve(l)
	defer impatient.Close()
	if resp := send(l.Addr().String(), 100, "first\n"); resp.StatusCode != http.StatusRequestTimeout {
		t.Errorf("a body that stops: %s", resp.Status)
	}
	for _, body := range []string{"first\n", strings.Repeat("x", 3*maxBodyBytes)} { // some clients read only after sending all
		if resp := send(strings.TrimPrefix(p.url, "http://"), 3*maxBodyBytes, body); resp.StatusCode != http.StatusRequestEntityTooLarge {
			t.Errorf("a large body: %s", resp.Status)
		}
	}
	p.want(413, "12 MiB", post, zipped(strings.Repeat("x", maxBodyBytes+1)), "Content-Encoding: gzip")
	p.want(400, "unexpected EOF", post+"?format=lines", zipped("first\nsecond\n")[:20], "Content-Encoding: gzip")

	h.memoryWait = 0
	others := h.takeBodies(h.memory.BulkLimit() + 1)
	p.want(429, "128 MiB", post, strings.Repeat("x", 2*smallBytes))
	p.want(429, "128 MiB", post+"?format=lines", strings.Repeat("x\n", 500)) // records take more than their text
	p.want(429, "128 MiB", "POST /topics/t", `{"records":[{}`+strings.Repeat(",{}", 500)+"]}", v2JSON)
	p.want(200, `"offset":0`, post, "small bodies pass, and nothing else was written")
	others.Release()
	p.want(200, "", post, strings.Repeat("x", 2*smallBytes))
	p.want(200, "", "GET /", "") // on the same connection, so the write has finished
	if held := h.memory.Used(); held != 0 {
		t.Errorf("%d bytes are still held", held)
	}
}
