package actors

import (
	"reflect"
	"time"

	"troupe/actors/internal/scrub"
	"troupe/partitions/groups"
	"troupe/partitions/keyindex"
	"troupe/partitions/schemas"
	"troupe/partitions/sizing"
	"troupe/partitions/transactions"
)

// Limits bound the memory, concurrency and timeouts of one broker's actors. Zero fields take their
// defaults.
type Limits struct {
	// Requests is how many requests may be queued for one partition's actor, and how many it holds
	// while it opens. A full queue returns ErrThrottled.
	Requests int // default 4096
	// RequestsATurn is how many requests an actor handles before it checks its mailbox again.
	RequestsATurn int // default 256
	// Proposals is how many requests may be queued for the catalog actor. A full queue returns
	// ErrThrottled.
	Proposals int // default 1024
	// ProducerBlock is how many producer ids are reserved in the catalog at once.
	ProducerBlock int64 // default 1000
	// RestartDelay is the back-off before the first attempt to reopen a failed log. It doubles up
	// to RestartDelayMost.
	RestartDelay     time.Duration // default 100 ms
	RestartDelayMost time.Duration // default 10 s
	// Openings is how many partitions open at once. Those with waiting requests go first.
	Openings int // default 16; more would delay other topics without finishing sooner
	// OpeningsBeside replaces Openings while producers are writing, because they share the disk.
	OpeningsBeside int // default 4, and never more than Openings
	// OpeningsASecond limits openings per second while producers are writing, because they share
	// the CPUs.
	OpeningsASecond int // default 640
	// Births is how many partitions create their logs at once. They share fsyncs, so the next group
	// starts when all of them are done.
	Births int // default 64
	// BirthsASecond limits log creations per second while producers are writing.
	BirthsASecond int // default 320
	// Removals is how many partitions delete their files at once.
	Removals int // default 2
	// RemovalsASecond limits deletions per second while producers are writing, because they share
	// the disk.
	RemovalsASecond int // default 320
	// OpeningTicks is how long a newly opened partition holds requests while it has no leader. Then
	// they get ErrNotReady.
	OpeningTicks int // default 60: 3 s
	// CacheBytes limits the total size of all replicas' tail caches. It is enforced at each tick.
	// The partitions with scheduled queues share as much again for their next records, and so do the indexes by key.
	CacheBytes int64 // default 64 MiB
	// Producers is how many idempotent producers all replicas remember together before idle ones expire early.
	Producers int64 // default about a million
	// ReadAheadBytes limits the ranges that a broker holds for fetches that have not arrived yet.
	ReadAheadBytes int // default 32 MiB
	// RestAfter is how long a log must be without writes before it releases its memory.
	RestAfter time.Duration // default 15 s
	// ScrubBytes is how many bytes of old segments are verified per second. The default, 0,
	// disables scrubbing. -1 is short for ScrubAuto with 4 MiB.
	ScrubBytes int64
	// ScrubAuto raises that rate as far as a pass needs to finish within ScrubEvery.
	ScrubAuto bool
	// ScrubEvery is the time between the starts of two scrub passes over all logs. Passes never
	// overlap.
	ScrubEvery time.Duration // default 24 h
	// ScrubPatience is the timeout for scrubbing one segment. After it, the rest of that log is
	// skipped.
	ScrubPatience time.Duration // default 1 min
	// SpaceEvery is how often free disk space is measured.
	SpaceEvery time.Duration // default 1 s
	// PeerBytes and PeerFrames limit the send queue for one other broker; one message always fits.
	// Beyond them, Raft messages are dropped and requests get ErrThrottled.
	PeerBytes  int64 // default 64 MiB
	PeerFrames int   // default 16384
	// Mail is how many Raft messages may be queued for one replica. Further ones are dropped.
	Mail int // default 1024
	// Forwards limits the requests in flight to one other broker. Further ones get ErrThrottled.
	// Requests that wait for a queue's records have a separate limit, which is 16 times as high.
	Forwards int // default 4096
	// ForwardWait is the timeout of a forwarded request, in addition to the request's own wait
	// time. It also limits waits for the local catalog to catch up.
	ForwardWait time.Duration // default 10 s
	// ReadWait replaces ForwardWait for requests that change nothing, and so are safe to retry.
	ReadWait time.Duration // default 2 s
	// JoinWait is how long another broker may keep a request that waits for the members of a consumer group.
	JoinWait time.Duration // default 30 min
	// Groups are the limits of the group coordinators.
	Groups groups.Limits
	// Transactions are the limits of the transaction coordinators.
	Transactions transactions.Limits
	// Keys are the sizes of the indexes by key.
	Keys keyindex.Limits
	// Schemas are the limits of the schema registry.
	Schemas schemas.Limits
	// ChunkedBytes bounds the snapshots and large batches that are queued for one other broker, and
	// so the largest snapshot. ChunkedATick is how much of a snapshot is sent per tick.
	ChunkedBytes int // default 256 MiB
	ChunkedATick int // default 2 MiB: 40 MiB/s
	// CatchUpBytes is how many bytes per second the broker reads for lagging followers while
	// producers are writing, or four times the write rate if that is more.
	CatchUpBytes int64 // default 0: the receivers set the pace
	// CatchUpInFlightBytes bounds what the broker has read for lagging followers and they have not
	// acknowledged. Each receiver may always have one read.
	CatchUpInFlightBytes int // default 32 MiB
	// CompactionBytes is how much all compaction passes read and write per second while producers write to
	// this broker, or eight times what they write if that is more. Without producers there is no limit.
	CompactionBytes int64 // default 64 MiB
	// Compactions is how many passes over partitions above SmallPartitionBytes run at once, if the disk
	// has space for them. Smaller partitions have a quarter as many passes, rounded up.
	Compactions         int   // default 1
	SmallPartitionBytes int64 // default 64 MiB
	// Uploads and Downloads limit the concurrent transfers of tiered segments.
	Uploads   int // default 2
	Downloads int // default 16
	// CompactionRetry is the longest wait before a failed compaction pass is repeated.
	CompactionRetry time.Duration // default 10 min
	// MinReadAhead is the size of the smallest fetch that is worth reading ahead for, in bytes.
	MinReadAhead int // default 64 KiB
	// PullChunkBytes is how much of a compacted segment one request copies from a peer; at most 1 MiB.
	PullChunkBytes int64 // default 256 KiB
	// TierCacheBytes is the memory for downloaded parts of tiered segments, which have about
	// TierChunkBytes each. Manifests may take another quarter of it.
	TierCacheBytes int64 // default 80 MiB
	TierChunkBytes int   // default 1 MiB
	// TierSweepAfter is the first interval at which a leader lists its objects again to find garbage.
	TierSweepAfter time.Duration // default 15 s
	// TierClaimWait is how long a cluster that has restarted waits for a running owner of the bucket to
	// respond, before it uploads and deletes again.
	TierClaimWait time.Duration // default 10 s
	// LeadersEvery is how often, in ticks, the broker confirms to the others all partitions that it
	// leads.
	// Changes are broadcast at once.
	LeadersEvery int // default 60: 3 s
	// RetainEvery is how often, in ticks, a leader checks its topic's retention limits, unless it is idle.
	RetainEvery int // default 10: 500 ms
	// CatalogWait is how long a fetch from the catalog waits for new records.
	CatalogWait time.Duration // default 2 s
	// CatalogRetry is the back-off after a failed fetch from the catalog.
	CatalogRetry time.Duration // default 200 ms
	// RoundsEvery is how often the catalog's leader checks the cluster, and other brokers report
	// their lost replicas to it.
	RoundsEvery time.Duration // default 1 s
	// Moves is how many partitions in the cluster may be moving at once.
	Moves int // default 16
	// CancelAfter is how long a broker may be down, or its disk full, before moves to it are
	// canceled.
	CancelAfter time.Duration // default 15 s
	// RoomAfter is how long a broker whose disk was full must have had free space before more
	// replicas move there.
	RoomAfter time.Duration // default 10 min
	// ReplaceAfter is how long a broker may be down before its replicas are replaced on other
	// brokers.
	ReplaceAfter time.Duration // default 10 min
	// RaiseAfter is how long every broker must have supported a feature level, with no new link
	// between brokers, before the cluster is raised to it.
	RaiseAfter time.Duration // default 10 s
	// CreateWait is how long the response to a topic creation waits for the partitions to open.
	// They hold requests meanwhile.
	CreateWait time.Duration // default 6 s
	// StopWait is how long a stopping partition waits for requests in flight.
	StopWait time.Duration // default 5 s
	// AbandonedRetention is how long the logs that recoveries abandon are kept, and AbandonedBytes
	// limits their total size. They are deleted earlier if the disk is nearly full.
	AbandonedRetention time.Duration // default no limit
	AbandonedBytes     int64         // default no limit
	// InternalLogBytes is the size to which the catalog's log is trimmed, and the retention.bytes with
	// which the topics of groups and transactions are created. Checkpoints hold their state.
	InternalLogBytes int64 // default 16 MiB
	// DemoteAfter is how long a broker must be much slower than its peers before it is demoted.
	DemoteAfter time.Duration // default 5 s
	// PromoteAfter is how long it must then be healthy. That doubles with each recent demotion.
	PromoteAfter time.Duration // default 30 s
	// LeaderDelay is how long after its start the broker leads only what no other can.
	LeaderDelay time.Duration // default 0
	// NoSleep keeps idle partitions exchanging heartbeats, and checking their retention at the full rate.
	NoSleep bool // default false
}

// DefaultLimits has the values that replace zero fields of Limits.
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
	CompactionBytes:  64 << 20,
	CompactionRetry:  10 * time.Minute,
	MinReadAhead:     64 << 10,
	PullChunkBytes:   256 << 10,
	TierChunkBytes:   1 << 20,
	TierSweepAfter:   15 * time.Second,
	TierClaimWait:    10 * time.Second,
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

	InternalLogBytes: 16 << 20,
	DemoteAfter:      5 * time.Second,
	PromoteAfter:     30 * time.Second,

	SmallPartitionBytes: 64 << 20,
}.WithSizes(sizing.For(sizing.Machine{}))

// orDefaults returns l with DefaultLimits in place of its zero fields.
func (l Limits) orDefaults() Limits {
	if l.ScrubBytes == -1 {
		l.ScrubBytes, l.ScrubAuto = scrub.MinAutoBytes, true
	}
	fields, defaults := reflect.ValueOf(&l).Elem(), reflect.ValueOf(DefaultLimits)
	for i := range fields.NumField() {
		if fields.Field(i).IsZero() {
			fields.Field(i).Set(defaults.Field(i))
		}
	}
	return l
}

// WithSizes returns l with the budgets and worker counts that depend on the machine.
func (l Limits) WithSizes(s sizing.Sizes) Limits {
	l.Compactions, l.Uploads, l.Downloads = s.Compactions, s.Uploads, s.Downloads
	l.CacheBytes, l.TierCacheBytes = s.TailCacheBytes, s.TierCacheBytes
	l.Producers = s.Producers
	l.CatchUpInFlightBytes, l.ReadAheadBytes = int(s.CatchUpBytes), int(s.ReadAheadBytes)
	return l
}
