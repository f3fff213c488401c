package kafka

import (
	"maps"
	"slices"

	"troupe/partitions/catalog"
)

// A topic from before catalog.KafkaParity may encode cleanup.policy in retention.bytes. It keeps that
// encoding until a user chooses its policy: see partitions/catalog/legacy_policy.go.

// choosesPolicy reports whether a request decides the cleanup policy of a topic. An AlterConfigs
// must repeat every setting, so repeating the policy that it was shown decides nothing.
func (a alteration) choosesPolicy(command catalog.AlterTopic, own map[string]string) bool {
	policy, set := command.Set[catalog.CleanupPolicy]
	if set && a.replace {
		items := slices.Compact(slices.Sorted(slices.Values(catalog.SplitList(policy))))
		return !slices.Equal(items, catalog.SplitList(own[catalog.CleanupPolicy]))
	}
	return set || slices.Contains(command.Unset, catalog.CleanupPolicy)
}

// keepLegacyPolicy rewrites a command so that it leaves the topic in the legacy encoding.
func keepLegacyPolicy(command *catalog.AlterTopic, t *catalog.Topic) error {
	wanted := t.KafkaSettings()
	for _, name := range command.Unset {
		delete(wanted, name)
	}
	maps.Copy(wanted, command.Set)
	stored, err := catalog.LegacySettings(wanted)
	if err != nil {
		return err
	}
	command.Set, command.Unset = stored, nil
	for _, name := range slices.Sorted(maps.Keys(t.Settings)) {
		if _, stays := stored[name]; !stays && name != replicasSetting {
			command.Unset = append(command.Unset, name)
		}
	}
	return nil
}
