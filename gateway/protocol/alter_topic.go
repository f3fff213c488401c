package protocol

import "troupe/partitions/id"

// AlterTopicRequest asks for other settings of a topic. What it does not name stays as it is.
type AlterTopicRequest struct {
	Topic    string
	TopicID  id.TopicID        // the life of the name that is meant; 0: whichever there is
	Settings map[string]string // name to value as people write it: "max.message.bytes" to "1MiB"
	Unset    []string          // names that follow their defaults again
}

// AlterTopicResponse answers once the broker asked follows the new settings.
type AlterTopicResponse struct {
	TopicID  id.TopicID
	Settings map[string]string // all that somebody chose for the topic, in canonical form
	// SettingsHidden reports that an ACL denies the user the describe-configs permission on the
	// topic. Settings then holds only the settings that the request has set.
	SettingsHidden bool
}

// API returns APIAlterTopic.
func (*AlterTopicRequest) API() API { return APIAlterTopic }

// API returns APIAlterTopic.
func (*AlterTopicResponse) API() API { return APIAlterTopic }

func (m *AlterTopicRequest) layout() []field {
	return []field{
		textField("topic", &m.Topic).required(),
		topicIDField(&m.TopicID),
		settingsField("settings", &m.Settings),
		textsField("unset", &m.Unset, MaxSettings),
	}
}

func (m *AlterTopicRequest) encode(w *writer) { w.put(m.layout()) }
func (m *AlterTopicRequest) decode(r *reader) { readStruct(r, m) }

func (m *AlterTopicResponse) layout() []field {
	return []field{
		topicIDField(&m.TopicID),
		settingsField("settings", &m.Settings),
		boolField("settings_hidden", &m.SettingsHidden),
	}
}

func (m *AlterTopicResponse) encode(w *writer) { w.put(m.layout()) }
func (m *AlterTopicResponse) decode(r *reader) { readStruct(r, m) }
