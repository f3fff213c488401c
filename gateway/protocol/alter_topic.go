package protocol

import "troupe/partitions/id"

// AlterTopicRequest changes a topic's settings. Settings that it does not name are unchanged.
type AlterTopicRequest struct {
	Topic    string
	TopicID  id.TopicID        // expected topic id, or 0 for any
	Settings map[string]string // values may have units, as in "max.message.bytes": "1MiB"
	Unset    []string          // settings to reset to their defaults
	// FromSource marks a change that a restore or a mirror copies from its source. If an administrator
	// sends it, the protection of a topic in the phase RestoreLoading does not apply.
	FromSource bool
	// RetentionFloor, if positive, makes a topic in that phase inherit its retention.ms, and at least this value.
	RetentionFloor int64
}

// AlterTopicResponse is sent once the responding broker has applied the new settings.
type AlterTopicResponse struct {
	TopicID  id.TopicID
	Settings map[string]string // all explicit settings of the topic, in canonical form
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
		boolField("from_source", &m.FromSource),
		intField("retention_floor", &m.RetentionFloor, 0),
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
