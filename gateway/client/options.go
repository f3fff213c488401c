package client

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
)

// DefaultBroker is the address at which a client looks for a broker by default.
const DefaultBroker = "127.0.0.1:9642"

// Option changes one default of a client.
type Option func(*settings)

// Dialer opens a connection; net.Dialer's DialContext is one.
type Dialer func(ctx context.Context, network, address string) (net.Conn, error)

type settings struct {
	brokers         []string
	name            string
	dial            Dialer
	dialTimeout     time.Duration
	requestTimeout  time.Duration
	acks            protocol.Acks
	linger          time.Duration
	batchBytes      int
	bufferBytes     int
	maxRecordBytes  int // has no effect below bufferBytes
	codec           batch.Codec
	deliveryTimeout time.Duration
	trouble         func(topic string, partition int32, err error) // may be nil
	fetchBytes      int
	fetchWait       time.Duration
	tls             *tls.Config // nil: no encryption
	login           *login      // nil: none
	mechanism       string
	traceparent     func(context.Context) string // nil: no request belongs to a trace
	wrong           error                        // of an invalid option; New returns it
}

func defaults() settings {
	return settings{
		brokers:         []string{DefaultBroker},
		name:            "troupe-go",
		dial:            new(net.Dialer).DialContext,
		dialTimeout:     5 * time.Second,
		requestTimeout:  30 * time.Second,
		acks:            protocol.AcksQuorum,
		linger:          5 * time.Millisecond,
		batchBytes:      256 << 10,
		bufferBytes:     64 << 20,
		deliveryTimeout: 2 * time.Minute,
		mechanism:       ScramSHA256,
		fetchBytes:      1 << 20,
		fetchWait:       500 * time.Millisecond,
	}
}

// WithBroker sets the addresses (host:port) at which to begin. One that answers is enough: the client learns the other brokers from it, and asks them
// if it stops answering. Default: DefaultBroker.
func WithBroker(addresses ...string) Option { return func(s *settings) { s.brokers = addresses } }

// WithClientName sets the name that brokers log. Default: troupe-go.
func WithClientName(name string) Option { return func(s *settings) { s.name = name } }

// WithDialer replaces the way connections are opened.
func WithDialer(dial Dialer) Option { return func(s *settings) { s.dial = dial } }

// WithDialTimeout bounds the time to open a connection and say Hello. Default: 5 s.
func WithDialTimeout(d time.Duration) Option { return func(s *settings) { s.dialTimeout = d } }

// WithRequestTimeout sets how long a broker may take to answer before the client gives the connection up, and for how long calls other than Produce
// are retried. If there are other brokers, one that owes an answer and does not answer a Ping either is given up within seconds. Default: 30 s.
func WithRequestTimeout(d time.Duration) Option { return func(s *settings) { s.requestTimeout = d } }

// WithAcks sets when a record counts as delivered. Only AcksQuorum, the default, is idempotent. With the others the client sends one batch at a time
// to each partition, and reports OUTCOME_UNKNOWN if an answer is lost.
func WithAcks(acks protocol.Acks) Option { return func(s *settings) { s.acks = acks } }

// WithLinger sets how long a batch waits for more records; 0 sends at once. Default: 5 ms.
func WithLinger(d time.Duration) Option { return func(s *settings) { s.linger = d } }

// WithBatchBytes sets the size, before compression, at which a batch is sent without waiting for more records. A larger record is sent alone.
// Default: 256 KiB.
func WithBatchBytes(n int) Option { return func(s *settings) { s.batchBytes = n } }

// WithBufferBytes bounds the memory of records that are not delivered yet. When it is full, Produce blocks and TryProduce returns ErrBufferFull.
// Default: 64 MiB.
func WithBufferBytes(n int) Option { return func(s *settings) { s.bufferBytes = n } }

// WithMaxRecordBytes allows records of up to n bytes although the buffer is smaller. Such a record
// waits until the buffer is empty. Default: records must fit into the buffer.
func WithMaxRecordBytes(n int) Option { return func(s *settings) { s.maxRecordBytes = n } }

// WithCompression sets how batches are compressed. Default: none.
func WithCompression(codec batch.Codec) Option { return func(s *settings) { s.codec = codec } }

// WithDeliveryTimeout bounds the time from Produce to the callback. Default: 2 min.
func WithDeliveryTimeout(d time.Duration) Option { return func(s *settings) { s.deliveryTimeout = d } }

// WithTrouble sets a function that is called each time a batch could not be delivered and will be sent again. It lets a program tell its user what it
// waits for. Several goroutines call it, and it must not block.
func WithTrouble(told func(topic string, partition int32, err error)) Option {
	return func(s *settings) { s.trouble = told }
}

// WithFetchBytes bounds what is fetched ahead for each partition. A single batch may be larger. Default: 1 MiB.
func WithFetchBytes(n int) Option { return func(s *settings) { s.fetchBytes = n } }

// WithFetchWait sets how long a broker holds a fetch while there are no new records. Default: 500 ms.
func WithFetchWait(d time.Duration) Option { return func(s *settings) { s.fetchWait = d } }

// WithTraceContext makes requests part of the program's traces. Brokers that export spans then show where a request's time went. The function returns
// the W3C traceparent of a call's context, or "". It is called for each produced record and each request, by several goroutines, and must not block.
// A batch belongs to the trace of its first record that has one. Requests that the client makes by itself, such as fetching ahead, have a context
// without the program's values.
func WithTraceContext(of func(context.Context) string) Option {
	return func(s *settings) { s.traceparent = of }
}

// traceOf returns the traceparent of a call, or "".
func (s *settings) traceOf(ctx context.Context) string {
	if s.traceparent == nil {
		return ""
	}
	return s.traceparent(ctx)
}

func (s *settings) check() error {
	positive := []struct {
		name  string
		value int64
	}{
		{"dial timeout", int64(s.dialTimeout)}, {"request timeout", int64(s.requestTimeout)},
		{"batch bytes", int64(s.batchBytes)}, {"buffer bytes", int64(s.bufferBytes)},
		{"delivery timeout", int64(s.deliveryTimeout)}, {"fetch bytes", int64(s.fetchBytes)},
		{"number of brokers", int64(len(s.brokers))},
	}
	for _, p := range positive {
		if p.value <= 0 {
			return fmt.Errorf("%s must be greater than 0, got %d: %w", p.name, p.value, ErrOption)
		}
	}
	switch {
	case s.wrong != nil:
		return fmt.Errorf("%w: %w", s.wrong, ErrOption)
	case s.dial == nil:
		return fmt.Errorf("dialer must not be nil: %w", ErrOption)
	case s.linger < 0 || s.fetchWait < 0:
		return fmt.Errorf("linger %v and fetch wait %v must not be negative: %w", s.linger, s.fetchWait, ErrOption)
	case s.linger >= s.deliveryTimeout:
		return fmt.Errorf("linger %v must be less than the delivery timeout %v: %w", s.linger, s.deliveryTimeout,
			ErrOption)
	case s.fetchWait >= s.requestTimeout:
		return fmt.Errorf("fetch wait %v must be less than the request timeout %v: %w", s.fetchWait, s.requestTimeout,
			ErrOption)
	case s.acks != protocol.AcksQuorum && s.acks != protocol.AcksLeader && s.acks != protocol.AcksNone:
		return fmt.Errorf("invalid acks %d: must be AcksQuorum, AcksLeader or AcksNone: %w", s.acks, ErrOption)
	case !s.codec.Known():
		return fmt.Errorf("%w: %w", ErrOption, batch.ErrCodec)
	case s.bufferBytes < s.batchBytes:
		return fmt.Errorf("buffer bytes (%d) must be at least batch bytes (%d): %w", s.bufferBytes, s.batchBytes,
			ErrOption)
	case s.login != nil:
		return s.login.prepare(s.mechanism)
	}
	return nil
}

// recordLimit returns the size of the largest record that the client accepts.
func (s *settings) recordLimit() int { return max(s.bufferBytes, s.maxRecordBytes) }

func (s *settings) idempotent() bool { return s.acks == protocol.AcksQuorum }
