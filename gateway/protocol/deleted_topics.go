package protocol

import "troupe/partitions/id"

// ListDeletedTopicsRequest lists the topics that can be undeleted.
type ListDeletedTopicsRequest struct {
	Topic string // only those of this name, or empty for all
}

// ListDeletedTopicsResponse has the deleted topics that the user may describe.
type ListDeletedTopicsResponse struct {
	Topics []DeletedTopic // in the order of their deletion; a name may repeat
	// UndeleteMillis is how long the cluster keeps a deleted topic at most.
	UndeleteMillis int64
}

// DeletedTopic is a topic that can be undeleted.
type DeletedTopic struct {
	Topic            string
	TopicID          id.TopicID
	Deleted, Expires id.Timestamp
	Partitions       int32
	Records          int64
	Bytes            int64     // on the disk of one replica of each partition
	Uncounted        int32     // unavailable partitions, which Records and Bytes leave out
	Nodes            []id.Node // the brokers that have replicas of it
	DeletedBy        string    // the user; empty without a login, or if it was not recorded
}

// UndeleteTopicRequest brings a deleted topic back.
type UndeleteTopicRequest struct {
	Topic   string
	TopicID id.TopicID // may be 0 if only one deleted topic has the name
	NewName string     // empty for the name that it had
	// AllowNewReaders accepts that clients which could not read the topic can read it afterwards.
	AllowNewReaders bool
	// Replace takes the name from a live topic that has it. That topic stays, as KeepAs or under a generated
	// name.
	Replace bool
	KeepAs  string
	// AllowSkips accepts that running consumers continue at their positions in another topic of the name.
	AllowSkips bool
}

// UndeleteTopicResponse is sent once the responding broker serves the topic.
type UndeleteTopicResponse struct {
	Topic   string // its name from now on
	TopicID id.TopicID
	Catalog id.Offset // as in CreateTopicResponse
	// Replaced is the new name of the topic that had the name, or empty.
	Replaced string
	// Consumers describes those that may continue at their positions in another topic, or is empty. Without
	// AllowSkips, they have started during the request.
	Consumers string
	// Unconfirmed counts the running brokers that have not confirmed that a name has changed its topic.
	Unconfirmed int32
	Advice      *UndeleteAdvice // nil from older brokers
}

// PurgeDeletedTopicRequest erases a deleted topic. It never affects a live one.
type PurgeDeletedTopicRequest struct {
	Topic   string
	TopicID id.TopicID // may be 0 if only one deleted topic has the name
}

// PurgeDeletedTopicResponse is sent once the topic can no longer be undeleted.
type PurgeDeletedTopicResponse struct {
	TopicID id.TopicID
}

func (m *DeletedTopic) layout() []field {
	return []field{
		textField("topic", &m.Topic), topicIDField(&m.TopicID),
		intField("deleted", &m.Deleted, 0), intField("expires", &m.Expires, 0),
		intField("partitions", &m.Partitions, 0), intField("records", &m.Records, 0),
		intField("bytes", &m.Bytes, 0), intField("uncounted", &m.Uncounted, 0), nodesField("nodes", &m.Nodes),
		textField("deleted_by", &m.DeletedBy),
	}
}

// API returns APIListDeletedTopics.
func (*ListDeletedTopicsRequest) API() API { return APIListDeletedTopics }

func (m *ListDeletedTopicsRequest) layout() []field {
	return []field{textField("topic", &m.Topic)}
}

func (m *ListDeletedTopicsRequest) encode(w *writer) { w.put(m.layout()) }
func (m *ListDeletedTopicsRequest) decode(r *reader) { readStruct(r, m) }

// API returns APIListDeletedTopics.
func (*ListDeletedTopicsResponse) API() API { return APIListDeletedTopics }

func (m *ListDeletedTopicsResponse) layout() []field {
	return []field{listField("topics", &m.Topics, maxResponseItems), intField("undelete_ms", &m.UndeleteMillis, 0)}
}

func (m *ListDeletedTopicsResponse) encode(w *writer) { w.put(m.layout()) }
func (m *ListDeletedTopicsResponse) decode(r *reader) { readStruct(r, m) }

// API returns APIUndeleteTopic.
func (*UndeleteTopicRequest) API() API { return APIUndeleteTopic }

func (m *UndeleteTopicRequest) layout() []field {
	return []field{
		textField("topic", &m.Topic).required(), topicIDField(&m.TopicID),
		textField("new_name", &m.NewName), boolField("allow_new_readers", &m.AllowNewReaders),
		boolField("replace", &m.Replace), textField("keep_as", &m.KeepAs), boolField("allow_skips", &m.AllowSkips),
	}
}

func (m *UndeleteTopicRequest) encode(w *writer) { w.put(m.layout()) }
func (m *UndeleteTopicRequest) decode(r *reader) { readStruct(r, m) }

// API returns APIUndeleteTopic.
func (*UndeleteTopicResponse) API() API { return APIUndeleteTopic }

func (m *UndeleteTopicResponse) layout() []field {
	return []field{
		textField("topic", &m.Topic), topicIDField(&m.TopicID), intField("catalog", &m.Catalog, 0),
		textField("replaced", &m.Replaced), textField("consumers", &m.Consumers),
		intField("unconfirmed", &m.Unconfirmed, 0), optionalField("advice", &m.Advice),
	}
}

func (m *UndeleteTopicResponse) encode(w *writer) { w.put(m.layout()) }
func (m *UndeleteTopicResponse) decode(r *reader) { readStruct(r, m) }

// API returns APIPurgeDeletedTopic.
func (*PurgeDeletedTopicRequest) API() API { return APIPurgeDeletedTopic }

func (m *PurgeDeletedTopicRequest) layout() []field {
	return []field{textField("topic", &m.Topic).required(), topicIDField(&m.TopicID)}
}

func (m *PurgeDeletedTopicRequest) encode(w *writer) { w.put(m.layout()) }
func (m *PurgeDeletedTopicRequest) decode(r *reader) { readStruct(r, m) }

// API returns APIPurgeDeletedTopic.
func (*PurgeDeletedTopicResponse) API() API { return APIPurgeDeletedTopic }

func (m *PurgeDeletedTopicResponse) layout() []field {
	return []field{topicIDField(&m.TopicID)}
}

func (m *PurgeDeletedTopicResponse) encode(w *writer) { w.put(m.layout()) }
func (m *PurgeDeletedTopicResponse) decode(r *reader) { readStruct(r, m) }
