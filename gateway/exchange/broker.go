package exchange

import (
	"time"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/partitions/transactions"
)

// Broker is what the gateway needs of the rest of the broker. actors.Router implements it.
//
// No method blocks. Each takes a completion, which is called exactly once, on any goroutine, possibly before the method returns. A completion must
// not block. Callers leave the Request numbers inside requests 0.
type Broker interface {
	// Catalog returns the newest state that this broker has applied. It is immutable.
	Catalog() *catalog.State
	// Refresh completes when Catalog has everything that the cluster had decided at the time of the call. After an error that is not known, and
	// something that Catalog lacks may exist.
	Refresh(done func(error))
	// Cluster describes the cluster as this broker sees it.
	Cluster() partitions.ClusterView
	// Down returns how many of the cluster's brokers are down, and how many there are. Unlike Cluster it looks at no partitions, because it is called
	// for each refusal, and one request can be refused for a thousand partitions.
	Down() (down, of int)
	// Now returns the broker's clocks: Time is the wall clock, and Fetch.Until is compared with Elapsed.
	Now() partitions.Moment
	// After calls f once after d, on any goroutine. f must not block.
	After(d time.Duration, f func())
	// NewStream returns a number for partitions.StreamID that it has not returned before.
	NewStream() uint64

	// CreateTopic, AddPartitions, AlterTopic, DeleteTopic and InitProducer propose a change of the catalog. They complete when this broker's Catalog
	// shows it. Errors are sentinels of packages catalog and partitions, wrapped.
	CreateTopic(c catalog.CreateTopic, done func(*catalog.Topic, error))
	AddPartitions(c catalog.AddPartitions, done func(*catalog.Topic, error))
	AlterTopic(c catalog.AlterTopic, done func(*catalog.Topic, error))
	// AlterSettings changes settings of the cluster, a broker or a group, and completes as AlterTopic
	// does. Its error is catalog.ErrLevel below catalog.KafkaParity.
	AlterSettings(c catalog.AlterSettings, done func(error))
	// AdvanceRestore moves a restored topic to its next phase, and completes as AlterTopic does.
	AdvanceRestore(c catalog.AdvanceRestore, done func(error))
	// Assign proposes other replicas for a partition. They move after its completion.
	Assign(c catalog.Assign, done func(*catalog.Topic, error))
	// Recover first asks all brokers that may hold a replica. The survivor's broker carries it out after its completion.
	Recover(p id.Partition, from id.Node, done func(*catalog.Topic, error))
	// Compare compares a piece of a partition's replicas. Each broker reads it from disk: a few MiB.
	Compare(p id.Partition, q partitions.Compare, done func(partitions.Comparison))
	DeleteTopic(topic id.TopicID, done func(error))
	// Drain empties a broker, or fills it again. Dismiss makes it leave for ever. Replicas move after the completion.
	Drain(c catalog.Drain, done func(error))
	Dismiss(c catalog.Dismiss, done func(error))
	// ChangeSecurity changes users or rules, and completes when this broker's Catalog shows it. Errors are sentinels of packages catalog and
	// partitions, wrapped. It is catalog.ErrLevel, with the brokers to upgrade, if the cluster is below catalog.Access.
	ChangeSecurity(c catalog.SecurityCommand, done func(error))
	// Plan returns the moves that are planned.
	Plan(done func(partitions.MovePlan, error))
	InitProducer(done func(id.Producer, int16, error))

	// Leader returns the node that leads a partition, and its term, as far as this broker has heard; 0 and 0 if it has not. A term without a node
	// means that its leader is known to have lost it.
	Leader(p id.Partition) (id.Node, id.Term)

	// Produce, Fetch, ListOffsets, DeleteRecords and Describe ask a partition's leader. The answers contain the errors.
	Produce(p id.Partition, r partitions.Produce, done func(partitions.ProduceAnswer))
	// Fetch returns a function that ends the wait of a parked fetch, which then completes with what there is. It may be called at any time, more than
	// once.
	Fetch(p id.Partition, r partitions.Fetch, done func(partitions.FetchAnswer)) (giveUp func())
	ListOffsets(p id.Partition, r partitions.ListOffsets, done func(partitions.OffsetAnswer))
	DeleteRecords(p id.Partition, r partitions.DeleteRecords, done func(partitions.DeleteAnswer))
	Describe(p id.Partition, done func(partitions.Status))
	// DescribeHere returns the state of this broker's own replica of a partition. If there is none, the answer is a stopped one.
	DescribeHere(p id.Partition, done func(partitions.Status))
	// DescribeReplica is DescribeHere for a replica on any broker.
	DescribeReplica(p id.Partition, replica partitions.Placed, done func(partitions.Status))
	// Compact asks a partition's leader to compact it now. It completes before the pass does.
	Compact(p id.Partition, done func(partitions.CompactAnswer))
	// Producers lists the idempotent producers that a partition's leader remembers.
	Producers(p id.Partition, done func([]partitions.ActiveProducer, error))
	// TransferLeader asks a partition's leader to hand over to a replica, and reports whether that
	// replica leads already. The error is partitions.ErrUnavailable if it is not fit to lead.
	TransferLeader(p id.Partition, to id.Replica, done func(leads bool, err error))
	// DiskSpace returns the last measurement of this broker's disk, or zero before the first one.
	DiskSpace() partitions.Space

	// Coordinate asks the coordinator of a consumer group, on whichever broker it is. The answer's error is one of package groups, or of a produce;
	// or catalog.ErrLevel while a broker of the cluster does not know groups. The returned function ends a wait, as Fetch's does.
	Coordinate(q groups.Request, done func(groups.Answer)) (giveUp func())
	// Transact asks the coordinator of a transactional id, on whichever broker it is. The answer's
	// error is catalog.ErrLevel below catalog.Transactions.
	Transact(q transactions.Request, done func(transactions.Answer))
	// Mark writes a marker without the coordinator. It is only for aborting an orphaned transaction:
	// see transactions.Abort.
	Mark(p id.Partition, m partitions.Marker, done func(partitions.MarkerAnswer))
}

// Watcher is an optional interface of a Broker. It lets a fetch skip idle partitions; without it,
// every fetch asks each of its partitions. actors.Router implements it.
//
// These methods, and the functions that they return, never call back before they return. So they
// may be called under a lock that the callbacks take.
type Watcher interface {
	// Watch returns a partition's bounds if this broker leads it, and arranges one call of o.Changed
	// when the bounds or the leader change. That call precedes every answer that shows the change,
	// such as the acknowledgement of a produce. It may still come shortly after cancel.
	Watch(p id.Partition, o partitions.Observer) (bounds partitions.Bounds, local bool, cancel func())
	// Timer is Broker.After with a function that cancels the call.
	Timer(d time.Duration, f func()) (cancel func())
}

// watcherOf returns the broker's Watcher, or nil.
func watcherOf(b Broker) Watcher {
	if a, ok := b.(*audited); ok {
		b = a.Broker
	}
	w, _ := b.(Watcher)
	return w
}
