package client

import (
	"context"
	"crypto/tls"
	"fmt"
	"math"
	"net"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
)

// DefaultBroker is the bootstrap address used when [WithBroker] is not given.
const DefaultBroker = "127.0.0.1:9642"

// An Option configures a [Client]. Pass options to [New].
type Option func(*settings)

// A Dialer opens a network connection. It has the signature of [net.Dialer.DialContext].
type Dialer func(ctx context.Context, network, address string) (net.Conn, error)

type settings struct {
	brokers            []string
	name               string
	dial               Dialer
	dialTimeout        time.Duration
	requestTimeout     time.Duration
	acks               protocol.Acks
	linger             time.Duration
	batchBytes         int
	bufferBytes        int
	maxRecordBytes     int // has no effect below bufferBytes
	codec              batch.Codec
	partitioner        func(key []byte, partitions int32) int32 // nil: the topic's
	deliveryTimeout    time.Duration
	onRetry            func(topic string, partition int32, err error) // may be nil
	onStoreWait        func(StoreWait)                                // may be nil
	fetchBytes         int
	fetchWait          time.Duration
	rack               string
	tls                *tls.Config // nil: no encryption
	login              *login      // nil: none
	mechanism          string
	traceparent        func(context.Context) string // nil: no request belongs to a trace
	isolation          protocol.Isolation
	transactionalID    string // empty for temporary ids
	transactionTimeout time.Duration
	err                error // from an invalid option; New returns it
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

		transactionTimeout: time.Minute,
	}
}

// WithBroker sets the bootstrap addresses, each as host:port. One reachable address is enough: the
// client discovers the other brokers and fails over to them. The default is [DefaultBroker].
func WithBroker(addresses ...string) Option { return func(s *settings) { s.brokers = addresses } }

// WithClientName sets the client name that brokers report for consumer group members, like Kafka's
// client.id. The default is "troupe-go".
func WithClientName(name string) Option { return func(s *settings) { s.name = name } }

// WithDialer sets the function that opens connections. The default uses a [net.Dialer].
func WithDialer(dial Dialer) Option { return func(s *settings) { s.dial = dial } }

// WithDialTimeout sets the time limit for opening a connection, including the protocol handshake.
// The default is 5 seconds.
func WithDialTimeout(d time.Duration) Option { return func(s *settings) { s.dialTimeout = d } }

// WithRequestTimeout sets how long the client waits for a response before it closes the connection,
// and how long it retries calls other than Produce. The default is 30 seconds.
//
// If other brokers are available, the client does not wait for the full timeout: it fails over
// within seconds from a broker that responds to neither a request nor a ping.
func WithRequestTimeout(d time.Duration) Option { return func(s *settings) { s.requestTimeout = d } }

// WithAcks sets the acknowledgement required for a record to count as delivered. The default is
// [AcksQuorum], the only level at which the producer is idempotent. At other levels the client
// keeps one batch in flight per partition and reports [ErrOutcomeUnknown] if a response is lost.
func WithAcks(acks protocol.Acks) Option { return func(s *settings) { s.acks = acks } }

// WithLinger sets how long a batch waits for more records before it is sent. Zero sends batches
// immediately. The default is 5 milliseconds.
func WithLinger(d time.Duration) Option { return func(s *settings) { s.linger = d } }

// WithBatchBytes sets the uncompressed size at which a batch is sent without lingering. A record
// larger than n is sent in a batch of its own. The default is 256 KiB.
func WithBatchBytes(n int) Option { return func(s *settings) { s.batchBytes = n } }

// WithBufferBytes limits the memory used by undelivered records. When the buffer is full,
// [Client.Produce] blocks and [Client.TryProduce] returns [ErrBufferFull]. The default is 64 MiB.
func WithBufferBytes(n int) Option { return func(s *settings) { s.bufferBytes = n } }

// WithMaxRecordBytes allows records of up to n bytes even if the producer buffer is smaller. A
// record larger than the buffer waits until the buffer is empty. By default, such records are
// rejected.
func WithMaxRecordBytes(n int) Option { return func(s *settings) { s.maxRecordBytes = n } }

// WithCompression sets the compression codec for produced batches. The default is [CodecNone].
func WithCompression(codec batch.Codec) Option { return func(s *settings) { s.codec = codec } }

// WithPartitioner sets the function that chooses the partition of a record with a key, from 0 to
// partitions-1. It may be called concurrently. The default, and the meaning of nil, is the partitioner
// in the topic's setting key.index, or else [PartitionOf].
//
// An indexed topic rejects a batch with a key in another partition (INVALID_BATCH). With the default, that
// happens only to records that were buffered before the client noticed a change of the setting.
func WithPartitioner(f func(key []byte, partitions int32) int32) Option {
	return func(s *settings) { s.partitioner = f }
}

// WithDeliveryTimeout limits the time from [Client.Produce] to the record's callback, including
// retries. The default is 2 minutes.
func WithDeliveryTimeout(d time.Duration) Option { return func(s *settings) { s.deliveryTimeout = d } }

// WithTrouble sets a function that is called each time a batch fails and will be retried. Use it to
// log or display the cause of a delay. The function may be called concurrently and must not block.
func WithTrouble(f func(topic string, partition int32, err error)) Option {
	return func(s *settings) { s.onRetry = f }
}

// WithFetchBytes limits the bytes prefetched per partition. A single batch may exceed the limit.
// The default is 1 MiB.
func WithFetchBytes(n int) Option { return func(s *settings) { s.fetchBytes = n } }

// WithFetchWait sets how long a broker waits for new records before it returns an empty fetch
// response. The default is 500 milliseconds.
func WithFetchWait(d time.Duration) Option { return func(s *settings) { s.fetchWait = d } }

// WithUncommittedReads makes consumers and [Client.ListOffsets] include the records of open and
// aborted transactions, like Kafka's isolation.level=read_uncommitted. By default, and always in a
// [Table], only committed records are read.
func WithUncommittedReads() Option {
	return func(s *settings) { s.isolation = protocol.ReadUncommitted }
}

// WithTransactionalID sets the id for the client's transactions, like Kafka's transactional.id. The
// first transaction aborts any that an earlier client with this id has left open, and fences that
// client: see [ErrFenced]. Use it if only one instance of a program may write. The client's
// transactions then run one at a time, so they must not be nested.
//
// By default, the client generates ids that begin with "__temporary-". It reuses them, and brokers
// remove them after 15 minutes without use. The user needs the write permission on the id, or on
// that prefix.
func WithTransactionalID(transactionalID string) Option {
	return func(s *settings) { s.transactionalID = transactionalID }
}

// WithTransactionTimeout sets how long a transaction can stay open before the cluster aborts it. It
// bounds how long a crashed program holds back consumers. The default is 1 minute, and brokers accept
// up to the cluster setting transaction.max.timeout.ms, which is 1 hour by default.
func WithTransactionTimeout(d time.Duration) Option {
	return func(s *settings) { s.transactionTimeout = d }
}

// WithTraceContext propagates trace context to brokers, so that the spans they export join the
// caller's traces. The function returns the W3C traceparent of a context, or "" if there is none.
// It is called for every produced record and every request, may be called concurrently, and must
// not block.
//
// A batch belongs to the trace of its first traced record. Background requests, such as prefetches,
// use a context that carries none of the caller's values.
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
	case s.err != nil:
		return fmt.Errorf("%w: %w", s.err, ErrOption)
	case s.dial == nil:
		return fmt.Errorf("dialer must not be nil: %w", ErrOption)
	case s.linger < 0 || s.fetchWait < 0:
		return fmt.Errorf("linger (%v) and fetch wait (%v) must not be negative: %w", s.linger, s.fetchWait, ErrOption)
	case s.linger >= s.deliveryTimeout:
		return fmt.Errorf("linger %v must be less than the delivery timeout %v: %w", s.linger, s.deliveryTimeout,
			ErrOption)
	case s.fetchWait >= s.requestTimeout:
		return fmt.Errorf("fetch wait %v must be less than the request timeout %v: %w", s.fetchWait, s.requestTimeout,
			ErrOption)
	case s.acks != protocol.AcksQuorum && s.acks != protocol.AcksLeader && s.acks != protocol.AcksNone:
		return fmt.Errorf("invalid acks %d: must be AcksQuorum, AcksLeader or AcksNone: %w", s.acks, ErrOption)
	case s.transactionTimeout < time.Millisecond || s.transactionTimeout.Milliseconds() > math.MaxInt32:
		return fmt.Errorf("invalid transaction timeout %v: must be between 1ms and 24 days: %w", s.transactionTimeout,
			ErrOption)
	case !s.codec.Known():
		return fmt.Errorf("%w: %w", ErrOption, batch.ErrCodec)
	case s.bufferBytes < s.batchBytes:
		return fmt.Errorf("the buffer size (%d bytes) must be at least the batch size (%d bytes): %w",
			s.bufferBytes, s.batchBytes, ErrOption)
	case s.login != nil:
		return s.login.prepare(s.mechanism)
	}
	return nil
}

// recordLimit returns the size of the largest record that the client accepts.
func (s *settings) recordLimit() int { return max(s.bufferBytes, s.maxRecordBytes) }
