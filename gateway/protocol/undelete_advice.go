package protocol

import "troupe/partitions/id"

// UndeleteAdvice lists the consumers that can skip records after an undeletion.
type UndeleteAdvice struct {
	// Rewind has the groups that may have lost their positions, with their offsets from before the change.
	Rewind []GroupReset
	// Uncommitted has the groups that lack a commit in some partitions, with the ends of those before the change.
	Uncommitted []GroupReset
	// Disconnected describes the readers of another topic of the name whose connections have closed.
	Disconnected string
	// FormerGroups and FormerReaders have used the former name of a topic that has got a new one.
	FormerGroups  []string
	FormerReaders string
	// Incomplete says why something may be missing, or is empty.
	Incomplete string
	// Streams has the Kafka Streams applications whose state depends on another topic of the name.
	Streams []StreamsApplication
	Deleted id.Timestamp // when the topic was deleted; 0 unless another has had the name since
	// Queues has those that read a later topic of the name and not this one, with its ends before the change.
	Queues []GroupReset
	// Newer has the IDs, as text, of later topics of the name that are deleted too.
	Newer []string
}

// Values of StreamsApplication.Use.
const (
	StreamsChangelog   = "changelog"
	StreamsRepartition = "repartition"
	StreamsInput       = "input"
)

// StreamsApplication is a Kafka Streams application that has used another topic of a name.
type StreamsApplication struct {
	Group string
	// Use is what the topic is to the application.
	Use string
	// Processed has, for each partition of the replaced topic, the offset below which it is known to have
	// processed all records. It is empty for a changelog, and as GroupReset.Offsets is.
	Processed []id.Offset
}

// GroupReset has offsets to which a group can be reset.
type GroupReset struct {
	Group string
	// Offsets is empty if the user may not describe the group and the topic, or if the response is full.
	Offsets []OffsetCommit
}

func (m *UndeleteAdvice) layout() []field {
	return []field{
		listField("rewind", &m.Rewind, maxResponseItems), listField("uncommitted", &m.Uncommitted, maxResponseItems),
		textField("disconnected", &m.Disconnected), textsField("former_groups", &m.FormerGroups, maxResponseItems),
		textField("former_readers", &m.FormerReaders), textField("incomplete", &m.Incomplete),
		listField("streams", &m.Streams, maxResponseItems), intField("deleted", &m.Deleted, 0),
		listField("queues", &m.Queues, maxResponseItems), textsField("newer", &m.Newer, maxResponseItems),
	}
}

func (m *StreamsApplication) layout() []field {
	return []field{
		textField("group", &m.Group), textField("use", &m.Use),
		sliceField("processed", &m.Processed, maxResponseItems, func(w *writer, o id.Offset) { w.int(int64(o)) },
			(*reader).offset),
	}
}

func (m *GroupReset) layout() []field {
	return []field{textField("group", &m.Group), listField("offsets", &m.Offsets, maxResponseItems)}
}
