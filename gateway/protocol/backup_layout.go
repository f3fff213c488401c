package protocol

import "bytes"

func (m *ExportMetadataRequest) layout() []field {
	return []field{boolField("credentials", &m.Credentials)}
}

func (m *ExportMetadataResponse) layout() []field {
	return []field{
		hexField("cluster", &m.Cluster), settingsField("settings", &m.Settings),
		listField("topics", &m.Topics, maxResponseItems), listField("groups", &m.Groups, maxResponseItems),
		listField("users", &m.Users, maxSecurityItems), listField("rules", &m.Rules, maxSecurityItems),
		listField("revocations", &m.Revocations, maxSecurityItems), listField("quotas", &m.Quotas, maxSecurityItems),
		listField("retired_mirrors", &m.RetiredMirrors, maxResponseItems),
		settingsField("default_settings", &m.DefaultSettings),
		listField("copied_rules", &m.CopiedRules, maxSecurityItems), listField("copied_users", &m.CopiedUsers, maxSecurityItems),
		boolField("open_until_first_user", &m.OpenUntilFirstUser),
	}
}

func (m *RetiredMirror) layout() []field {
	return []field{textField("topic", &m.Topic), hexField("backup", &m.Backup)}
}

func (m *ExportedTopic) layout() []field {
	return []field{
		textField("topic", &m.Topic).required(), topicIDField(&m.TopicID), intField("created", &m.Created, 0),
		intField("partitions", &m.Partitions, 0).required(), settingsField("settings", &m.Settings),
		settingsField("inherited_settings", &m.Inherited), intField("level", &m.Level, 0),
		boolField("inherits_retention", &m.InheritsRetention), boolField("legacy_policy", &m.LegacyPolicy),
		hexField("backup", &m.Backup), textField("phase", &m.Phase), boolField("mirror", &m.Mirror),
	}
}

func (m *ExportedGroup) layout() []field {
	return append([]field{textField("group", &m.Group).required(), settingsField("settings", &m.Settings)}, m.ChosenBy.layout()...)
}

func (m *ExportedUser) layout() []field {
	salts := valueField("salts", &m.Salts, (*writer).copied, func(r *reader) []byte { return bytes.Clone(r.bin()) })
	salts.omit = func() bool { return len(m.Salts) == 0 }
	return []field{textField("user", &m.User).required(), listField("credentials", &m.Credentials, MaxCredentials), salts}
}

func (m *StoredCredential) layout() []field {
	return []field{
		textField("mechanism", &m.Mechanism).required(), intField("iterations", &m.Iterations, 0).required(),
		bytesField("salt", &m.Salt).required(), bytesField("stored_key", &m.StoredKey).required(),
		bytesField("server_key", &m.ServerKey).required(),
	}
}

func (m *RestoreUserRequest) layout() []field {
	return append(m.ExportedUser.layout(), hexField("source", &m.Source))
}

func (m *RestoreUserResponse) layout() []field {
	return []field{boolField("kept", &m.Kept)}
}

func (m *RestoreTopicResponse) layout() []field {
	return []field{topicIDField(&m.TopicID), textField("phase", &m.Phase)}
}

func (m *RestoreRecordsRequest) layout() []field {
	return []field{
		textField("topic", &m.Topic).required(), topicIDField(&m.TopicID).required(),
		intField("partition", &m.Partition, 0).required(), intField("from", &m.From, 0), intField("next", &m.Next, 0),
		batchesField(&m.Batches, MaxRestoreBatches),
	}
}

func (m *RestoreRecordsResponse) layout() []field {
	return []field{intField("high_watermark", &m.HighWatermark, 0)}
}

func (m *AdvanceRestoreRequest) layout() []field {
	return []field{textField("topic", &m.Topic).required(), topicIDField(&m.TopicID), textField("phase", &m.Phase).required()}
}

// API returns APIExportMetadata.
func (*ExportMetadataRequest) API() API { return APIExportMetadata }

func (m *ExportMetadataRequest) encode(w *writer) { w.put(m.layout()) }
func (m *ExportMetadataRequest) decode(r *reader) { readStruct(r, m) }

// API returns APIExportMetadata.
func (*ExportMetadataResponse) API() API { return APIExportMetadata }

func (m *ExportMetadataResponse) encode(w *writer) { w.put(m.layout()) }
func (m *ExportMetadataResponse) decode(r *reader) { readStruct(r, m) }

// API returns APIRestoreUser.
func (*RestoreUserRequest) API() API { return APIRestoreUser }

func (m *RestoreUserRequest) encode(w *writer) { w.put(m.layout()) }
func (m *RestoreUserRequest) decode(r *reader) { readStruct(r, m) }

// API returns APIRestoreUser.
func (*RestoreUserResponse) API() API { return APIRestoreUser }

func (m *RestoreUserResponse) encode(w *writer) { w.put(m.layout()) }
func (m *RestoreUserResponse) decode(r *reader) { readStruct(r, m) }

// API returns APIRestoreGroup.
func (*RestoreGroupRequest) API() API { return APIRestoreGroup }

func (m *RestoreGroupRequest) encode(w *writer) { w.put(m.layout()) }
func (m *RestoreGroupRequest) decode(r *reader) { readStruct(r, m) }

// API returns APIRestoreGroup.
func (*RestoreGroupResponse) API() API { return APIRestoreGroup }

func (*RestoreGroupResponse) encode(w *writer) { w.put(nil) }
func (*RestoreGroupResponse) decode(r *reader) { r.get(nil) }

// API returns APIRestoreTopic.
func (*RestoreTopicRequest) API() API { return APIRestoreTopic }

func (m *RestoreTopicRequest) encode(w *writer) { w.put(m.layout()) }
func (m *RestoreTopicRequest) decode(r *reader) { readStruct(r, m) }

// API returns APIRestoreTopic.
func (*RestoreTopicResponse) API() API { return APIRestoreTopic }

func (m *RestoreTopicResponse) encode(w *writer) { w.put(m.layout()) }
func (m *RestoreTopicResponse) decode(r *reader) { readStruct(r, m) }

// API returns APIRestoreRecords.
func (*RestoreRecordsRequest) API() API { return APIRestoreRecords }

func (m *RestoreRecordsRequest) encode(w *writer) { w.put(m.layout()) }
func (m *RestoreRecordsRequest) decode(r *reader) { readStruct(r, m) }

// API returns APIRestoreRecords.
func (*RestoreRecordsResponse) API() API { return APIRestoreRecords }

func (m *RestoreRecordsResponse) encode(w *writer) { w.put(m.layout()) }
func (m *RestoreRecordsResponse) decode(r *reader) { readStruct(r, m) }

// API returns APIAdvanceRestore.
func (*AdvanceRestoreRequest) API() API { return APIAdvanceRestore }

func (m *AdvanceRestoreRequest) encode(w *writer) { w.put(m.layout()) }
func (m *AdvanceRestoreRequest) decode(r *reader) { readStruct(r, m) }

// API returns APIAdvanceRestore.
func (*AdvanceRestoreResponse) API() API { return APIAdvanceRestore }

func (*AdvanceRestoreResponse) encode(w *writer) { w.put(nil) }
func (*AdvanceRestoreResponse) decode(r *reader) { r.get(nil) }
