package protocol

import "troupe/partitions/id"

// CreateQueueRequest creates a queue and starts it in all partitions of its topics. If the settings
// name a dead-letter topic, the broker creates or enables that topic, and turns copying on.
type CreateQueueRequest struct {
	Queue    string
	Topics   []string
	Settings map[string]string // group settings; values may have units
	// Bare creates only the queue and its settings, for a restore: it starts in no partition, and the
	// dead-letter topic is left alone. Topics may then be empty. An existing queue only gets the topics.
	Bare bool
	// Awaited is added to QueueInfo.Awaited, by an administrator's Bare request. It needs feature level 31.
	Awaited []string
}

// CreateQueueResponse describes the new queue.
type CreateQueueResponse struct{ QueueInfo }

// AlterQueueRequest changes a queue's settings and adds topics to it. A dead-letter topic is prepared
// as by CreateQueueRequest.
type AlterQueueRequest struct {
	Queue     string
	AddTopics []string
	Settings  map[string]string
	Unset     []string // names of settings that return to their defaults
}

// AlterQueueResponse describes the changed queue.
type AlterQueueResponse struct{ QueueInfo }

// QueueInfo is a queue as the catalog has it.
type QueueInfo struct {
	Queue    string
	Topics   []string          // those that the client may describe, ordered by name
	Settings map[string]string // those that are set, in canonical form; nil without describe-configs
	// Awaited has its deleted topics, which it reads again if they are created. Unread has those that are back, but
	// that it could not rejoin. Both are like Topics.
	Awaited, Unread []string
}

// ListQueuesRequest asks for the queues that the client may describe.
type ListQueuesRequest struct{}

// ListQueuesResponse lists queues, ordered by name.
type ListQueuesResponse struct {
	Queues []QueueInfo
}

// DescribeQueueRequest asks for a queue's state in all its partitions.
type DescribeQueueRequest struct {
	Queue  string
	Detail bool // fills QueuePartition.Unfinished
	// Zones makes Detail fill QueueSchedule.Zones too. Without it, a partition that has zones has an error.
	Zones bool
	// Kept makes Detail fill QueuePartition.KeptOffsets and Delays too. Without it, a partition that has kept records
	// has an error.
	Kept bool
}

// DescribeQueueResponse describes a queue.
type DescribeQueueResponse struct {
	QueueInfo
	// Defaults holds the queue settings that are not set, with the values that apply to native workers.
	Defaults map[string]string
	// Members counts the Kafka share consumers; -1 if unknown. Native workers are not members.
	Members    int32
	Partitions []QueuePartition // ordered by topic and number
	// Incomplete is set if the queue also reads topics that the client may not describe.
	Incomplete bool
	// Unreadable lists those of Topics that the client may not read, so its workers do not get their records.
	Unreadable []string
}

// QueuePartition is a queue's state in one partition.
type QueuePartition struct {
	Topic     string
	TopicID   id.TopicID
	Partition int32
	Err       *Error
	// Started is false until the queue has a position in the partition. Until then, only the log's
	// bounds are set.
	Started bool
	// Start is the lowest offset that is not finished. No offset from Next on was delivered yet.
	Start, Next             id.Offset
	LogStart, HighWatermark id.Offset
	// These count the unfinished records. Dead ones await their dead letters.
	Waiting, Locked, Delayed, Dead int64
	// OldestAgeMillis is the age of the batch that holds Start; -1 if there is none, or it is unknown.
	OldestAgeMillis int64
	// These count records since the queue started in the partition.
	Delivered, Accepted, Released, Expired, Rejected, Exhausted, DeadLettered, Trimmed, Redriven int64
	// Limit names the limit that keeps the queue from delivering more. Problem says why dead letters
	// cannot be written. Both are usually empty.
	Limit, Problem string
	// Unfinished lists the unfinished offsets below Next, if the request asked for detail.
	Unfinished []OffsetSpan
	// Schedule is nil unless the queue is scheduled, or still holds records back.
	Schedule *QueueSchedule
	// Kept counts the exhausted records that the queue keeps for a redrive, because it has no dead-letter
	// topic. They are not unfinished. KeptOffsets lists them, if the request asked for that.
	Kept        int64
	KeptOffsets []OffsetSpan
	// Delays lists those of Unfinished that wait for a retry, if the request asked for KeptOffsets.
	Delays []QueueDelay
	// Blocked is set if an open transaction hides the queue's next records.
	Blocked bool
}

// Uncounted returns how many offsets the counts omit because the queue has not started in the partition.
// Where it will start decides how many of them it delivers.
func (p *QueuePartition) Uncounted() int64 {
	if p.Started || p.Err != nil {
		return 0
	}
	return max(0, int64(p.HighWatermark-p.LogStart))
}

// OffsetSpan is the offsets from First to below Next.
type OffsetSpan struct{ First, Next id.Offset }

// ResetTo selects the position of a reset. It is encoded as a string.
type ResetTo uint8

// The positions.
const (
	ResetEarliest ResetTo = iota // "earliest": the log start
	ResetLatest                  // "latest": the end of the log
	ResetOffset                  // "offset": an offset, clamped to the log's bounds
	ResetTime                    // "time": the first record at or after a time
)

var resetToNames = []string{"earliest", "latest", "offset", "time"}

// String returns the name used on the wire.
func (t ResetTo) String() string { return resetToNames[t] }

// ResetQueueRequest moves a queue: records before the position are finished, and all others are
// delivered again. It is rejected while records are locked or Kafka share consumers are members.
type ResetQueueRequest struct {
	Queue      string
	Topic      string  // empty: all topics of the queue
	Partitions []int32 // of Topic; empty: all
	To         ResetTo
	Offset     id.Offset    // for ResetOffset
	Time       id.Timestamp // for ResetTime
	// Unfinished lists offsets below the position that are delivered again too, in ascending order. It
	// needs ResetOffset and exactly one partition.
	Unfinished []OffsetSpan
	DryRun     bool // only return the positions
	// MirrorOnly rejects the request unless its topics are mirrors that are not cut over.
	MirrorOnly bool
	// Zones locates scheduled records below the position, in ascending order. It has the needs of
	// Unfinished. Brokers of earlier releases ignore it, so check that the feature level is at least 29.
	Zones []QueueZone
	// KeptOffsets lists dead records below the position that the queue keeps, in addition to those that it
	// has there; in a mirror, in their place. It has the needs of Zones, but with feature level 31.
	KeptOffsets []OffsetSpan
	// Delays lists those of Unfinished that wait for a retry. It has the needs of KeptOffsets.
	Delays []QueueDelay
}

// ResetQueueResponse has a result for each partition, ordered by topic and number.
type ResetQueueResponse struct {
	Partitions []ResetPartition
}

// ResetPartition is the result of a reset in one partition.
type ResetPartition struct {
	Topic     string
	Partition int32
	Err       *Error
	Before    id.Offset // the previous start; NoOffset if the queue had not started
	Offset    id.Offset // the new start
}

// Missing selects what a redrive does with a dead letter whose original record is gone from the
// log. It is encoded as a string.
type Missing uint8

// The choices.
const (
	MissingKeep    Missing = iota // "keep": count the letter, and keep it for a later redrive
	MissingCopy                   // "copy": produce the letter's copy of the record, unless the topic is compacted
	MissingDiscard                // "discard": count the letter, and never redrive it
)

var missingNames = []string{"keep", "copy", "discard"}

// String returns the name used on the wire.
func (m Missing) String() string { return missingNames[m] }

// RedriveQueueRequest is one bounded step of a redrive, which makes the originals of a queue's dead
// letters available again. The client repeats it with each response's Cursor until Done is set.
type RedriveQueueRequest struct {
	Queue   string
	Missing Missing
	Cursor  []RedriveRange // empty for the first step
}

// RedriveRange is the dead letters of one partition that a redrive has yet to read. End is fixed by
// the first step, so that a redrive ends even if its records fail again.
type RedriveRange struct {
	Partition int32
	Next, End id.Offset
	// TopicID is 0 for the dead-letter topic. Otherwise the range has records of that topic which the
	// queue keeps.
	TopicID id.TopicID
}

// RedriveQueueResponse is the result of one step. The counts are valid even if Err is set.
type RedriveQueueResponse struct {
	DeadLetterTopic string // empty if the queue has none
	Cursor          []RedriveRange
	Done            bool
	// Err is why the step stopped early. After CodeQueueLimit, the same Cursor works again once
	// workers have finished some records.
	Err      *Error
	Redriven int64 // originals that are available again
	Copied   int64 // records that were produced from their letters
	Missing  int64 // letters whose original is gone, and that were not copied
	// Skipped counts letters whose original is unfinished anyway.
	Skipped int64
	// Compacted counts those of the Missing letters whose topic is compacted. They are never copied,
	// because a copy could replace a newer value or restore a deleted key.
	Compacted int64
}

// DeleteQueueRequest deletes a queue with its settings, or only its state in some topics. It is
// rejected while Kafka share consumers are members. The dead-letter topic stays.
type DeleteQueueRequest struct {
	Queue  string
	Topics []string // empty: the whole queue
	Force  bool     // delete it even if records are locked or scheduled, or partitions are unavailable
}

// DeleteQueueResponse is empty.
type DeleteQueueResponse struct{}

// API returns APICreateQueue.
func (*CreateQueueRequest) API() API { return APICreateQueue }

// API returns APICreateQueue.
func (*CreateQueueResponse) API() API { return APICreateQueue }

// API returns APIAlterQueue.
func (*AlterQueueRequest) API() API { return APIAlterQueue }

// API returns APIAlterQueue.
func (*AlterQueueResponse) API() API { return APIAlterQueue }

// API returns APIListQueues.
func (*ListQueuesRequest) API() API { return APIListQueues }

// API returns APIListQueues.
func (*ListQueuesResponse) API() API { return APIListQueues }

// API returns APIDescribeQueue.
func (*DescribeQueueRequest) API() API { return APIDescribeQueue }

// API returns APIDescribeQueue.
func (*DescribeQueueResponse) API() API { return APIDescribeQueue }

// API returns APIResetQueue.
func (*ResetQueueRequest) API() API { return APIResetQueue }

// API returns APIResetQueue.
func (*ResetQueueResponse) API() API { return APIResetQueue }

// API returns APIRedriveQueue.
func (*RedriveQueueRequest) API() API { return APIRedriveQueue }

// API returns APIRedriveQueue.
func (*RedriveQueueResponse) API() API { return APIRedriveQueue }

// API returns APIDeleteQueue.
func (*DeleteQueueRequest) API() API { return APIDeleteQueue }

// API returns APIDeleteQueue.
func (*DeleteQueueResponse) API() API { return APIDeleteQueue }
