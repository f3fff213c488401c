package bench

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/batch"
)

// ErrLoad is wrapped by the error for an invalid load.
var ErrLoad = errors.New("bench: invalid load")

// Load describes a benchmark's workload.
type Load struct {
	Broker     string  `json:"broker"` // comma-separated HOST:PORT
	Topic      string  `json:"topic"`  // generated if empty
	Partitions int32   `json:"partitions"`
	Rate       float64 `json:"rate"` // records per second of all clients together; 0: as fast as possible
	// The measured run ends after Records records or, if that is 0, after Duration.
	Records     int64         `json:"records"`
	Duration    time.Duration `json:"duration_ns"`
	Warmup      time.Duration `json:"warmup_ns"` // runs before, unmeasured, at the same rate
	RecordBytes int           `json:"record_bytes"`
	Random      bool          `json:"random"` // incompressible values; otherwise zeros
	Keys        int           `json:"keys"`   // distinct keys; 0: no keys, and batches rotate over partitions
	Clients     int           `json:"clients"`
	BatchBytes  int           `json:"batch_bytes"`
	Linger      time.Duration `json:"linger_ns"`
	FetchBytes  int           `json:"fetch_bytes"`
	Compression string        `json:"compression"`
	Acks        string        `json:"acks"`
	Passes      int           `json:"passes"` // of consume
	Keep        bool          `json:"keep"`   // do not delete the topic
	// Login holds the clients' TLS and authentication options.
	Login []client.Option `json:"-"`
}

// DefaultLoad returns the command line's defaults.
func DefaultLoad() Load {
	return Load{
		Broker: client.DefaultBroker, Partitions: 6, Duration: 10 * time.Second, Warmup: 2 * time.Second, RecordBytes: 100,
		Random: true, Clients: 1, BatchBytes: 256 << 10, Linger: 5 * time.Millisecond, FetchBytes: 1 << 20,
		Compression: "none", Acks: "quorum", Passes: 3,
	}
}

var acksByName = map[string]protocol.Acks{
	"none": protocol.AcksNone, "leader": protocol.AcksLeader, "quorum": protocol.AcksQuorum,
}

// Check returns an error that wraps ErrLoad and names the invalid value, if any.
func (l *Load) Check() error {
	_, codecErr := batch.ParseCodec(l.Compression)
	_, acksKnown := acksByName[l.Acks]
	for _, c := range []struct {
		wrong bool
		what  string
	}{
		{l.Partitions < 1, fmt.Sprintf("invalid value %d for partitions: must be at least 1", l.Partitions)},
		{l.Rate < 0, fmt.Sprintf("invalid value %g for rate: must be positive, or 0 for unlimited", l.Rate)},
		{l.Records < 0, fmt.Sprintf("invalid value %d for records: must not be negative", l.Records)},
		{l.Records == 0 && l.Duration <= 0, "either records or duration must be above 0"},
		{l.Warmup < 0, fmt.Sprintf("invalid value %v for warmup: must not be negative", l.Warmup)},
		{l.RecordBytes < 0 || l.RecordBytes > 4<<20, fmt.Sprintf("invalid record size %d: must be from 0 to 4 MiB",
			l.RecordBytes)},
		{l.Keys < 0, fmt.Sprintf("invalid value %d for keys: must not be negative", l.Keys)},
		{l.Clients < 1 || l.Clients > 1000, fmt.Sprintf("invalid value %d for clients: must be from 1 to 1000",
			l.Clients)},
		{l.Passes < 1, fmt.Sprintf("invalid value %d for passes: must be at least 1", l.Passes)},
		{codecErr != nil, fmt.Sprintf("invalid value %q for compression: %v", l.Compression, codecErr)},
		{!acksKnown, fmt.Sprintf("invalid value %q for acks: must be quorum, leader or none", l.Acks)},
	} {
		if c.wrong {
			return fmt.Errorf("%s: %w", c.what, ErrLoad)
		}
	}
	return nil
}

// connect creates a client with the load's settings.
func (l *Load) connect() (*client.Client, error) {
	codec, err := batch.ParseCodec(l.Compression)
	if err != nil {
		return nil, err
	}
	return client.New(append([]client.Option{client.WithBroker(strings.Split(l.Broker, ",")...), client.WithClientName("troupe bench"),
		client.WithCompression(codec), client.WithAcks(acksByName[l.Acks]), client.WithBatchBytes(l.BatchBytes), client.WithLinger(l.Linger),
		client.WithFetchBytes(l.FetchBytes)}, l.Login...)...)
}

// share returns one client's share of the rate and records. The first clients take the remainder.
func (l *Load) share(of int) Load {
	part := *l
	part.Rate = l.Rate / float64(l.Clients)
	part.Records = l.Records / int64(l.Clients)
	if int64(of) < l.Records%int64(l.Clients) {
		part.Records++
	}
	return part
}

// measured returns the schedule of the measured run.
func (l *Load) measured() Schedule {
	return Schedule{Rate: l.Rate, Records: l.Records, Duration: l.Duration}
}

// warmup returns the schedule of the warm-up.
func (l *Load) warmup() Schedule { return Schedule{Rate: l.Rate, Duration: l.Warmup} }
