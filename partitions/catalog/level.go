package catalog

import (
	"fmt"

	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// Brokers of different releases share a cluster during an upgrade. Anything that an older release
// would not understand, or would decide differently, waits for the cluster's feature level,
// State.Level. Raise increases it once every broker supports the new level, and from then on older
// releases stop applying the catalog. A released level never changes.
//
// A feature that needs a level gets a constant and a row in levels. It checks that State.Level has
// reached its constant before it
//   - proposes a new kind or form of command: see commandKind.since in codec.go;
//   - writes a snapshot, checkpoint or frame in a new format: see snapshot.go, and the feature
//     level that package actors tracks;
//   - applies a command by a changed rule for a name, a limit or a setting's value. A new setting
//     states its level in its table row.
//
// LEVELS.md also lists the features that no code tells apart by their level.
const (
	// FirstLevel is the level of the first release. A broker that reports no level supports this
	// one.
	FirstLevel id.Level = 1
	// NodeLevels records each broker's supported level, assigns small broker numbers, and allows
	// adding partitions to topics.
	NodeLevels id.Level = 2
	// Retention adds time and size limits for topics, and has brokers compare their clocks for
	// them.
	Retention id.Level = 2
	// Groups adds consumer groups, which are coordinated in an internal topic.
	Groups id.Level = 2
	// RecordTimes records the level at which a topic was created. Topics created from then on
	// reject timestamps far in the future.
	RecordTimes id.Level = 2
	// Access adds users and ACLs.
	Access id.Level = 3
	// KafkaParity stores all of Kafka's topic settings, cluster-wide defaults and group settings,
	// and brings the formats and rules that Kafka's clients need to behave as they do with Kafka.
	KafkaParity id.Level = 4
	// Operations restores backups and revokes client certificates.
	Operations id.Level = 5
	// Compaction compacts topics whose cleanup.policy includes compact.
	Compaction id.Level = 6
	// Transactions adds transactional producers and markers.
	Transactions id.Level = 7
	// Journal makes small writes durable in one commit journal per broker.
	Journal id.Level = 8
	// SegmentIndexes stores the offset and time indexes of closed segments on disk.
	SegmentIndexes id.Level = 8
	// Queues adds share groups, with their delivery state in the partitions' logs.
	Queues id.Level = 9
	// Expiry removes idle producers, groups and transactional IDs, and makes their retention configurable.
	Expiry id.Level = 10
	// QueueKeys stores the hash of a record's key with its lock, and the user that chose a queue's dead-letter topic.
	QueueKeys id.Level = 10
	// DamagedRecovery recovers a partition that has no intact replica.
	DamagedRecovery id.Level = 10
	// GapCounts tracks the offsets that repairs skipped, so that record counts and lag leave them out.
	GapCounts id.Level = 10
	// Mirrors adds mirrored topics, which clients can read while they are copied from another cluster.
	Mirrors id.Level = 11
	// Schemas adds the schema registry, its ACLs, and validation of schema IDs on produce.
	Schemas id.Level = 12
	// OIDC adds logins with an identity provider's tokens, and ACLs for the groups in a token.
	OIDC id.Level = 13
	// Quotas adds client quotas.
	Quotas id.Level = 14
	// Tiering adds tiered storage.
	Tiering id.Level = 15
	// Safeguards records which cluster owns the bucket of tiered storage, and adds the other formats
	// that keep outages and mistakes from costing records.
	Safeguards id.Level = 16
	// BoundedHistory trims the catalog's log, and compacts each broker's register of replicas.
	BoundedHistory id.Level = 17
	// Interoperability adds the state and settings that exact migrations, standby clusters, and more
	// schema clients and identity providers need.
	Interoperability id.Level = 18
	// Demotions moves leadership away from brokers that are slow, demoted or behind a broken link.
	Demotions id.Level = 19
	// Integrity has replicas compare the contents of their logs, and adds the other formats that keep
	// restored snapshots, second clusters and wrong clocks from costing records.
	Integrity id.Level = 20
	// SteadyState adds the files that keep deletions, starts and scrubs from growing with the stored bytes.
	SteadyState id.Level = 21
	// Capacity adds the reports and settings that balance topics and disks, and the bulk connection.
	Capacity id.Level = 22
	// CoordinatorSettings adds cluster-wide settings for groups and transactions, and ACLs for subnets.
	CoordinatorSettings id.Level = 23
	// Undo adds deleted topics that can be undeleted, and protected topics.
	Undo id.Level = 24
	// Renames restarts producers' sequences when a topic is undeleted under another name.
	Renames id.Level = 25
	// SafeDeletion makes undeletions safe for running clients, and changes when deleted data is erased.
	SafeDeletion id.Level = 26
	// Maintenance lets brokers exchange their readiness and their leader delays.
	Maintenance id.Level = 27
	// Scheduling adds queues that deliver a record at a chosen time.
	Scheduling id.Level = 29
	// StreamsGroups adds the group protocol of Kafka Streams, and cluster-wide defaults for its settings.
	StreamsGroups id.Level = 30
	// SafeDefaults adds the state that keeps default settings from losing, skipping or revealing records, and
	// the index by key.
	SafeDefaults id.Level = 31
)

// levels summarizes the features of each level above MinLevel.
var levels = [...]string{
	SafeDefaults: "the index by key, keeping exhausted jobs, and the other state behind safe defaults",
}

// MinLevel is the lowest feature level at which this release serves. It raises an older cluster to that
// level at its first start. So only the code that reads stored bytes, or that runs before the raise, knows
// the levels below it.
const MinLevel = StreamsGroups

// NewestLevel is the highest feature level that this release supports.
const NewestLevel = id.Level(len(levels) - 1)

// Brings summarizes the features of a level. It returns "" unless the level is supported and above MinLevel.
func Brings(l id.Level) string {
	if l > NewestLevel {
		return ""
	}
	return levels[l]
}

// Raise is the command that increases the cluster's feature level. A release that does not support
// the level stops at this command, even if the command is rejected. So it is proposed only when
// every broker supports the level, and with partitions.Produce.ExpectEnd, so that no broker is
// enlisted in between.
type Raise struct {
	Level id.Level
}

func (c Raise) apply(next *State) (Result, error) {
	switch {
	case next.Cluster == 0:
		return Result{}, fmt.Errorf("cannot set feature level %d before the cluster is bootstrapped: %w",
			c.Level, ErrInvalidCommand)
	case c.Level <= next.Level:
		return Result{}, fmt.Errorf("cannot change the feature level from %d to %d: it can only be raised: %w",
			next.Level, c.Level, ErrLevel)
	}
	from, unnumbered := next.Level, next.Level < NodeLevels
	next.Level = c.Level
	for _, n := range next.NodeIDs() {
		now := *next.Nodes[n]
		if now.State != Gone {
			now.Level = max(now.Level, c.Level)
		}
		if unnumbered {
			if err := next.number(&now); err != nil {
				return Result{}, err
			}
		}
		next.Nodes[n] = &now
	}
	next.raiseKafka(from)
	next.recordFoundedLevel(from)
	if from < Compaction {
		next.allowCompaction()
	}
	if from < Queues && c.Level >= Queues {
		// The majority that an earlier epoch lost may have reached this level and assigned IDs.
		next.LastQueue = queues.ID(next.Epoch.Number()) * InheritedIDs
	}
	if from < QueueKeys && c.Level >= QueueKeys || from < SafeDeletion && c.Level >= SafeDeletion ||
		from < SafeDefaults && c.Level >= SafeDefaults {
		for name := range next.Queues.Keys() {
			next.reconfigureQueue(name) // for queues.Config.StoreKeys, IsolateSuspects and KeepExhausted
		}
	}
	if from < SafeDefaults && c.Level >= SafeDefaults {
		next.markUnknownSources()
		next.keepLetterReaders()
	}
	if from < SafeDeletion && c.Level >= SafeDeletion {
		next.vacated = next.inferVacated()
	}
	return Result{}, nil
}

// requireLevel returns ErrLevel if the cluster is below level l.
func (s *State) requireLevel(l id.Level, what string) error {
	if s.Level >= l {
		return nil
	}
	return fmt.Errorf("%s needs feature level %d, but the cluster is at level %d: %w", what, l, s.Level, ErrLevel)
}
