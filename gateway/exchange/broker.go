package exchange

import (
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/partitions/keyindex"
	"troupe/partitions/queues"
	"troupe/partitions/schemas"
	"troupe/partitions/transactions"
)

// Broker is the gateway's interface to the rest of the broker. It is composed of roles; code that
// needs only some of them takes those. actors.Router and admin.Requests implement it together.
//
// No method blocks. A method with a completion calls it exactly once, on any goroutine, possibly
// before the method returns. A completion must not block. Callers leave the Request numbers inside
// requests 0.
type Broker interface {
	CatalogReader
	Clock
	Topology
	TopicAdmin
	ClusterAdmin
	DryRuns
	BucketAdmin
	ClientReports
	PartitionLogs
	PartitionAdmin
	Coordinators
	Routing
	Watcher
	QueueBroker
	SchemaStore
}

// CatalogReader reads this broker's copy of the catalog.
type CatalogReader interface {
	// Catalog returns the newest state that this broker has applied. It is immutable.
	Catalog() *catalog.State
	// Refresh completes when Catalog has everything that the cluster had committed at the time of the
	// call. After an error, something that Catalog lacks may still exist.
	Refresh(done func(error))
}

// Clock is the broker's source of time, which is simulated in tests.
type Clock interface {
	// Now returns the broker's clocks: Time is the wall clock, and Fetch.Until is compared with Elapsed.
	Now() partitions.Moment
	// After calls f once after d, on any goroutine. f must not block.
	After(d time.Duration, f func())
}

// Topology reports what this broker knows about the cluster, without contacting other brokers.
type Topology interface {
	// Cluster describes the cluster as this broker sees it.
	Cluster() partitions.ClusterView
	// Brokers is Cluster for routing requests: it may lack problems and usage, and its cost does not
	// grow with the number of partitions.
	Brokers() partitions.ClusterView
	// Self returns this broker's ID.
	Self() id.Node
	// Down returns the number of brokers that are down, and the total. Unlike Cluster it visits no
	// partitions, because it is called for each error, and one request can fail for a thousand partitions.
	Down() (down, of int)
	// Leader returns the last known leader of a partition and its term, or 0 and 0 if none is known. A
	// term without a node means that the leader of that term is known to have lost its leadership.
	Leader(p id.Partition) (id.Node, id.Term)
	// DiskSpace returns the last measurement of this broker's disk, or zero before the first one.
	DiskSpace() partitions.Space
}

// TopicAdmin changes topics. Each method proposes a change to the catalog, and completes when this
// broker's Catalog shows it. Errors wrap sentinels of packages catalog and partitions.
type TopicAdmin interface {
	CreateTopic(c catalog.CreateTopic, done func(*catalog.Topic, error))
	AddPartitions(c catalog.AddPartitions, done func(*catalog.Topic, error))
	AlterTopic(c catalog.AlterTopic, done func(*catalog.Topic, error))
	DeleteTopic(topic id.TopicID, done func(error))
	// DeleteTopicAs is DeleteTopic with a user for the catalog to record.
	DeleteTopicAs(user string, topic id.TopicID, done func(error))
	// PurgeTopic deletes a live topic without keeping it.
	PurgeTopic(topic id.TopicID, done func(error))
	PurgeDeleted(c catalog.PurgeDeleted, done func(error))
	UndeleteTopic(c catalog.UndeleteTopic, done func(*catalog.Topic, error))
	// AdvanceRestore moves a restored topic to its next phase.
	AdvanceRestore(c catalog.AdvanceRestore, done func(error))
	// Assign sets a partition's replicas. They move after it completes.
	Assign(c catalog.Assign, done func(*catalog.Topic, error))
	// Recover rebuilds a partition from a surviving replica. It first queries all brokers that may hold
	// one. The survivor's broker performs the recovery after Recover completes.
	Recover(p id.Partition, from id.Node, done func(*catalog.Topic, error))
}

// DryRuns tells what a change would do, and changes nothing.
type DryRuns interface {
	// PlaceTopic and PlacePartitions return the placements that CreateTopic and AddPartitions would propose.
	PlaceTopic(*catalog.State, catalog.CreateTopic) ([][]id.Node, error)
	PlacePartitions(*catalog.State, catalog.AddPartitions) ([][]id.Node, error)
	// PlanRecovery returns what Recover would do.
	PlanRecovery(p id.Partition, from id.Node, done func(partitions.RecoveryPlan, error))
	// CheckDrainRoom fails if a broker's replicas do not fit on the other brokers' disks.
	CheckDrainRoom(n id.Node, done func(error))
	// HasRoomToKeep reports false if a disk is so short of space that a deleted topic may be purged at once.
	HasRoomToKeep(t *catalog.Topic) bool
}

// ClusterAdmin changes brokers, settings, users and ACLs. Changes complete as those of TopicAdmin do.
type ClusterAdmin interface {
	// AlterSettings changes settings of the cluster, a broker or a group.
	AlterSettings(c catalog.AlterSettings, done func(error))
	// Drain starts or cancels the draining of a broker. Replicas move after it completes.
	Drain(c catalog.Drain, done func(error))
	// Demote demotes or promotes a broker.
	Demote(c catalog.Demote, done func(error))
	// Dismiss decommissions a broker permanently. Replicas move after it completes.
	Dismiss(c catalog.Dismiss, done func(error))
	// ChangeSecurity changes users or ACLs.
	ChangeSecurity(c catalog.SecurityCommand, done func(error))
	// Plan returns the planned replica moves.
	Plan(done func(partitions.MovePlan, error))
}

// BucketAdmin repairs tiered storage.
type BucketAdmin interface {
	ChangeBucket(c partitions.BucketChange, done func(error))
	RepairTier(p id.Partition, q partitions.TierRepair, done func(partitions.TierRepairAnswer))
	AbandonPurges(done func(prefixes []string, err error))
}

// ClientReports lets gateways query each other's clients. Queries and reports are opaque to it.
type ClientReports interface {
	// ServeClientReports sets the function that responds to the queries for this broker.
	ServeClientReports(report func(query []byte) ([]byte, error))
	// ClientReport sends a query to a broker, which may be this one.
	ClientReport(node id.Node, query []byte, done func(report []byte, err error))
}

// PartitionLogs writes and reads records. Requests about a partition go to its leader, and errors
// are returned inside the responses.
type PartitionLogs interface {
	// InitProducer allocates a producer ID. It changes the catalog, and completes as TopicAdmin's methods do.
	InitProducer(done func(id.Producer, int16, error))
	// NewStream returns a number for partitions.StreamID that it has not returned before.
	NewStream() uint64
	Produce(p id.Partition, r partitions.Produce, done func(partitions.ProduceAnswer))
	// Fetch returns a function that ends the wait of a parked fetch, which then completes with the
	// records that are available. That function may be called at any time, more than once.
	Fetch(p id.Partition, r partitions.Fetch, done func(partitions.FetchAnswer)) (giveUp func())
	ListOffsets(p id.Partition, r partitions.ListOffsets, done func(partitions.OffsetAnswer))
	// Keys reads or appends by key, in a topic with that index.
	Keys(p id.Partition, r keyindex.Request, done func(keyindex.Response))
	DeleteRecords(p id.Partition, r partitions.DeleteRecords, done func(partitions.DeleteAnswer))
}

// PartitionAdmin inspects and maintains single partitions.
type PartitionAdmin interface {
	// Describe returns the status of a partition's leader.
	Describe(p id.Partition, done func(partitions.Status))
	// DescribeHere returns the status of this broker's replica, or that of a stopped one if it has none.
	DescribeHere(p id.Partition, done func(partitions.Status))
	// DescribeReplica is DescribeHere for a replica on any broker.
	DescribeReplica(p id.Partition, replica partitions.Placed, done func(partitions.Status))
	// Compare compares one range of a partition's replicas. Each broker reads a few MiB from disk.
	Compare(p id.Partition, q partitions.Compare, done func(partitions.Comparison))
	// Compact asks a partition's leader to compact it now. It completes before the pass does.
	Compact(p id.Partition, done func(partitions.CompactAnswer))
	// Producers lists the idempotent producers that a partition's leader remembers.
	Producers(p id.Partition, done func([]partitions.ActiveProducer, error))
	// TransferLeader asks a partition's leader to hand over to a replica, and reports whether that
	// replica leads already. The error is partitions.ErrUnavailable if it is not fit to lead.
	TransferLeader(p id.Partition, to id.Replica, done func(leads bool, err error))
	// Mark writes a marker without the coordinator. It is only for aborting an orphaned transaction:
	// see transactions.Abort.
	Mark(p id.Partition, m partitions.Marker, done func(partitions.MarkerAnswer))
}

// Coordinators sends requests to group and transaction coordinators, on whichever broker they are.
type Coordinators interface {
	// Coordinate sends a request to a consumer group's coordinator. The response's error comes from
	// package groups or from a produce. The returned function ends a wait, as Fetch's does.
	Coordinate(q groups.Request, done func(groups.Answer)) (giveUp func())
	// Transact sends a request to the coordinator of a transactional id.
	Transact(q transactions.Request, done func(transactions.Answer))
}

// Routing lets a request choose the broker that serves it.
type Routing interface {
	// These three are Produce, Coordinate and Transact with a guard, which may be nil.
	ProduceGuarded(p id.Partition, r partitions.Produce, g Guard, done func(partitions.ProduceAnswer))
	CoordinateGuarded(q groups.Request, g Guard, done func(groups.Answer)) (giveUp func())
	TransactGuarded(q transactions.Request, g Guard, done func(transactions.Answer))
	// Follows reports whether this broker's replica serves fetches that have partitions.Fetch.Follower set.
	Follows(p id.Partition) bool
	// ReadReplicas returns the brokers whose followers serve fetches, and reports whether this
	// broker leads the partition. Only then are they known.
	ReadReplicas(p id.Partition) (followers []id.Node, leads bool)
}

// Watcher lets a fetch skip idle partitions.
//
// These methods, and the functions that they return, never call back before they return. So they
// may be called under a lock that the callbacks take.
type Watcher interface {
	// Watch returns a partition's bounds if this broker leads it, and arranges one call of o.Changed
	// when the bounds or the leader change. That call precedes every response that shows the change,
	// such as the acknowledgement of a produce. It may still come shortly after cancel.
	Watch(p id.Partition, o partitions.Observer) (bounds partitions.Bounds, local bool, cancel func())
	// WatchFollower is Watch, for which a partition is also local while Follows is true.
	WatchFollower(p id.Partition, o partitions.Observer) (bounds partitions.Bounds, local bool, cancel func())
	// Timer is Clock.After with a function that cancels the call. If the timer is already firing, f
	// may still be called after cancel.
	Timer(d time.Duration, f func()) (cancel func())
}

// QueueBroker operates on queues.
type QueueBroker interface {
	// Queue sends a request to a partition's leader. giveUp ends its wait for records, as for Fetch.
	Queue(p id.Partition, q queues.Request, done func(queues.Answer)) (giveUp func())
	// ChangeQueues completes when this broker's Catalog shows the change.
	ChangeQueues(c catalog.QueueCommand, done func(error))
}

// SchemaStore reaches the schema registry's coordinator. It checks no ACLs.
type SchemaStore interface {
	Schemas(req schemas.Request, done func(schemas.Response))
}
