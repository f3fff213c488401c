package exchange

import (
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/partitions/queues"
	"troupe/partitions/transactions"
)

// Broker is the gateway's interface to the rest of the broker. It is composed of roles; code that
// needs only some of them takes those. Other programs implement Broker, so neither it nor its roles
// may gain a method: add it to the internal extended.Broker instead.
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
	PartitionLogs
	PartitionAdmin
	Coordinators
}

// FullBroker is a Broker with every role that the gateway uses. actors.Router implements it.
//
// A Broker without these roles still works, but its fetches read every partition each time, and its
// queue requests fail with catalog.ErrLevel. To avoid that, a wrapper should embed FullBroker.
type FullBroker interface {
	Broker
	Watcher
	QueueBroker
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
	// AdvanceRestore moves a restored topic to its next phase.
	AdvanceRestore(c catalog.AdvanceRestore, done func(error))
	// Assign sets a partition's replicas. They move after it completes.
	Assign(c catalog.Assign, done func(*catalog.Topic, error))
	// Recover rebuilds a partition from a surviving replica. It first queries all brokers that may hold
	// one. The survivor's broker performs the recovery after Recover completes.
	Recover(p id.Partition, from id.Node, done func(*catalog.Topic, error))
}

// ClusterAdmin changes brokers, settings, users and ACLs. Changes complete as those of TopicAdmin do.
type ClusterAdmin interface {
	// AlterSettings changes settings of the cluster, a broker or a group. Its error is catalog.ErrLevel
	// below catalog.KafkaParity.
	AlterSettings(c catalog.AlterSettings, done func(error))
	// Drain starts or cancels the draining of a broker. Replicas move after it completes.
	Drain(c catalog.Drain, done func(error))
	// Dismiss decommissions a broker permanently. Replicas move after it completes.
	Dismiss(c catalog.Dismiss, done func(error))
	// ChangeSecurity changes users or ACLs. Below catalog.Access its error is catalog.ErrLevel, and
	// names the brokers to upgrade.
	ChangeSecurity(c catalog.SecurityCommand, done func(error))
	// Plan returns the planned replica moves.
	Plan(done func(partitions.MovePlan, error))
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
	// package groups or from a produce, or is catalog.ErrLevel while some broker does not support
	// groups. The returned function ends a wait, as Fetch's does.
	Coordinate(q groups.Request, done func(groups.Answer)) (giveUp func())
	// Transact sends a request to the coordinator of a transactional id. The response's error is
	// catalog.ErrLevel below catalog.Transactions.
	Transact(q transactions.Request, done func(transactions.Answer))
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
