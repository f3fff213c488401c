package actors

import (
	"reflect"
	"time"

	"troupe/partitions/groups"
	"troupe/partitions/transactions"
)

// Limits bound what one broker's actors hold, and how long they wait. Zero fields take their defaults.
type Limits struct {
	// Requests wait for one partition's actor, before it has taken them and while it opens; above it ErrThrottled.
	Requests int // default 4096
	// RequestsATurn are handled between two looks at the mailbox.
	RequestsATurn int // default 256
	// Proposals wait for the catalog's actor; above it ErrThrottled.
	Proposals int // default 1024
	// ProducerBlock is how many producer ids are reserved in the catalog at once.
	ProducerBlock int64 // default 1000
	// RestartDelay comes before the first attempt to open a failed log again; it doubles up to RestartDelayMost.
	RestartDelay     time.Duration // default 100 ms
	RestartDelayMost time.Duration // default 10 s
	// Openings is how many partitions open at one time, those first for which requests wait.
	Openings int // default 16: with more the topics beside them wait longer, and all of them are open no sooner
	// OpeningsBeside is the same while somebody writes, who would wait for the disk behind them.
	OpeningsBeside int // default 4, and never more than Openings
	// OpeningsASecond is how many open in a second while somebody writes, who would wait for the processors behind them.
	OpeningsASecond int // default 640
	// Births is how many partitions have their logs made at one time. They share the fsyncs of that, so the next ones begin when all of
	// them are done.
	Births int // default 64
	// BirthsASecond is how many are made in a second while somebody writes.
	BirthsASecond int // default 320
	// Removals is how many partitions have their bytes deleted at one time.
	Removals int // default 2
	// RemovalsASecond is how many are deleted in a second while somebody writes, who would wait for the disk behind them.
	RemovalsASecond int // default 320
	// OpeningTicks is how long a partition that opened holds requests until it has a leader; then ErrNotReady.
	OpeningTicks int // default 60: 3 s
	// CacheBytes is how much of their newest entries all replicas together keep in memory for fetches. It is looked at with each tick.
	CacheBytes int64 // default 64 MiB
	// RestAfter is how long nobody writes to a log before it lets go of its memory.
	RestAfter time.Duration // default 15 s
	// ScrubBytes is how much of old segments is read in a second to verify its checksums; 0, the default: none.
	ScrubBytes int64
	// ScrubEvery is the time from the beginning of one round over all logs to the next; a round that takes longer is followed by
	// the next one.
	ScrubEvery time.Duration // default 24 h
	// ScrubPatience is how long one segment may take before the rest of its log is passed over.
	ScrubPatience time.Duration // default 1 min
	// SpaceEvery is how often the room on the disk is looked at.
	SpaceEvery time.Duration // default 1 s
	// PeerBytes, or one message, and PeerFrames wait for the sender to one other broker; above it messages between replicas
	// are lost, and requests get ErrThrottled.
	PeerBytes  int64 // default 64 MiB
	PeerFrames int   // default 16384
	// Mail waits for one partition's replica; what comes above it is lost.
	Mail int // default 1024
	// Forwards are requests that one other broker has not answered; above it ErrThrottled.
	// Requests that wait for a queue's records have a separate limit, which is 16 times as high.
	Forwards int // default 4096
	// ForwardWait is how long a forwarded request waits for its answer, beyond the time that it asks to wait for itself.
	// So long also waits who must first know that the catalog seen here is new enough.
	ForwardWait time.Duration // default 10 s
	// ReadWait is the same for a request that changes nothing: it may simply be asked again.
	ReadWait time.Duration // default 2 s
	// JoinWait is how long another broker may keep a request that waits for the members of a consumer group.
	JoinWait time.Duration // default 30 min
	// Groups are those of the coordinators of consumer groups.
	Groups groups.Limits
	// Transactions are those of the transaction coordinators.
	Transactions transactions.Limits
	// ChunkedBytes bounds the snapshots and large batches that are queued for one other broker, and so
	// the largest snapshot. ChunkedATick is how much of a snapshot leaves with each tick.
	ChunkedBytes int // default 256 MiB
	ChunkedATick int // default 2 MiB: 40 MiB/s
	// CatchUpBytes are read in a second, in all, for followers that have fallen behind, while somebody writes: or four times as
	// much as is written, where that is more.
	CatchUpBytes int64 // default 40 MiB
	// CompactionBytes is how much a compaction pass reads and writes per second while producers write to
	// this broker, or eight times what they write if that is more. Without producers there is no limit.
	CompactionBytes int64 // default 64 MiB
	// CompactionRetry is the longest wait before a failed compaction pass is repeated.
	CompactionRetry time.Duration // default 10 min
	// PullChunkBytes is how much of a compacted segment one request copies from a peer; at most 1 MiB.
	PullChunkBytes int64 // default 256 KiB
	// LeadersEvery is how often other brokers are told all that this one leads, in ticks. What changes is told at once.
	LeadersEvery int // default 60: 3 s
	// RetainEvery is how often a leader looks whether records are too old or too many for what their topic keeps, in ticks.
	RetainEvery int // default 10: 500 ms
	// CatalogWait is how long one question for news of the catalog waits for some.
	CatalogWait time.Duration // default 2 s
	// CatalogRetry comes before the next question when one was not answered.
	CatalogRetry time.Duration // default 200 ms
	// RoundsEvery is how often the broker that leads the catalog looks how the cluster is, and every other tells it what it
	// has lost.
	RoundsEvery time.Duration // default 1 s
	// Moves is how many partitions are on the move in the cluster at one time.
	Moves int // default 16
	// CancelAfter is how long a broker may be away, or its disk full, before moves to it are taken back.
	CancelAfter time.Duration // default 15 s
	// RoomAfter is how long a broker whose disk was full must have had room before more replicas move there.
	RoomAfter time.Duration // default 10 min
	// ReplaceAfter is how long a broker may be away before its replicas are made anew on others.
	ReplaceAfter time.Duration // default 10 min
	// RaiseAfter is how long every broker must have known a feature level, without a link between brokers beginning, before the cluster
	// is at it.
	RaiseAfter time.Duration // default 10 s
	// CreateWait is how long the answer to a new topic's creator waits for its partitions to open. They hold requests meanwhile.
	CreateWait time.Duration // default 6 s
	// StopWait is how long a stopping partition waits for what is under way.
	StopWait time.Duration // default 5 s
}

// DefaultLimits are what zero fields of Limits stand for.
var DefaultLimits = Limits{
	Requests:         4096,
	RequestsATurn:    256,
	Proposals:        1024,
	ProducerBlock:    1000,
	RestartDelay:     100 * time.Millisecond,
	RestartDelayMost: 10 * time.Second,
	Openings:         16,
	OpeningsBeside:   4,
	OpeningsASecond:  640,
	Births:           64,
	BirthsASecond:    320,
	Removals:         2,
	RemovalsASecond:  320,
	OpeningTicks:     60,
	CacheBytes:       64 << 20,
	RestAfter:        15 * time.Second,
	ScrubEvery:       24 * time.Hour,
	ScrubPatience:    time.Minute,
	SpaceEvery:       time.Second,
	PeerBytes:        64 << 20,
	PeerFrames:       16384,
	Mail:             1024,
	Forwards:         4096,
	ForwardWait:      10 * time.Second,
	JoinWait:         30 * time.Minute,
	ChunkedBytes:     256 << 20,
	ChunkedATick:     2 << 20,
	CatchUpBytes:     40 << 20,
	CompactionBytes:  64 << 20,
	CompactionRetry:  10 * time.Minute,
	PullChunkBytes:   256 << 10,
	LeadersEvery:     60,
	RetainEvery:      10,
	ReadWait:         2 * time.Second,
	CatalogWait:      2 * time.Second,
	CatalogRetry:     200 * time.Millisecond,
	RoundsEvery:      time.Second,
	Moves:            16,
	CancelAfter:      15 * time.Second,
	RoomAfter:        10 * time.Minute,
	ReplaceAfter:     10 * time.Minute,
	RaiseAfter:       10 * time.Second,
	CreateWait:       6 * time.Second,
	StopWait:         5 * time.Second,
}

// orDefaults returns l with DefaultLimits in place of its zero fields.
func (l Limits) orDefaults() Limits {
	fields, defaults := reflect.ValueOf(&l).Elem(), reflect.ValueOf(DefaultLimits)
	for i := range fields.NumField() {
		if fields.Field(i).IsZero() {
			fields.Field(i).Set(defaults.Field(i))
		}
	}
	return l
}
