package catalog

import (
	"cmp"
	"maps"
)

// ClusterDefaults returns the defaults of cluster settings that depend on how the cluster was created. It
// omits a setting that the feature level does not allow.
func (s *State) ClusterDefaults() map[string]string {
	switch {
	case s.Level < Undo:
		return nil
	case s.keepsDeleted:
		return map[string]string{DeletedTopicRetention: deletedSetting.Default}
	}
	return map[string]string{DeletedTopicRetention: "0"}
}

// SettingsOfCopy returns the cluster settings with which a target behaves like its source: those that the
// source has set, and those whose ClusterDefaults differ.
func SettingsOfCopy(set, sourceDefaults, targetDefaults map[string]string) map[string]string {
	settings := map[string]string{}
	period := cmp.Or(sourceDefaults[DeletedTopicRetention], "0")
	if own, allowed := targetDefaults[DeletedTopicRetention]; allowed && own != period {
		settings[DeletedTopicRetention] = period
	}
	maps.Copy(settings, set)
	return settings
}
