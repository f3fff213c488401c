package catalog

import (
	"fmt"
	"maps"

	"troupe/partitions"
)

// The settings that guard against deletion.
const (
	// DeletionProtection is the topic setting that rejects every change that would delete records.
	DeletionProtection = "deletion.protection"
	// DeleteTopicEnable is the cluster setting that, if false, rejects the deletion of any topic.
	DeleteTopicEnable = "delete.topic.enable"
)

// protectionSettings are not settings of Kafka, so Topic.Values lists them only if they are set.
var protectionSettings = []Setting{
	boolean(DeletionProtection, false, "whether the topic rejects its deletion, trims, and settings that would delete "+
		"more records; to lift it, set it to false and change nothing else; listed only if it is set").addedAt(Undo),
}

var deleteTopicSetting = boolean(DeleteTopicEnable, true, "whether topics can be deleted").addedAt(Undo)

// Tightening describes how a change of settings makes a topic delete records that it would have kept.
// It is the zero value if the change does not.
type Tightening struct {
	Retention partitions.Retention // only the limits that are new or lower
	// Compaction is set if compaction starts, or keeps superseded records or tombstones for less time.
	Compaction bool
	Discard    bool // the tiered records are deleted
}

// CanTighten reports whether a change of a topic setting can cause a Tightening.
func CanTighten(name string) bool {
	return isRetention(name) || name == minCompactionLag || name == deleteRetention ||
		name == RemoteStorageEnable || name == deleteOnDisable
}

// WithDefaults returns a copy of the topic that inherits from other cluster settings.
func (t *Topic) WithDefaults(cluster map[string]string) *Topic {
	changed := *t
	changed.Inherited = inheritedFrom(cluster).of(t)
	return &changed
}

// Tightening compares the topic's settings with those after a change. It includes the limits that a
// restore has suspended, because they apply once it is confirmed.
func (t *Topic) Tightening(after *Topic) (d Tightening) {
	effective := func(t Topic) partitions.Settings {
		t.Restore = RestoreState{}
		return t.Effective()
	}
	was, now := effective(*t), effective(*after)
	if now.Retention.ByAge && (!was.Retention.ByAge || now.Retention.Millis < was.Retention.Millis) {
		d.Retention.ByAge, d.Retention.Millis = true, now.Retention.Millis
	}
	if now.Retention.BySize && (!was.Retention.BySize || now.Retention.Bytes < was.Retention.Bytes) {
		d.Retention.BySize, d.Retention.Bytes = true, now.Retention.Bytes
	}
	d.Compaction = now.Compaction.Enabled && (!was.Compaction.Enabled ||
		now.Compaction.MinLag < was.Compaction.MinLag || now.Compaction.DeleteRetention < was.Compaction.DeleteRetention)
	d.Discard = now.Tiering.Discard && !was.Tiering.Discard
	return d
}

// Protected reports whether the topic has DeletionProtection.
func (t *Topic) Protected() bool { return t.isSet(DeletionProtection) }

// CheckUnprotected returns ErrProtected if the topic is protected.
func (t *Topic) CheckUnprotected() error {
	if t.Protected() {
		return t.errProtected("its records cannot be deleted")
	}
	return nil
}

func (t *Topic) errProtected(consequence string) error {
	return fmt.Errorf("topic %q is protected, so %s; to lift the protection, set %s=false on it and change nothing "+
		"else: %w", t.Name, consequence, DeletionProtection, ErrProtected)
}

// CheckProtection returns ErrProtected if the topic's protection forbids a change of its own or its
// inherited settings. A copy that is still loading follows its source, which has made this check;
// gateways stop other clients with CheckProtectedCopies.
func (t *Topic) CheckProtection(after *Topic) error {
	if !t.Protected() || t.Restore.Phase == RestoreLoading {
		return nil
	}
	return t.checkChange(after)
}

// IsProtectedCopy reports whether the topic is protected, and still loading from a backup or a cluster.
func (t *Topic) IsProtectedCopy() bool { return t.Restore.Phase == RestoreLoading && t.Protected() }

// CheckProtectedCopies returns ErrProtected if only the source of a protected copy may make this change.
// s must contain the topic.
func (c AlterTopic) CheckProtectedCopies(s *State) error {
	t := s.Topics.At(c.Topic)
	if !t.IsProtectedCopy() {
		return nil
	}
	after, err := t.altered(c.Set, c.Unset, s.Level)
	if err != nil {
		return err
	}
	return t.checkChange(after)
}

// CheckProtectedCopies is like AlterTopic.CheckProtectedCopies, for the defaults that copies inherit.
func (c AlterSettings) CheckProtectedCopies(s *State) error {
	if c.Scope != ScopeCluster || s.Level < Undo {
		return nil
	}
	settings, err := clusterTable.altered(s.ClusterSettings, c.Set, c.Unset, s.Level)
	if err != nil {
		return err
	}
	return s.checkProtectedTopics(settings, (*Topic).checkChange)
}

// checkChange returns ErrProtected for a change that protection forbids.
func (t *Topic) checkChange(after *Topic) error {
	switch d := t.Tightening(after); {
	case d.Retention.ByAge:
		return t.errProtected("it cannot keep records for less time")
	case d.Retention.BySize:
		return t.errProtected("it cannot keep fewer bytes")
	case d.Compaction:
		return t.errProtected("compaction cannot remove more of its records")
	case d.Discard:
		return t.errProtected("its tiered records cannot be deleted")
	}
	// Declarative tools reset every setting that their definition of the topic omits.
	lifted := maps.Clone(t.Settings)
	lifted[DeletionProtection] = "false"
	if !after.Protected() && !maps.Equal(after.Settings, lifted) {
		return t.errProtected(DeletionProtection + " cannot be reset, or changed together with other settings")
	}
	return nil
}

// checkProtectedTopics rejects cluster settings that would make a protected topic delete more.
func (s *State) checkProtectedTopics(settings map[string]string, check func(t, after *Topic) error) error {
	in := inheritedFrom(settings)
	for t := range s.Topics.Values() {
		if !t.Protected() {
			continue
		}
		changed := *t
		changed.Inherited = in.of(t)
		if err := check(t, &changed); err != nil {
			return fmt.Errorf("a topic without a value of its own inherits this default: %w", err)
		}
	}
	return nil
}

// CheckDeletionEnabled returns ErrDeletionDisabled if DeleteTopicEnable is false.
func (s *State) CheckDeletionEnabled() error {
	if s.ClusterSettings[DeleteTopicEnable] == "false" {
		return fmt.Errorf("topic deletion is disabled; to enable it, run `troupe cluster settings --set %s=true`: %w",
			DeleteTopicEnable, ErrDeletionDisabled)
	}
	return nil
}
