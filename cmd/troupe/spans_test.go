package main

import (
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	collector "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	spans "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"troupe/gateway/client"
	"troupe/simulation/testenv"
)

// collect starts a collector for the spans of the test's brokers, and returns a function that lists
// the spans received.
func collect(t *testing.T) func() []*spans.Span {
	t.Helper()
	var mu sync.Mutex
	var got []*spans.Span
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		var batch collector.ExportTraceServiceRequest
		if err == nil {
			err = proto.Unmarshal(body, &batch)
		}
		if err != nil || r.URL.Path != "/v1/traces" {
			t.Errorf("%s: %v", r.URL.Path, err)
		}
		mu.Lock()
		defer mu.Unlock()
		for _, of := range batch.ResourceSpans {
			for _, scope := range of.ScopeSpans {
				got = append(got, scope.Spans...)
			}
		}
	}))
	t.Cleanup(receiver.Close)
	t.Setenv("TROUPE_TRACE_ENDPOINT", receiver.URL)
	return func() []*spans.Span {
		mu.Lock()
		defer mu.Unlock()
		return got
	}
}

// TestSpansReachTheCollector produces within a trace, and checks the spans that a collector
// receives.
func TestSpansReachTheCollector(t *testing.T) {
	collected := collect(t)
	p := startBroker(t)
	must(t, "", "topic", "create", "pets", "--broker", p.Gateway)

	const trace, parent = "4bf92f3577b34da6a3ce929d0e0e4736", "00f067aa0ba902b7"
	for _, flags := range []string{"01", "00", "malformed"} {
		c, err := client.New(client.WithBroker(p.Gateway), client.WithTraceContext(func(context.Context) string {
			return fmt.Sprintf("00-%s-%s-%s", trace, parent, flags)
		}))
		if err != nil {
			t.Fatal(err)
		}
		if err := c.ProduceSync(t.Context(), &client.Record{Topic: "pets", Value: []byte("cat")}); err != nil {
			t.Error(err)
		}
		c.Close()
	}
	if err := p.Drain(); err != nil {
		t.Error(err)
	}
	got := collected()
	at := slices.IndexFunc(got, func(s *spans.Span) bool { return s.Name == "Produce" })
	if at < 0 {
		t.Fatalf("no span of the produce among %v", got)
	}
	whole := got[at]
	if hex.EncodeToString(whole.TraceId) != trace || hex.EncodeToString(whole.ParentSpanId) != parent {
		t.Errorf("the span belongs to another trace: %v", whole)
	}
	covered, stages := uint64(0), []string{}
	for _, s := range got {
		switch {
		case string(s.ParentSpanId) == string(whole.SpanId):
			covered += s.EndTimeUnixNano - s.StartTimeUnixNano
			stages = append(stages, s.Name)
		case s.Name == "Produce" && s != whole:
			t.Errorf("a span of a trace that nobody records: %v", s)
		}
	}
	if took := whole.EndTimeUnixNano - whole.StartTimeUnixNano; covered != took || !slices.Contains(stages, "until_stored") {
		t.Errorf("the stages %v cover %d ns of %d", stages, covered, took)
	}
}

// TestSpansCoverWhatTheClientSaw makes traced requests wait for frozen replicas, and checks that
// the broker's spans cover 95% of the latency that the client measured.
func TestSpansCoverWhatTheClientSaw(t *testing.T) {
	testenv.Long(t)
	const traces, tries, covered, pause = 2, 5, 0.95, 400 * time.Millisecond // several tries, because a busy machine may add a delay
	collected := collect(t)
	members := cluster(t, 3)
	must(t, "", "topic", "create", "pets", "--replicas", "3", "--broker", members[0].Gateway)
	leader := ledBy(t, members[0].Gateway, "pets", members)
	type key struct{}
	c, err := client.New(client.WithBroker(leader.Gateway), client.WithTraceContext(func(ctx context.Context) string {
		traceparent, _ := ctx.Value(key{}).(string)
		return traceparent
	}))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	signal := func(s syscall.Signal) {
		for _, m := range members {
			if m != leader {
				_ = syscall.Kill(m.PID(), s)
			}
		}
	}
	defer signal(syscall.SIGCONT)
	saw := map[string]time.Duration{} // by trace
	for n := range traces * tries {
		trace := fmt.Sprintf("%032x", n+1)
		// makes the client connect first
		if err := c.ProduceSync(t.Context(), &client.Record{Topic: "pets", Value: []byte("cat")}); err != nil {
			t.Fatal(err)
		}
		signal(syscall.SIGSTOP)
		again := time.AfterFunc(pause, func() { signal(syscall.SIGCONT) })
		began := time.Now()
		err := c.ProduceSync(context.WithValue(t.Context(), key{}, "00-"+trace+"-00f067aa0ba902b7-01"), &client.Record{Topic: "pets", Value: []byte("cat")})
		saw[trace] = time.Since(began)
		if again.Stop() {
			signal(syscall.SIGCONT)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := leader.Drain(); err != nil {
		t.Error(err)
	}
	spanned := map[string]time.Duration{}
	for _, s := range collected() {
		if s.Name == "Produce" {
			spanned[hex.EncodeToString(s.TraceId)] += time.Duration(s.EndTimeUnixNano - s.StartTimeUnixNano)
		}
	}
	for first := 1; first <= traces*tries; first += tries {
		var parts []float64
		for n := range tries {
			trace := fmt.Sprintf("%032x", first+n)
			parts = append(parts, spanned[trace].Seconds()/saw[trace].Seconds())
		}
		t.Log(parts)
		if slices.Max(parts) < covered {
			t.Errorf("the spans cover %.3f of what the client saw", parts)
		}
	}
}

// TestCollectorThatHangs produces while the collector does not respond. Neither clients nor the
// shutdown wait for it, and the broker logs the problem.
func TestCollectorThatHangs(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	over := make(chan struct{})
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-over }))
	defer receiver.Close()
	defer close(over)
	t.Setenv("TROUPE_TRACE_ENDPOINT", receiver.URL)
	directory := t.TempDir()
	p := brokerAt(t, directory, "127.0.0.1:0")
	must(t, "", "topic", "create", "pets", "--broker", p.Gateway)
	c, err := client.New(client.WithBroker(p.Gateway), client.WithTraceContext(func(context.Context) string {
		return "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
	}))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for range 1000 { // more spans than the queue holds
		if err := c.ProduceSync(t.Context(), &client.Record{Topic: "pets", Value: []byte("cat")}); err != nil {
			t.Fatal(err)
		}
	}
	if err := p.Drain(); err != nil {
		t.Error(err)
	}
	log, err := os.ReadFile(filepath.Join(directory, "broker.log"))
	if err != nil || !strings.Contains(string(log), "cannot export trace spans") {
		t.Errorf("the log does not tell that spans are lost: %v", err)
	}
}
