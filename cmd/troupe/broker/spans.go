package broker

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"troupe/cmd/troupe/terminal"
	"troupe/gateway"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
)

// spans exports the spans of client requests to a collector, in batches. The queue is bounded and
// drops spans when it is full, so no request waits for the collector.
type spans struct {
	provider *sdktrace.TracerProvider
	tracer   trace.Tracer
	errorLog *spanErrorLog
}

// spanFlushTimeout is how long a stopping broker waits for the collector to accept the last spans.
const spanFlushTimeout = 2 * time.Second

// exportSpans starts exporting the gateway's spans, if an endpoint is configured.
func (b *service) exportSpans() error {
	endpoint := b.config.Trace.Endpoint
	if endpoint == "" {
		return nil
	}
	errorLog := &spanErrorLog{log: b.log, endpoint: endpoint}
	otel.SetErrorHandler(errorLog)
	exporter, err := otlptracehttp.New(context.Background(), otlptracehttp.WithEndpointURL(strings.TrimSuffix(endpoint, "/")+"/v1/traces"))
	if err != nil {
		return fmt.Errorf("trace.endpoint %s: %w", endpoint, err)
	}
	service := resource.NewSchemaless(attribute.String("service.name", "troupe"), attribute.String("service.version", terminal.Version()),
		attribute.String("service.instance.id", b.directory.Identity().Node.String()))
	provider := sdktrace.NewTracerProvider(sdktrace.WithBatcher(exporter), sdktrace.WithResource(service))
	b.spans = &spans{provider: provider, tracer: provider.Tracer("troupe"), errorLog: errorLog}
	b.server.TellSpans(b.spans)
	return nil
}

// close flushes the remaining spans. s may be nil.
func (s *spans) close() {
	if s == nil {
		return
	}
	if err := withTimeout(spanFlushTimeout, s.provider.Shutdown); err != nil {
		s.errorLog.Handle(fmt.Errorf("cannot export the remaining trace spans within %v: %w", spanFlushTimeout, err))
	}
}

// Trace implements gateway.Tracer. It ignores traces that are not sampled.
func (s *spans) Trace(r gateway.Span) {
	parent := trace.NewSpanContext(trace.SpanContextConfig{
		TraceID: r.Context.Trace, SpanID: r.Context.Parent, TraceFlags: trace.TraceFlags(r.Context.Flags), Remote: true,
	})
	if !parent.IsSampled() {
		return
	}
	ctx, whole := s.tracer.Start(trace.ContextWithRemoteSpanContext(context.Background(), parent), r.API,
		trace.WithTimestamp(r.Began), trace.WithSpanKind(trace.SpanKindServer), trace.WithAttributes(
			attribute.String("troupe.about", r.About), attribute.String("client.address", r.Client), attribute.String("user.name", r.User)))
	if len(r.Errors) > 0 {
		whole.SetStatus(codes.Error, fmt.Sprint(r.Errors))
	}
	from := r.Began
	stage := func(name string, until time.Time) {
		if until.After(from) {
			_, part := s.tracer.Start(ctx, name, trace.WithTimestamp(from))
			part.End(trace.WithTimestamp(until))
			from = until
		}
	}
	stage("until_received", r.Arrived)
	if r.Taken.IsZero() {
		stage("broker", r.Ready)
	} else {
		stage("until_taken", r.Taken)
		stage("until_stored", r.Ready)
	}
	stage("until_the_client_had_it", r.Ended)
	whole.End(trace.WithTimestamp(r.Ended))
}

// spanErrorLog logs export errors at a limited rate, because every batch fails while the collector
// is down.
type spanErrorLog struct {
	log      *slog.Logger
	endpoint string

	mu         sync.Mutex
	lastLogged time.Time
}

const spanErrorInterval = time.Minute

// Handle implements otel.ErrorHandler.
func (t *spanErrorLog) Handle(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if time.Since(t.lastLogged) < spanErrorInterval {
		return
	}
	t.lastLogged = time.Now()
	t.log.Warn("cannot export trace spans; requests are not affected", "trace.endpoint", t.endpoint, "error", err,
		"next", "start an OTLP/HTTP collector at the address in trace.endpoint, or change the setting")
}
