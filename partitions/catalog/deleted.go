package catalog

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"time"

	"troupe/partitions"
	"troupe/partitions/id"
)

// From feature level Undo on, a deleted topic can be kept for a while:
//
//	        HideTopic              PurgeDeleted, Dismiss, a limit
//	Topics ───────────► Deleted ──────────────────────────────────► Doomed, Purging
//	       ◄───────────
//	       UndeleteTopic
//
// Code that serves clients reads State.Topics. Code that looks after replicas uses StoredTopic.

// DeletedTopicRetention is the cluster setting that says how long a deleted topic can be undeleted.
const DeletedTopicRetention = "deleted.topic.retention.ms"

var deletedSetting = long(DeletedTopicRetention, "ms", 86_400_000, 0,
	"how long a deleted topic can be undeleted; 0 erases it at once, and is the default in temporary brokers and "+
		"in clusters that were created below feature level 24").addedAt(Undo)

// Limits of State.Deleted. Below SafeDeletion, commands purge the oldest topics beyond them, so they cannot
// change. From then on, see SurplusDeleted.
const (
	MaxDeletedTopics = 500
	// MaxDeletedPartitions does not count the topic with the most partitions, so that any topic fits.
	MaxDeletedPartitions = 2000
)

// DeletedTopic is a topic that no client sees, but whose replicas still run.
type DeletedTopic struct {
	// Topic is as it was at the deletion, including Inherited. Only its assignments still change.
	Topic *Topic
	At    id.Timestamp
	// Version is the offset of the deletion, which tells it from other deletions of the topic.
	Version id.Offset
	// By is the user that deleted the topic. It is empty without a login, and below SafeDeletion.
	By string
	// Restarted is set if the catalog may have lost records since the deletion. It needs SafeDeletion.
	Restarted bool

	newestTopic id.TopicID // the highest ID at the deletion; 0 below SafeDeletion
	readers     string     // the encoded readRules at the deletion; empty below SafeDeletion
}

// KeepDeletedTopics is the command that gives a new cluster the default of DeletedTopicRetention.
// Without it the default is 0.
type KeepDeletedTopics struct{}

// HideTopic is the command that moves a topic to State.Deleted. It acts as DeleteTopic unless
// State.Keeps the topic.
type HideTopic struct {
	Topic id.TopicID
	At    id.Timestamp
	By    string // becomes DeletedTopic.By; it needs SafeDeletion
}

// PurgeDeleted is the command that erases a deleted topic. It is rejected if the topic was undeleted
// since, even if it was then deleted again.
type PurgeDeleted struct {
	Topic   id.TopicID
	Version id.Offset // as DeletedTopic.Version
	Reason  string    // for the brokers' logs; it needs SafeDeletion
}

// RestartDeleted is the command that starts the period of all deleted topics again, after a restore
// from snapshots.
type RestartDeleted struct{ At id.Timestamp }

// Purge returns the command that erases the topic.
func (d *DeletedTopic) Purge() PurgeDeleted {
	return PurgeDeleted{Topic: d.Topic.ID, Version: d.Version}
}

// DeletedRetention returns the effective value of DeletedTopicRetention.
func (s *State) DeletedRetention() time.Duration {
	if period, set := s.ClusterDuration(DeletedTopicRetention); set || s.keepsDeleted {
		return period
	}
	return 0
}

// showDeletedDefault puts this cluster's default of DeletedTopicRetention into a list of values.
func (s *State) showDeletedDefault(all []Value) []Value {
	at := slices.IndexFunc(all, func(v Value) bool { return v.Name == DeletedTopicRetention })
	if at >= 0 && !s.keepsDeleted {
		all[at].Default, all[at].Value = "0", cmp.Or(s.ClusterSettings[DeletedTopicRetention], "0")
	}
	return all
}

// Keeps reports whether a topic could be undeleted after its deletion. An unfinished copy cannot.
func (s *State) Keeps(t *Topic) bool {
	return s.DeletedRetention() > 0 && t.Restore.Phase != RestoreLoading
}

// DeletedTopics lists the deleted topics in the order of their deletion.
func (s *State) DeletedTopics() []*DeletedTopic {
	return slices.SortedFunc(s.Deleted.Values(), func(a, b *DeletedTopic) int { return cmp.Compare(a.Version, b.Version) })
}

// StoredTopic returns a topic that is live or deleted, or nil.
func (s *State) StoredTopic(topic id.TopicID) *Topic {
	if d := s.Deleted.At(topic); d != nil {
		return d.Topic
	}
	return s.Topics.At(topic)
}

// StoredTopics iterates over all topics that have replicas: the live ones, and then the deleted ones.
func (s *State) StoredTopics() iter.Seq[*Topic] {
	live, deleted := s.Topics, s.Deleted
	return func(yield func(*Topic) bool) {
		for t := range live.Values() {
			if !yield(t) {
				return
			}
		}
		for d := range deleted.Values() {
			if !yield(d.Topic) {
				return
			}
		}
	}
}

// DeletedOn lists the deleted topics with replicas on a node, in the order of their deletion.
func (s *State) DeletedOn(n id.Node) []*DeletedTopic {
	return slices.DeleteFunc(s.DeletedTopics(), func(d *DeletedTopic) bool { return !d.Topic.isOn(n) })
}

func (KeepDeletedTopics) apply(next *State) (Result, error) {
	next.keepsDeleted = true
	return Result{}, nil
}

func (c HideTopic) apply(next *State) (Result, error) {
	t, err := next.topicToDelete(c.Topic)
	if err != nil || !next.Keeps(t) {
		return DeleteTopic{Topic: c.Topic}.apply(next)
	}
	next.suspendQueues(t.ID)
	next.remove(t)
	next.retire(t)
	d := &DeletedTopic{Topic: t, At: c.At, Version: next.Version, By: c.By}
	if next.Level >= SafeDeletion {
		d.readers, next.vacated = next.Security.readRules(t.Name).encode(), next.vacated.With(t.Name, t.ID)
		d.newestTopic = next.NextTopic - 1
	}
	next.Deleted = next.Deleted.With(t.ID, d)
	next.boundDeleted()
	return Result{Topic: t}, nil
}

func (c PurgeDeleted) apply(next *State) (Result, error) {
	d := next.Deleted.At(c.Topic)
	if d == nil || d.Version != c.Version {
		return Result{}, errNotDeleted(c.Topic)
	}
	next.purgeDeleted(d, cmp.Or(c.Reason, "see the log of the broker that requested it"))
	return Result{Topic: d.Topic}, nil
}

func (c RestartDeleted) apply(next *State) (Result, error) {
	next.restartDeleted(c.At)
	return Result{}, nil
}

func errNotDeleted(topic id.TopicID) error {
	return fmt.Errorf("topic %v is not among the deleted topics; it may have been purged or undeleted: %w",
		topic, partitions.ErrUnknownTopic)
}

// unlistDeleted removes a topic from State.Deleted.
func (s *State) unlistDeleted(d *DeletedTopic) {
	s.Deleted = s.Deleted.Without(d.Topic.ID)
	if s.vacated.At(d.Topic.Name) == d.Topic.ID {
		s.vacated = s.vacated.Without(d.Topic.Name)
	}
}

// purgeNote is a purge that the command being applied has made.
type purgeNote struct {
	topic  *DeletedTopic
	reason string
}

// ObservePurges makes Apply call observe for each deleted topic that the command at an offset purges.
func (f *StateMachine) ObservePurges(observe func(at id.Offset, d *DeletedTopic, reason string)) {
	f.observePurge = observe
}

func (s *State) purgeDeleted(d *DeletedTopic, reason string) {
	s.purges = append(s.purges, purgeNote{d, reason})
	s.unlistDeleted(d)
	s.dropSuspended(func(q suspendedQueue) bool { return q.topic == d.Topic.ID })
	s.doom(d.Topic)
}

// boundDeleted purges the oldest deleted topics until the others are within their own limits, and
// within what the live topics leave of the cluster's. From SafeDeletion on, fitDeleted takes its place.
func (s *State) boundDeleted() {
	if s.Level >= SafeDeletion {
		s.fitDeleted()
		return
	}
	topics, partitions, largest := 0, 0, 0
	for _, d := range slices.Backward(s.DeletedTopics()) {
		n := len(d.Topic.Partitions)
		topics, partitions, largest = topics+1, partitions+n, max(largest, n)
		if topics > min(MaxDeletedTopics, MaxTopics-s.totals.topics) ||
			partitions > min(MaxDeletedPartitions+largest, MaxPartitionsInAll-s.totals.partitions) {
			s.purgeDeleted(d, "there are too many topics or partitions")
		}
	}
}

// restartDeleted starts the period of all deleted topics again. The lost part of a recovered catalog may
// have undeleted them.
func (s *State) restartDeleted(at id.Timestamp) {
	for topic, d := range s.Deleted.All() {
		restarted := *d
		restarted.At, restarted.Restarted = max(at, d.At), s.Level >= SafeDeletion
		s.Deleted = s.Deleted.With(topic, &restarted)
	}
}
