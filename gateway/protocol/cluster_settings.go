package protocol

// ClusterSettingsRequest reads the cluster-wide settings, after changing those that it names.
type ClusterSettingsRequest struct {
	Settings map[string]string // name to value, as people write it: "log.retention.ms" to "3d"
	Unset    []string          // names of settings that return to their defaults
}

// ClusterSettingsResponse is sent once the broker follows the new settings.
type ClusterSettingsResponse struct {
	Settings map[string]string // all that are set, in canonical form
}

// API returns APIClusterSettings.
func (*ClusterSettingsRequest) API() API { return APIClusterSettings }

// API returns APIClusterSettings.
func (*ClusterSettingsResponse) API() API { return APIClusterSettings }

func (m *ClusterSettingsRequest) encode(w *writer) {
	w.fields(2)
	w.putSettings(m.Settings)
	w.putStrings("unset", m.Unset)
}

func (m *ClusterSettingsRequest) decode(r *reader) {
	*m = ClusterSettingsRequest{}
	r.fields(func(key string) bool {
		switch key {
		case "settings":
			m.Settings = r.settings()
		case "unset":
			m.Unset = r.strings(MaxSettings)
		default:
			return false
		}
		return true
	})
}

func (m *ClusterSettingsResponse) encode(w *writer) {
	w.fields(1)
	w.putSettings(m.Settings)
}

func (m *ClusterSettingsResponse) decode(r *reader) {
	*m = ClusterSettingsResponse{}
	r.fields(func(key string) bool {
		if key != "settings" {
			return false
		}
		m.Settings = r.settings()
		return true
	})
}
