package gateway

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"troupe/gateway/protocol"

	"github.com/google/go-cmp/cmp"
)

const traceparent = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"

// spanRecorder is a Tracer that keeps spans.
type spanRecorder struct{ spans []Span }

func (s *spanRecorder) Trace(one Span) { s.spans = append(s.spans, one) }

// Only a request with a trace context gets a span. It lasts from the request's first byte until the
// response is written.
func TestTracedRequestsHaveSpans(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker(t, topic("orders", 8))
		server, dial := serve(t, takingBroker{b, 2 * time.Second}, Limits{})
		var log strings.Builder
		server.log = slog.New(slog.NewTextHandler(&log, nil))
		server.TellSlow(time.Second)
		tracer := &spanRecorder{}
		server.TellSpans(tracer)
		client := dial().hello()
		send := func(m protocol.Message, traceparent string) {
			t.Helper()
			frame := wire(protocol.EncodeTracedRequest(1, correlation(9, m.API()), m, traceparent))
			b.hold()
			for _, part := range [][]byte{frame[:10], frame[10:]} {
				if _, err := client.conn.Write(part); err != nil {
					t.Fatal(err)
				}
				<-time.After(2 * time.Second)
			}
			b.release()
			<-time.After(time.Second) // the client does not read yet
			if _, a := client.receive(); a.err != nil {
				t.Fatal(a.err)
			}
			synctest.Wait()
		}
		produce := produceTo("orders", 7, batchOf(t, "v", 1, testStart))
		began := time.Now()
		send(produce, traceparent)
		if len(tracer.spans) != 1 {
			t.Fatalf("%d spans of one request", len(tracer.spans))
		}
		s, after := tracer.spans[0], func(at time.Time) time.Duration { return at.Sub(began) }
		got := []time.Duration{after(s.Began), after(s.Arrived), after(s.Taken), after(s.Ready), after(s.Ended)}
		if diff := cmp.Diff([]time.Duration{0, 2 * time.Second, 3 * time.Second, 4 * time.Second, 5 * time.Second}, got); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
		if s.API != "Produce" || s.About != `topic "orders" partition 7` || s.Context.TraceID() != traceparent[3:35] || len(s.Errors) > 0 {
			t.Errorf("%+v", s)
		}
		if !strings.Contains(log.String(), "trace="+traceparent[3:35]) {
			t.Errorf("the log does not tell the trace: %s", log.String())
		}
		log.Reset()
		send(produce, "")
		send(produce, traceparent[1:])
		if len(tracer.spans) != 1 || strings.Contains(log.String(), "trace=") {
			t.Errorf("a request without a trace context has a span: %+v; %s", tracer.spans[1:], log.String())
		}
		send(produceTo("orders", 99, batchOf(t, "v", 1, testStart)), traceparent)
		if errors := tracer.spans[len(tracer.spans)-1].Errors; len(errors) != 1 || errors[0] != protocol.CodeUnknownTopic {
			t.Errorf("the span of a refused produce has the errors %v", errors)
		}
	})
}

// Span.Taken stays within the request's lifetime, however long the machine paused between reading
// the two clocks.
func TestRequestsAreTakenWhileTheyAreHere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker(t, topic("orders", 1))
		server, dial := serve(t, takingBroker{b, time.Minute}, Limits{})
		tracer := &spanRecorder{}
		server.TellSpans(tracer)
		client := dial().hello()
		b.hold()
		m := produceTo("orders", 0, batchOf(t, "v", 1, testStart))
		if _, err := client.conn.Write(wire(protocol.EncodeTracedRequest(1, correlation(9, m.API()), m, traceparent))); err != nil {
			t.Fatal(err)
		}
		<-time.After(time.Second)
		b.release()
		if _, a := client.receive(); a.err != nil {
			t.Fatal(a.err)
		}
		synctest.Wait()
		if len(tracer.spans) != 1 || !tracer.spans[0].Taken.Equal(tracer.spans[0].Arrived) {
			t.Errorf("taken before it came: %+v", tracer.spans)
		}
	})
}
