package catalog

import (
	"fmt"

	"troupe/partitions/id"
	"troupe/partitions/queues"
)

// Brokers of different releases form one cluster while it is upgraded. Whatever an older one would not understand, or would judge in
// another way, waits for the cluster's feature level: State.Level, which Raise lifts once every broker knows what it brings. From then on
// older programs refuse to go on with the catalog. A level that was released never changes.
//
// A feature that needs one is a constant and a row of levels, and asks State.Level >= its constant before
//
//   - a new kind of command, or a new form of one, is proposed: since (codec.go) tells for each kind;
//   - a snapshot, a checkpoint or a frame is written in a new form (snapshot.go here; in package actors stage.level);
//   - a rule holds in another way when a command is applied: a name, a limit, a value of a setting. A new setting says in its row of
//     table since which level it is there.
const (
	// FirstLevel is that of the first release. A broker that does not say what it knows knows this.
	FirstLevel id.Level = 1
	// NodeLevels has the catalog remember which level each broker knows, give brokers small numbers, and add partitions to topics.
	NodeLevels id.Level = 2
	// Retention has topics say how long and how much of their records is kept, and brokers tell each other the time for that.
	Retention id.Level = 2
	// Groups has the cluster coordinate consumer groups, in a topic of the broker's own.
	Groups id.Level = 2
	// RecordTimes has the catalog remember at which level a topic was made, and refuses records that are dated far ahead in those made from
	// then on.
	RecordTimes id.Level = 2
	// Access has the catalog know users, and rules of who may do what.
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
)

// levels says in a few words what each level brings.
var levels = [...]string{
	FirstLevel: "the features of Troupe's first release",
	NodeLevels: "Kafka clients, consumer groups, adding partitions, retention limits, a limit on future timestamps " +
		"in new topics, and tracking of each broker's feature level",
	Access:       "authentication, users and ACLs",
	KafkaParity:  "all of Kafka's topic settings, cluster-wide defaults, group settings, batches above 4 MiB, several Kafka listeners, topic names that begin with two underscores, and online migration of consumer groups",
	Operations:   "restoring backups, and revoking client certificates",
	Compaction:   "log compaction",
	Transactions: "transactions",
	Journal:      "the commit journal, and segment indexes on disk",
	Queues:       "queues (share groups)",
	Expiry:       "expiry of idle producers, groups and transactional IDs, and recovery of partitions without an intact replica",
}

// NewestLevel is the highest one that this program knows.
const NewestLevel = id.Level(len(levels) - 1)

// Brings says in a few words what a level brings; "" for one that this program does not know.
func Brings(l id.Level) string {
	if l < FirstLevel || l > NewestLevel {
		return ""
	}
	return levels[l]
}

// Raise is a command: from here on the cluster is at this feature level. A program that does not know it goes no further than here,
// whether the command is refused or not. So it is proposed only when every broker knows the level, and with a condition on the end of the
// log (partitions.Produce.ExpectEnd), so that nobody is enlisted in between.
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
	if from < Compaction {
		next.allowCompaction()
	}
	if from < Queues && c.Level >= Queues {
		// The majority that an earlier epoch lost may have reached this level and assigned IDs.
		next.LastQueue = queues.ID(next.Epoch.Number()) * InheritedIDs
	}
	if from < QueueKeys && c.Level >= QueueKeys {
		for name := range next.Queues.Keys() {
			next.reconfigureQueue(name) // for queues.Config.StoreKeys
		}
	}
	return Result{}, nil
}

// needs returns ErrLevel where the cluster is not at a level yet.
func (s *State) needs(l id.Level, what string) error {
	if s.Level >= l {
		return nil
	}
	return fmt.Errorf("%s needs feature level %d, but the cluster is at level %d: %w", what, l, s.Level, ErrLevel)
}
