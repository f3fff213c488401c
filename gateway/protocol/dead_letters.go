package protocol

import (
	"bytes"
	"cmp"
	"slices"

	"troupe/partitions/id"
)

// Limits of the requests for dead letters.
const (
	// MaxDeadLetters is the max number of dead letters in a response.
	MaxDeadLetters = 1000
	// MaxDeadLetterBytes is the max for ListDeadLettersRequest.ValueBytes.
	MaxDeadLetterBytes = 1 << 20
	// MaxLetterRanges is the max length of a cursor.
	MaxLetterRanges = maxRedriveRanges
)

// ListDeadLettersRequest is one bounded step of listing the dead letters that no redrive has covered,
// oldest first in each partition of the dead-letter topic. It changes nothing, and so is also the dry
// run of a redrive. For a queue without a dead-letter topic, it lists the records that the queue keeps,
// in the order of their offsets. The client repeats it with each response's Cursor until Done is set.
type ListDeadLettersRequest struct {
	Queue string
	// Missing is the choice for which DeadLetter.Outcome is computed.
	Missing Missing
	// Cursor selects dead letters, in ascending order. If it is empty, all of them are listed.
	Cursor []RedriveRange
	// Limit is the max number of dead letters in the response; 0 means MaxDeadLetters.
	Limit int32
	// ValueBytes is the length to which keys and values are truncated.
	ValueBytes int32
}

// ListDeadLettersResponse is the result of one step. Letters can be empty although Done is not set.
type ListDeadLettersResponse struct {
	DeadLetterTopic string
	Cursor          []RedriveRange
	Done            bool
	Letters         []DeadLetter
}

// DeadLetter describes a record that a queue has rejected or exhausted.
type DeadLetter struct {
	// LetterPartition and LetterOffset locate the dead letter in the dead-letter topic.
	LetterPartition int32
	LetterOffset    id.Offset
	// Time is when the dead letter was written.
	Time id.Timestamp
	// Topic, Partition and Offset locate the original record.
	Topic      string
	Partition  int32
	Offset     id.Offset
	Deliveries int32
	Reason     string
	// Copy says how much of the original the dead letter holds: complete, disabled, too-large or deleted.
	Copy string
	// Key and Value may be truncated. KeySize and ValueSize are their full sizes, or -1 for null.
	Key, Value         []byte
	KeySize, ValueSize int32
	// Outcome is what a redrive would do now. Err is the cause of RedriveUnknown.
	Outcome RedriveOutcome
	Err     *Error
	// KeySchema and ValueSchema are the values of the copy's schema ID headers, if it has any.
	KeySchema, ValueSchema []byte
	// LetterTopicID is set for a record that the queue keeps. LetterPartition and LetterOffset then locate
	// the original in that topic, Copy is complete or deleted, and Time is when the record died. After a
	// restore or a failover to a standby, Time is NoTimestamp and Deliveries is 0.
	LetterTopicID id.TopicID
}

// RedriveOutcome is what a redrive does with a dead letter. It is encoded as a string.
type RedriveOutcome uint8

// The outcomes.
const (
	RedriveUnknown   RedriveOutcome = iota // "unknown": the original's partition could not be read
	RedriveOriginal                        // "redrive": the original becomes available again
	RedriveCopy                            // "copy": the original is gone, and its copy is produced
	RedriveMissing                         // "missing": the original is gone
	RedriveCompacted                       // "compacted": the original is gone, and its topic takes no copies
	RedriveSkip                            // "skip": the original is unfinished, or the queue no longer reads its topic
)

var redriveOutcomeNames = []string{"unknown", "redrive", "copy", "missing", "compacted", "skip"}

// String returns the name used on the wire.
func (o RedriveOutcome) String() string { return redriveOutcomeNames[o] }

// RedriveLettersRequest is like RedriveQueueRequest, but covers only the dead letters in Cursor. All
// others stay pending. It is a separate API because an older broker would ignore a new key, and
// redrive everything.
type RedriveLettersRequest struct {
	Queue   string
	Missing Missing
	// Discard marks the dead letters as covered without redriving their records.
	Discard bool
	// Cursor selects dead letters, in ascending order.
	Cursor []RedriveRange
}

// RedriveLettersResponse is the result of one step. Its Cursor holds the remaining dead letters.
type RedriveLettersResponse struct {
	RedriveQueueResponse
	Discarded int64
}

// LetterRanges returns the cursor that selects the given dead letters.
func LetterRanges(letters []DeadLetter) []RedriveRange {
	all := make([]RedriveRange, len(letters))
	for i := range letters {
		l := &letters[i]
		all[i] = RedriveRange{Partition: l.LetterPartition, Next: l.LetterOffset, End: l.LetterOffset + 1, TopicID: l.LetterTopicID}
	}
	slices.SortFunc(all, func(a, b RedriveRange) int {
		return cmp.Or(a.ComparePartition(b), cmp.Compare(a.Next, b.Next))
	})
	merged := all[:0]
	for _, r := range all {
		if n := len(merged); n > 0 && merged[n-1].ComparePartition(r) == 0 && merged[n-1].End >= r.Next {
			merged[n-1].End = r.End
		} else {
			merged = append(merged, r)
		}
	}
	return merged
}

// ComparePartition orders the ranges of a cursor by their topics and partitions.
func (r RedriveRange) ComparePartition(other RedriveRange) int {
	return cmp.Or(cmp.Compare(r.TopicID, other.TopicID), cmp.Compare(r.Partition, other.Partition))
}

// API returns APIListDeadLetters.
func (*ListDeadLettersRequest) API() API { return APIListDeadLetters }

// API returns APIListDeadLetters.
func (*ListDeadLettersResponse) API() API { return APIListDeadLetters }

// API returns APIRedriveLetters.
func (*RedriveLettersRequest) API() API { return APIRedriveLetters }

// API returns APIRedriveLetters.
func (*RedriveLettersResponse) API() API { return APIRedriveLetters }

func (m *ListDeadLettersRequest) layout() []field {
	return []field{
		queueField(&m.Queue), wordField("missing", &m.Missing, missingNames),
		listField("cursor", &m.Cursor, MaxLetterRanges), rangeField("limit", &m.Limit, 0, MaxDeadLetters),
		rangeField("value_bytes", &m.ValueBytes, 0, MaxDeadLetterBytes),
	}
}

func (m *ListDeadLettersResponse) layout() []field {
	return []field{
		textField("dead_letter_topic", &m.DeadLetterTopic), listField("cursor", &m.Cursor, MaxLetterRanges),
		boolField("done", &m.Done), listField("letters", &m.Letters, MaxDeadLetters),
	}
}

func (l *DeadLetter) layout() []field {
	owned := func(r *reader) []byte { return bytes.Clone(r.bin()) }
	return []field{
		intField("letter_partition", &l.LetterPartition, 0), intField("letter_offset", &l.LetterOffset, 0),
		timeField("time", &l.Time), textField("topic", &l.Topic), intField("partition", &l.Partition, 0),
		intField("offset", &l.Offset, 0), intField("deliveries", &l.Deliveries, 0), textField("reason", &l.Reason),
		textField("copy", &l.Copy), valueField("key", &l.Key, (*writer).copied, owned),
		valueField("value", &l.Value, (*writer).copied, owned), intField("key_size", &l.KeySize, -1),
		intField("value_size", &l.ValueSize, -1), wordField("outcome", &l.Outcome, redriveOutcomeNames),
		errorField(&l.Err), valueField("key_schema", &l.KeySchema, (*writer).copied, owned),
		valueField("value_schema", &l.ValueSchema, (*writer).copied, owned),
		omitZero(uintField("letter_topic_id", &l.LetterTopicID), &l.LetterTopicID),
	}
}

func (m *RedriveLettersRequest) layout() []field {
	return []field{
		queueField(&m.Queue), wordField("missing", &m.Missing, missingNames), boolField("discard", &m.Discard),
		listField("cursor", &m.Cursor, MaxLetterRanges),
	}
}

func (m *RedriveLettersResponse) layout() []field {
	return append(m.RedriveQueueResponse.layout(), intField("discarded", &m.Discarded, 0))
}

func (m *ListDeadLettersRequest) encode(w *writer) { w.put(m.layout()) }
func (m *ListDeadLettersRequest) decode(r *reader) { readStruct(r, m) }

func (m *ListDeadLettersResponse) encode(w *writer) { w.put(m.layout()) }
func (m *ListDeadLettersResponse) decode(r *reader) { readStruct(r, m) }

func (m *RedriveLettersRequest) encode(w *writer) { w.put(m.layout()) }
func (m *RedriveLettersRequest) decode(r *reader) { readStruct(r, m) }

func (m *RedriveLettersResponse) encode(w *writer) { w.put(m.layout()) }
func (m *RedriveLettersResponse) decode(r *reader) { readStruct(r, m) }
