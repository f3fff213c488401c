package catalog

import (
	"fmt"
	"maps"

	"troupe/partitions/batch"
)

// KeyIndex is the topic setting that turns on the index by key. Its value names the partitioner.
const KeyIndex = "key.index"

// keyIndexSettings are not settings of Kafka, so Topic.Values lists them only if they are set.
var keyIndexSettings = []Setting{
	choice(KeyIndex, "whether records can be read and appended by key, and the partitioner by which all producers must "+
		"then place keys; such a topic inherits no retention or cleanup policy, and keeps its partition count; "+
		"listed only if it is set", append([]string{batch.Partitioner(0).String()}, batch.PartitionerNames()...)...).
		addedAt(SafeDefaults),
}

// KeyPartitioner returns the value of KeyIndex, or 0 if the topic has no index.
func (t *Topic) KeyPartitioner() batch.Partitioner {
	name, ok := t.Settings[KeyIndex]
	if !ok {
		return 0
	}
	p, _ := batch.ParsePartitioner(name) // it fails for none
	return p
}

// Indexed reports whether the topic has an index by key.
func (t *Topic) Indexed() bool { return t.KeyPartitioner() != 0 }

// KeyPlacement returns where the keys of an indexed topic belong, and the zero value for another topic.
func (t *Topic) KeyPlacement() batch.Placement {
	if p := t.KeyPartitioner(); p != 0 {
		return batch.Placement{Partitioner: p, Partitions: int32(len(t.Partitions))}
	}
	return batch.Placement{}
}

// MayMisplaceKeys reports whether an indexed topic may have records whose partition no gateway has checked.
func (t *Topic) MayMisplaceKeys() bool {
	return len(t.Partitions) > 1 && (t.KeyIndexChanges > 0 || t.Restore.Phase != NotRestored)
}

// inherited returns the value that the cluster supplies for a setting. A key whose records have expired looks
// new, so an indexed topic deletes records only by settings of its own.
func (t *Topic) inherited(name string) (string, bool) {
	v, ok := t.Inherited[name]
	if ok && isRetention(name) && t.Indexed() {
		return "", false
	}
	return v, ok
}

// InheritedValues returns a copy of Inherited without the values that have no effect on an indexed topic.
func (t *Topic) InheritedValues() map[string]string {
	values := maps.Clone(t.Inherited)
	maps.DeleteFunc(values, func(name, _ string) bool { return isRetention(name) && t.Indexed() })
	return values
}

// checkKeyIndex rejects the settings that an index cannot be combined with.
func (t *Topic) checkKeyIndex() error {
	switch {
	case !t.Indexed():
		return nil
	case t.Tiered:
		return fmt.Errorf("%s cannot be combined with tiered storage, even if that was turned off, because each new "+
			"replica would have to download all records: %w", KeyIndex, ErrInvalidSetting)
	case t.AcceptsDeadLetters():
		return fmt.Errorf("%s cannot be combined with %s, because dead letters are not placed by their keys: %w",
			KeyIndex, DeadLettersEnable, ErrInvalidSetting)
	}
	return nil
}

// checkIndexRemoval rejects a change after which a formerly indexed topic deletes records by an inherited
// setting. A copy follows its source.
func (t *Topic) checkIndexRemoval(after *Topic) error {
	if !t.Indexed() || after.Indexed() || t.Restore.Phase == RestoreLoading {
		return nil
	}
	d := t.Tightening(after)
	for _, limit := range []struct {
		applies       bool
		name, keepAll string
	}{
		{d.Retention.ByAge, RetentionMillis, unlimited},
		{d.Retention.BySize, RetentionBytes, unlimited},
		{d.Compaction, CleanupPolicy, policyDelete},
	} {
		if _, own := after.Settings[limit.name]; limit.applies && !own {
			return fmt.Errorf("without %s, topic %q would inherit %s=%s and delete records; set %s on it too, to %s to "+
				"keep them: %w", KeyIndex, t.Name, limit.name, after.value(limit.name), limit.name, limit.keepAll, ErrInvalidSetting)
		}
	}
	return nil
}

// checkIndexAddition rejects an index that would end an inherited compaction, and so let retention delete the current
// value of a key.
func (t *Topic) checkIndexAddition(after *Topic) error {
	_, ownPolicy := after.Settings[CleanupPolicy]
	if t.Indexed() || !after.Indexed() || ownPolicy || !t.Compacted() || t.Restore.Phase == RestoreLoading {
		return nil
	}
	if _, hadPolicy := t.Settings[CleanupPolicy]; hadPolicy {
		return nil
	}
	if r := t.Tightening(after).Retention; r.ByAge || r.BySize {
		return fmt.Errorf("with %s, topic %q would no longer inherit %s=%s, and its own retention would delete records; "+
			"set %[3]s on it too: %[5]w", KeyIndex, t.Name, CleanupPolicy, t.value(CleanupPolicy), ErrInvalidSetting)
	}
	return nil
}

// checkIndexedGrowth rejects more partitions for an indexed topic. A copy follows its source.
func (t *Topic) checkIndexedGrowth() error {
	if !t.Indexed() || t.Restore.Phase == RestoreLoading {
		return nil
	}
	return fmt.Errorf("topic %q cannot get more partitions while it has %s, because the records of most keys would no "+
		"longer be found; copy them to a new topic instead: %w", t.Name, KeyIndex, ErrInvalidPartitions)
}

func (s *State) hasKeyIndexChanges() bool {
	for t := range s.StoredTopics() {
		if t.KeyIndexChanges != 0 {
			return true
		}
	}
	return false
}
