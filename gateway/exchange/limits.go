package exchange

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
)

// Limits bound what clients can make the gateway hold or wait for. A zero field takes its default.
// The Hello response reports all of them, and docs/reference/PROTOCOL.md describes what happens at each.
//
// BatchBytes defaults to the largest batch that the configured limits allow, and the defaults of
// FrameBytes, DecompressedBytes and BatchRecords follow from BatchBytes.
type Limits struct {
	FrameBytes        int // largest frame after Hello, in either direction; default 66 MiB
	BatchBytes        int // largest record batch, whatever its topic allows; default 64 MiB
	BatchRecords      int // records in one batch; default 1,048,576
	BatchHeaders      int // headers in one batch, over all its records; default 1,048,576
	RecordHeaders     int // headers of one record; default and maximum 1,024
	DecompressedBytes int // what one batch may decompress to; default 64 MiB
	Decompressions    int // batches being decompressed at the same time, over all connections; default 4

	InflightRequests   int // unanswered requests of a connection; default 256
	InflightBytes      int // their frames, and for a fetch the response it may get; default 32 MiB
	InflightBytesInAll int // of all connections; parked fetches count only what they have read; default 256 MiB
	FetchBytes         int // batches in one fetch response; default 6 MiB; if FrameBytes is set, that less 2 MiB
	WaitMillis         int // longest wait of a fetch; default 60,000
	ParkedFetches      int // fetches of a connection that wait for records; default 128
	ParkedFetchesInAll int // of all connections; default 16,384
	ThrottleMillis     int // how long a throttled client is asked to wait; default 100

	Topics          int // in the cluster, without internal ones; default and maximum 10,000
	TopicPartitions int // of one topic; default and maximum 10,000
	Partitions      int // of all topics; default and maximum 50,000

	Connections           int           // open at the same time; default 4,096
	ConnectionsPerAddress int           // from one IP address; default 1,024
	HandshakeTime         time.Duration // from accepting a connection to its Hello; default 10 s
	IdleTime              time.Duration // without a request, while none is unanswered; default 10 min
	FrameTime             time.Duration // from the first byte of a frame to its last; default 30 s
	WriteTime             time.Duration // how long a client may read nothing of a response, plus up to an eighth; default 30 s
	LingerTime            time.Duration // for a client to read the last replies before its connection is closed; default 1 s
}

// ErrLimits is returned by Validate for limits that contradict one another.
var ErrLimits = errors.New("gateway: invalid limits")

// Headroom is kept free in a fetch response for everything but batches, and for a batch that
// exceeds the requested size.
const Headroom = 2 << 20

const (
	// ordinaryBatchBytes is the batch size that is reserved for until a larger batch is seen. The
	// default of BatchBytes is never lower.
	ordinaryBatchBytes = 4 << 20
	// maxResponseBytes is what InflightBytesInAll must hold besides one frame.
	maxResponseBytes = 32 << 20
)

// defaultBatchBytes returns the largest batch that the limits that are set allow.
func (l Limits) defaultBatchBytes() int {
	n := batch.MaxBytes
	for _, bound := range []struct{ limit, overhead int }{
		{l.FrameBytes, Headroom},
		{l.DecompressedBytes, 0},
		{l.InflightBytes, Headroom},
		{l.InflightBytesInAll, Headroom + maxResponseBytes},
	} {
		if bound.limit != 0 {
			n = min(n, bound.limit-bound.overhead)
		}
	}
	return max(n, ordinaryBatchBytes)
}

// WithDefaults returns the limits with every zero replaced by its default, as a server applies
// them.
func (l Limits) WithDefaults() Limits {
	l.BatchBytes = cmp.Or(l.BatchBytes, l.defaultBatchBytes())
	largest := min(l.BatchBytes, batch.MaxBytes)
	fetchBytes := max(cmp.Or(l.FrameBytes, protocol.DefaultFrameBytes)-Headroom, 1)
	l.FrameBytes = cmp.Or(l.FrameBytes, max(protocol.DefaultFrameBytes, largest+Headroom))
	l.BatchRecords = cmp.Or(l.BatchRecords, max(1<<18, largest/64))
	l.BatchHeaders = cmp.Or(l.BatchHeaders, 1<<20)
	l.RecordHeaders = cmp.Or(l.RecordHeaders, protocol.MaxHeaders)
	l.DecompressedBytes = cmp.Or(l.DecompressedBytes, max(32<<20, largest))
	l.Decompressions = cmp.Or(l.Decompressions, 4)
	l.InflightRequests = cmp.Or(l.InflightRequests, 256)
	l.InflightBytes = cmp.Or(l.InflightBytes, 32<<20)
	l.InflightBytesInAll = cmp.Or(l.InflightBytesInAll, 256<<20)
	l.FetchBytes = min(cmp.Or(l.FetchBytes, fetchBytes), max(l.FrameBytes-Headroom, 1))
	l.WaitMillis = cmp.Or(l.WaitMillis, 60_000)
	l.ParkedFetches = cmp.Or(l.ParkedFetches, 128)
	l.ParkedFetchesInAll = cmp.Or(l.ParkedFetchesInAll, 16_384)
	l.ThrottleMillis = cmp.Or(l.ThrottleMillis, 100)
	l.Topics = cmp.Or(l.Topics, catalog.MaxTopics)
	l.TopicPartitions = cmp.Or(l.TopicPartitions, catalog.MaxPartitions)
	l.Partitions = cmp.Or(l.Partitions, catalog.MaxPartitionsInAll)
	l.Connections = cmp.Or(l.Connections, 4096)
	l.ConnectionsPerAddress = cmp.Or(l.ConnectionsPerAddress, 1024)
	l.HandshakeTime = cmp.Or(l.HandshakeTime, 10*time.Second)
	l.IdleTime = cmp.Or(l.IdleTime, 10*time.Minute)
	l.FrameTime = cmp.Or(l.FrameTime, 30*time.Second)
	l.WriteTime = cmp.Or(l.WriteTime, 30*time.Second)
	l.LingerTime = cmp.Or(l.LingerTime, time.Second)
	return l
}

// Validate checks that the limits, with defaults applied, are consistent. Its error wraps
// ErrLimits, and names the invalid limit or the two that conflict.
func (l Limits) Validate() error {
	l = l.WithDefaults()
	advertised := l.Told()
	for _, f := range advertised.Fields() {
		if *f.Value < 1 {
			return fmt.Errorf("invalid value %d for %s: must be greater than 0: %w", *f.Value, f.Name, ErrLimits)
		}
	}
	for _, rule := range []struct {
		low       string
		lowValue  int
		high      string
		highValue int
	}{
		{"the Hello frame size", protocol.HelloFrameBytes, "frame_bytes", l.FrameBytes},
		{"frame_bytes", l.FrameBytes, "the maximum frame size", protocol.MaxFrameBytes},
		{"the sum of batch_bytes and 2 MiB (frame overhead)", l.BatchBytes + Headroom, "frame_bytes", l.FrameBytes},
		{"batch_bytes", l.BatchBytes, "decompressed_bytes", l.DecompressedBytes},
		{"record_headers", l.RecordHeaders, "the maximum number of headers per record", protocol.MaxHeaders},
		{"record_headers", l.RecordHeaders, "batch_headers", l.BatchHeaders},
		// A connection below inflight_bytes may read one more frame of any size.
		{"the frame size", min(l.FrameBytes, protocol.DefaultFrameBytes), "inflight_bytes", l.InflightBytes},
		{"inflight_bytes", l.InflightBytes, "inflight_bytes_in_all", l.InflightBytesInAll},
		{"the sum of frame_bytes and 32 MiB (reserved for the largest response)", l.FrameBytes + maxResponseBytes,
			"inflight_bytes_in_all", l.InflightBytesInAll},
		{"parked_fetches", l.ParkedFetches, "parked_fetches_in_all", l.ParkedFetchesInAll},
		{"topics", l.Topics, "the maximum number of topics per cluster", catalog.MaxTopics},
		{"topic_partitions", l.TopicPartitions, "the maximum number of partitions per topic", catalog.MaxPartitions},
		{"cluster_partitions", l.Partitions, "the maximum number of partitions per cluster", catalog.MaxPartitionsInAll},
		{"topic_partitions", min(l.TopicPartitions, l.Partitions), "cluster_partitions", l.Partitions},
		{"connections_per_address", min(l.ConnectionsPerAddress, l.Connections), "connections", l.Connections},
	} {
		if rule.lowValue > rule.highValue {
			return fmt.Errorf("%s is %d, but must not exceed %s (%d): %w", rule.low, rule.lowValue, rule.high, rule.highValue,
				ErrLimits)
		}
	}
	return nil
}

// Batches returns the limits for batch.Validate in a topic that accepts batches of at most
// topicBytes.
func (l Limits) Batches(topicBytes int) batch.Limits {
	return batch.Limits{
		Bytes: min(topicBytes, l.BatchBytes, batch.MaxBytes), Decompressed: l.DecompressedBytes,
		Records: l.BatchRecords, Headers: l.BatchHeaders, RecordHeaders: l.RecordHeaders,
	}
}

// FetchReserve returns what a fetch of maxBytes reserves for batches before it reads. The first
// batch is returned whole; if it is a large one, the fetch takes the rest when it has read it.
func (l Limits) FetchReserve(maxBytes int) int {
	return max(maxBytes, min(l.BatchBytes, ordinaryBatchBytes))
}

// FitInto returns the limits with defaults, for a broker that should hold no more than n bytes for
// its clients. Limits that are set stay, and one request of the largest size always fits.
func (l Limits) FitInto(n int) Limits {
	if l.InflightBytesInAll == 0 {
		smallest := l
		smallest.BatchBytes = cmp.Or(l.BatchBytes, ordinaryBatchBytes)
		smallest = smallest.WithDefaults()
		n = max(n, smallest.InflightBytes, smallest.FrameBytes+maxResponseBytes)
		l.InflightBytesInAll = min(n, smallest.InflightBytesInAll)
	}
	return l.WithDefaults()
}

// WithoutSocket returns the limits for a session in the broker's process. Its responses are not sent as frames, so
// they may have any record that a batch decompresses to.
func (l Limits) WithoutSocket() Limits {
	l.FrameBytes = max(l.FrameBytes, l.DecompressedBytes+2*Headroom)
	return l
}

// Told returns the limits as the Hello response reports them.
func (l Limits) Told() protocol.Limits {
	return protocol.Limits{
		HelloFrameBytes:       int64(min(protocol.HelloFrameBytes, l.FrameBytes)),
		FrameBytes:            int64(l.FrameBytes),
		BatchBytes:            int64(l.BatchBytes),
		BatchRecords:          int64(l.BatchRecords),
		BatchHeaders:          int64(l.BatchHeaders),
		RecordHeaders:         int64(l.RecordHeaders),
		DecompressedBytes:     int64(l.DecompressedBytes),
		Decompressions:        int64(l.Decompressions),
		InflightRequests:      int64(l.InflightRequests),
		InflightBytes:         int64(l.InflightBytes),
		InflightBytesInAll:    int64(l.InflightBytesInAll),
		FetchBytes:            int64(l.FetchBytes),
		Partitions:            protocol.MaxPartitions,
		WaitMillis:            int64(l.WaitMillis),
		ParkedFetches:         int64(l.ParkedFetches),
		ParkedFetchesInAll:    int64(l.ParkedFetchesInAll),
		ThrottleMillis:        int64(l.ThrottleMillis),
		TopicNameBytes:        catalog.MaxNameBytes,
		Topics:                int64(l.Topics),
		TopicPartitions:       int64(l.TopicPartitions),
		ClusterPartitions:     int64(l.Partitions),
		Connections:           int64(l.Connections),
		ConnectionsPerAddress: int64(l.ConnectionsPerAddress),
		HandshakeMillis:       millis(l.HandshakeTime),
		IdleMillis:            millis(l.IdleTime),
		FrameMillis:           millis(l.FrameTime),
		WriteMillis:           millis(l.WriteTime),
		LingerMillis:          millis(l.LingerTime),
	}
}

// millis rounds up, because 0 on the wire means that a limit is not reported.
func millis(d time.Duration) int64 { return (d + time.Millisecond - 1).Milliseconds() }
