package catalog

import (
	"encoding/binary"
	"fmt"
	"maps"

	"troupe/partitions"
	"troupe/partitions/id"
)

// RestorePhase is how far a topic's restore from a backup has come. It only advances. The values
// are stored and never change.
type RestorePhase uint8

// The phases of a restore.
const (
	// NotRestored is the phase of a topic that was not created from a backup.
	NotRestored RestorePhase = iota
	// RestoreLoading rejects clients' writes and, except in a mirror, their reads. It suspends retention.
	RestoreLoading
	// RestoreLoaded serves clients, and still suspends retention.
	RestoreLoaded
	// RestoreConfirmed is an ordinary topic again.
	RestoreConfirmed
)

// RestoreState records which backup a topic was created from.
type RestoreState struct {
	Backup uint64 // the backup's random id; 0 exactly if Phase is NotRestored
	Phase  RestorePhase
	// Mirror reports that the topic is copied from a live cluster. Backup then identifies the source
	// topic, and the step to RestoreLoaded is the cut-over.
	Mirror bool
}

// SuspendsRetention reports whether an unconfirmed restore suspends the topic's retention.
func (r RestoreState) SuspendsRetention() bool {
	return r.Phase == RestoreLoading || r.Phase == RestoreLoaded
}

// Origin describes, in a CreateTopic, the topic that a backup was taken of.
type Origin struct {
	Backup       uint64
	Level        id.Level          // as Topic.Level
	LegacyPolicy bool              // as Topic.LegacyPolicy
	Inherited    map[string]string // as Topic.Inherited, in the cluster that was backed up
	Mirror       bool              // as RestoreState.Mirror; needs feature level Mirrors
}

// adopt makes a new topic behave as the original did. A setting whose value would change, because
// the two clusters have different defaults, is set on the topic.
func (o *Origin) adopt(t *Topic, level id.Level) error {
	if o.Backup == 0 || o.Level > level {
		return fmt.Errorf("cannot restore topic %q from backup %x: either the backup id is 0, or the backup's "+
			"feature level (%d) is above the cluster's: %w", t.Name, o.Backup, o.Level, ErrInvalidSetting)
	}
	inherited, err := canonical(o.Inherited, level)
	if err != nil {
		return err
	}
	t.Restore = RestoreState{Backup: o.Backup, Phase: RestoreLoading, Mirror: o.Mirror}
	t.Level, t.LegacyPolicy = o.Level, o.LegacyPolicy && hasSentinel(t.Settings)
	return t.keepInherited(inherited, level)
}

// keepInherited sets those settings on the topic whose values were different with what it once inherited.
func (t *Topic) keepInherited(inherited map[string]string, level id.Level) (err error) {
	original := *t
	original.Inherited = inherited
	settings := map[string]string{}
	maps.Copy(settings, t.Settings)
	for i := range topicTable {
		s := &topicTable[i]
		if s.Name == RetentionMillis && level >= SafeDefaults && t.keepsRetentionInherited(&original) {
			continue
		}
		if s.Synonym != "" && original.value(s.Name) != t.value(s.Name) {
			settings[s.Name] = original.value(s.Name)
		}
	}
	t.Settings, err = canonical(settings, level)
	return err
}

// decodeRestoreTopic reads the body of a command of kindRestoreTopic or kindMirrorTopic.
func decodeRestoreTopic(kind commandKind, r *reader) Command {
	c := decodeBody(kindCreateTopic, r).(CreateTopic)
	c.InheritsRetention = r.bool()
	c.Origin = &Origin{Backup: r.fixed(), Level: r.level(), LegacyPolicy: r.bool(), Inherited: r.settings()}
	c.Origin.Mirror = kind == kindMirrorTopic
	return c
}

func (o *Origin) encode(b []byte) []byte {
	b = binary.AppendUvarint(binary.LittleEndian.AppendUint64(b, o.Backup), uint64(o.Level))
	return appendSettings(appendBool(b, o.LegacyPolicy), o.Inherited)
}

// AdvanceRestore is a command that moves a restored topic to the next phase. It changes nothing if
// the topic has reached that phase already.
type AdvanceRestore struct {
	Topic id.TopicID
	To    RestorePhase
}

// Check returns the error with which a state would reject the command, or nil.
func (c AdvanceRestore) Check(s *State) error {
	switch t := s.Topics.At(c.Topic); {
	case t == nil:
		return fmt.Errorf("topic %v: %w", c.Topic, partitions.ErrUnknownTopic)
	case t.Restore.Phase == NotRestored:
		return fmt.Errorf("topic %q was not restored from a backup: %w", t.Name, ErrInvalidSetting)
	case c.To > RestoreLoaded && t.Restore.Mirroring():
		return fmt.Errorf("topic %q is still a mirror; run `troupe migrate cutover` first: %w", t.Name, ErrInvalidSetting)
	case c.To > min(t.Restore.Phase+1, RestoreConfirmed):
		return fmt.Errorf("topic %q is still being restored; run `troupe restore` again: %w", t.Name, ErrInvalidSetting)
	}
	return nil
}

func (c AdvanceRestore) apply(next *State) (Result, error) {
	if err := c.Check(next); err != nil {
		return Result{}, err
	}
	t := *next.Topics.At(c.Topic)
	t.Restore.Phase = max(t.Restore.Phase, c.To)
	next.add(&t)
	return Result{}, nil
}

func (AdvanceRestore) kind() commandKind { return kindAdvanceRestore }

func (c AdvanceRestore) encode(b []byte) []byte {
	return append(binary.AppendUvarint(b, uint64(c.Topic)), byte(c.To))
}

// RestoreUser is a command that creates a user with stored credentials. It changes nothing if a user
// of that name exists.
type RestoreUser PutCredentials

// Validate implements SecurityCommand.
func (c RestoreUser) Validate() error { return PutCredentials(c).Validate() }

// String implements SecurityCommand.
func (c RestoreUser) String() string {
	return fmt.Sprintf("user %q restored, unless it already existed", c.User)
}

func (c RestoreUser) change(s *Security, at id.Offset) (*Security, error) {
	if s.Users.At(c.User) != nil {
		return s, nil
	}
	return PutCredentials(c).change(s, at)
}

func (c RestoreUser) apply(next *State) (Result, error) { return applySecurity(c, next) }
func (RestoreUser) kind() commandKind                   { return kindRestoreUser }
func (c RestoreUser) encode(b []byte) []byte            { return PutCredentials(c).encode(b) }

func (r RestoreState) encode(b []byte, format byte) []byte {
	b = append(b, byte(r.Phase))
	if r.Phase == NotRestored {
		return b
	}
	b = binary.LittleEndian.AppendUint64(b, r.Backup)
	if format >= snapshotFormatMirrors {
		b = appendBool(b, r.Mirror)
	}
	return b
}

func (r *reader) restoreState(format byte) (s RestoreState) {
	s.Phase = RestorePhase(r.within(int64(r.byte()), int64(RestoreConfirmed)))
	if s.Phase != NotRestored {
		s.Backup = r.fixed()
		if s.Backup == 0 {
			r.fail()
		}
		s.Mirror = format >= snapshotFormatMirrors && r.bool()
	}
	return s
}
