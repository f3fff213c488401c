package protocol

// ClusterSettingsRequest reads the cluster-wide settings, after changing those that it names.
type ClusterSettingsRequest struct {
	Settings map[string]string // values may have units, as in "log.retention.ms": "3d"
	Unset    []string          // names of settings that return to their defaults
	// FromSource is as in AlterTopicRequest. With it, an administrator needs no other permission to set
	// only deleted.topic.retention.ms.
	FromSource bool
}

// ClusterSettingsResponse is sent once the responding broker has applied the new settings.
type ClusterSettingsResponse struct {
	Settings map[string]string // all that are set, in canonical form
	// DefaultSettings has the defaults that depend on how the cluster was created.
	DefaultSettings map[string]string
}

// API returns APIClusterSettings.
func (*ClusterSettingsRequest) API() API { return APIClusterSettings }

// API returns APIClusterSettings.
func (*ClusterSettingsResponse) API() API { return APIClusterSettings }

func (m *ClusterSettingsRequest) layout() []field {
	return []field{
		settingsField("settings", &m.Settings),
		textsField("unset", &m.Unset, MaxSettings),
		boolField("from_source", &m.FromSource),
	}
}

func (m *ClusterSettingsRequest) encode(w *writer) { w.put(m.layout()) }
func (m *ClusterSettingsRequest) decode(r *reader) { readStruct(r, m) }

func (m *ClusterSettingsResponse) layout() []field {
	return []field{settingsField("settings", &m.Settings), settingsField("default_settings", &m.DefaultSettings)}
}

func (m *ClusterSettingsResponse) encode(w *writer) { w.put(m.layout()) }
func (m *ClusterSettingsResponse) decode(r *reader) { readStruct(r, m) }
