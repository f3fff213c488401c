package actors

import (
	"fmt"
	"log/slog"

	"troupe/actors/planner"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Package admin builds operators' requests from the methods in this file.

// Propose proposes a command, and completes when this broker's Catalog shows its result, and its
// partitions have been told. If the command succeeds, committed is called first, unless it is nil.
//
// Errors: those of the command, and those of a produce to the catalog's partition.
func (r *Router) Propose(c catalog.Command, committed func(catalog.Result), done func(*catalog.Topic, error)) {
	r.submitToCatalog(&commandRequest{command: c, committed: committed, done: done})
}

type commandRequest struct {
	command   catalog.Command
	committed func(catalog.Result)
	done      resultCompletion[*catalog.Topic]
}

func (o *commandRequest) begin(c *catalogActor) { c.proposeIfLoaded(o.command, o) }

func (o *commandRequest) conclude(c *catalogActor, r catalog.Result, err error) {
	if err == nil && o.committed != nil {
		o.committed(r)
	}
	c.reconcile() // publishes the change, which callers read from Router.Catalog on completion
	o.done.call(r.Topic, err)
}

func (o *commandRequest) reject(err error) { o.done.call(nil, err) }

// ProposeTopic proposes a command that adds partitions. It completes as CreateTopic does.
func (r *Router) ProposeTopic(c catalog.Command, logMessage string, done func(*catalog.Topic, error)) {
	r.submitToCatalog(&createRequest{command: c, logMessage: logMessage, done: done})
}

// ClaimBucket passes a change of the bucket to its controller.
func (r *Router) ClaimBucket(c partitions.BucketChange, done func(error)) {
	r.submitToCatalog(&changeBucketRequest{change: c, done: done})
}

type changeBucketRequest struct {
	change partitions.BucketChange
	done   completion[error]
}

func (q *changeBucketRequest) begin(c *catalogActor) { c.bucket.Change(q.change, q.reject) }
func (q *changeBucketRequest) reject(err error)      { q.done.call(err) }

// CheckDrainable returns an error unless the other live brokers can take a broker's replicas. The
// catalog's own check also counts brokers that are down, for which the drain would then wait.
func (r *Router) CheckDrainable(n id.Node) error {
	state := r.Catalog()
	if known := state.Nodes[n]; known == nil || known.State != catalog.Active {
		return nil // the catalog decides this case
	}
	// without Disks, because full disks can take replicas later
	seen := planner.Input{State: state, View: r.members.View(), Linked: r.shared.knownUp}
	all, here := seen.TakersBeside(n)
	err := state.Spares(here)
	if err != nil && here < all {
		return fmt.Errorf("%d other brokers are down: %w", all-here, err)
	}
	return err
}

// Logger returns the broker's logger.
func (r *Router) Logger() *slog.Logger { return r.shared.log }

// Store returns the object store, or nil.
func (r *Router) Store() Store { return r.shared.seams.Store }

// Linked reports whether this broker has a link to another.
func (r *Router) Linked(n id.Node) bool { return r.shared.linked(n) }

// Digest requests the digest of a replica's entries in [lo, hi). If maxBytes is not 0, the range may end early.
func (r *Router) Digest(p id.Partition, replica partitions.Placed, lo, hi id.Index, maxBytes uint32, done func(partitions.Digest)) {
	r.sendToReplica(p, replica, &digestRequest{lo: lo, hi: hi, maxBytes: maxBytes, done: done})
}

// DigestRecords is Digest for the compacted records in [from, end).
func (r *Router) DigestRecords(p id.Partition, replica partitions.Placed, from, end id.Offset, maxBytes uint32,
	done func(partitions.RecordDigest, error)) {
	r.sendToReplica(p, replica, &recordDigestRequest{from: from, end: end, maxBytes: maxBytes, done: done})
}
