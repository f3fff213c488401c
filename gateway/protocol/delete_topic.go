package protocol

import "troupe/partitions/id"

// DeleteTopicRequest deletes a topic and all its records.
type DeleteTopicRequest struct {
	Topic   string
	TopicID id.TopicID // expected topic id, or 0 for any
	Purge   bool       // erase it even if the cluster keeps deleted topics
}

// DeleteTopicResponse is sent once the responding broker has applied the deletion.
type DeleteTopicResponse struct {
	TopicID id.TopicID
}

// API returns APIDeleteTopic.
func (*DeleteTopicRequest) API() API { return APIDeleteTopic }

// API returns APIDeleteTopic.
func (*DeleteTopicResponse) API() API { return APIDeleteTopic }

func (m *DeleteTopicRequest) layout() []field {
	return []field{textField("topic", &m.Topic).required(), topicIDField(&m.TopicID), boolField("purge", &m.Purge)}
}

func (m *DeleteTopicRequest) encode(w *writer) { w.put(m.layout()) }
func (m *DeleteTopicRequest) decode(r *reader) { readStruct(r, m) }

func (m *DeleteTopicResponse) layout() []field {
	return []field{topicIDField(&m.TopicID)}
}

func (m *DeleteTopicResponse) encode(w *writer) { w.put(m.layout()) }
func (m *DeleteTopicResponse) decode(r *reader) { readStruct(r, m) }
