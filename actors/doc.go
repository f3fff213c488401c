// Package actors runs a broker's partitions as supervised actors, and routes requests and Raft
// messages to them.
//
//	node ─┬─ ticker                ticks partitions; sends beats; broadcasts leadership; paces indexing
//	      ├─ disk-monitor          watches free space
//	      ├─ scrubber              verifies old segments
//	      ├─ catalog               follows __catalog-0: starts and removes partitions, writes the routing table
//	      ├─ peer-<node>           sends to one other broker, and handles its responses
//	      └─ partition/<topic>/<n> ── storage      one Replica, one Log
//
// Package partitions decides what a record means and which replica leads. Package planner decides
// where replicas are placed. This package reads no clock, draws no random number and starts no
// goroutine: see Seams. Only the real seams in world.go and package env do, and simulations
// replace them.
//
// # Files
//
// Start reading at node.go, then router.go, partition.go (lifecycle), partition_messages.go (one
// turn of the actor) and storage.go. A turn is the handling of one message.
//
// A file's prefix names its component: partition_*, catalog_*, router_*, and peer_* for the links
// to other brokers. Operators' requests are in package admin, except those that read hosted replicas
// or the planner's state: recover_partition.go and plan_moves.go. A message type is declared in the
// file of the actor that receives it.
//
// request_table.go has a row for each kind of request between brokers, and coordinator_table.go has
// one for each kind of coordinator. Rows are declared beside their code, as in delete_request.go
// and group_coordinator.go. partition_features.go lists the features of a partition's actor, such
// as compaction and log repair. The catalog actor has components too: catalog_follow.go fetches the
// catalog from its leader, and catalog_controller.go places replicas.
//
// # Internal packages
//
// The packages in internal/ import nothing of this one. They see it through the adapters in hosts.go.
//
//   - env: the clock, the pool, the store, and a component's views of its broker and partition.
//   - beats: the beats between brokers, which stand in for the heartbeats of sleeping partitions.
//   - slots: limits how many partitions do something at once.
//   - scrub: verifies old segments.
//   - compacting: runs the compaction jobs of a replica.
//   - queueing: reads for queues, and writes their dead letters.
//   - catchup: reads for followers that lag.
//   - bucket: confirms, changes and purges the bucket of tiered storage.
//   - tiering: uploads, reads and repairs a partition's tiered records, with the cache in downloads.
//   - delta: keeps a copy of a list on another broker by sending its changes (peer_lists.go).
//   - capacity and demotion: the planner's input, and the detection of slow brokers.
//
// # Routing
//
// The router is not an actor. It reads an immutable table behind an atomic pointer, and puts each
// request into the queue (request_queue.go) of the actor that serves it: the partition, if this
// broker leads it, or else the sender to the leader's broker (router_leaders.go). A broker never
// forwards a request that was forwarded to it. If it responds that it is not the leader, the
// request had no effect, and the first broker may send it elsewhere (router_forward.go).
//
// # Invariants
//   - Every request's completion is called exactly once, whatever fails, stops or panics. Requests
//     never travel in mailboxes, which drop their messages when an actor stops. They wait in
//     separate queues, and then their actor holds them.
//   - A replica, its log and all work started for them share one instance number. Messages with
//     another number are dropped.
//   - A limited number of partitions open, or delete their files, at once (internal/slots/slots.go). A partition
//     never waits for another broker while it holds a slot.
//   - A log is closed only after all its jobs on the pool have ended, and reopened only after it
//     was closed.
//   - Messages from other brokers (peer.go) are bounded, and may be late, duplicated or lost. Raft
//     tolerates that. A request has a number, is accepted at most once (peer_serve.go), and is
//     matched with its response by that number.
//   - A request that may have had an effect is never reported as failed. If its response is lost
//     after it was sent, the outcome is unknown.
//   - A partition is reported as unknown only if this broker's catalog is at least as new as the
//     leader's was when the request arrived (catalog_refresh.go).
//   - A leader publishes its bounds, and wakes their watchers, before any response shows them
//     (router_watch.go).
//   - A share group member's release never overtakes the acknowledgements that it sent earlier
//     through the same broker (router_acks.go).
//   - A partition that stops serving stays in the routing table and reports why.
//   - The actors of one broker are deterministic: the same messages in the same order cause the
//     same actions. So no map is iterated where the order is observable.
//
// # Produce
//
// The client library adds a record to its partition's batch (gateway/client/partition_producer.go)
// and sends the batch to the leader if it knows it, else to any broker. The session
// (gateway/native/session.go) validates all records first (gateway/native/produce.go). The router (router.go)
// queues the batch for the partition's actor, or forwards it to the leader's broker
// (router_forward.go).
//
// In the leader's actor, the replica checks its leadership and the producer's sequence, and assigns
// offsets (partitions/replica/append.go). It returns an Outbox. Messages for the followers are sent at once
// (peer_send.go). The partition's storage (storage.go) makes all queued entries durable in one
// commit. It copies a small one to the commit journal within the same turn (wal/deferred.go), and
// runs a job for any other (wal/commit.go). The followers do the same and respond. When a
// majority has the batch, the high watermark advances (partitions/replica/apply.go), and the client gets its
// response. The followers learn of the commit with the next append or heartbeat
// (partitions/replica/coalesce.go).
//
// The messages of all partitions for one broker share frames, which refer to large entries instead
// of copying them (frame_messages.go). A replica that only exchanges heartbeats takes one turn per
// heartbeat, not one per tick (partition_ticks.go).
//
// # Idle partitions
//
// An idle partition sleeps (partitions/replica/sleep.go). Its actor publishes one deadline and its leader
// (partition_sleep.go), and leaves the ticker's agenda (agenda.go). The ticker sends the beats, and wakes
// the partitions whose links change (link_watch.go).
//
// # Fetch
//
// The gateway first checks the bounds that a local leader has published (router_watch.go). If there
// is nothing to read, it only registers to be woken when they change. Otherwise it sends the fetch
// to the partition's leader. Below the log's start, the response is an error with both bounds.
// Below the high watermark, batches come from the replica's tail cache (partitions/replica/tail.go), or
// from the segment files outside the actor (wal/reader.go), and every checksum is verified. For a
// consumer that is catching up, the next range is read before it asks (read_ahead.go). A fetch
// that reaches the leader at the high watermark, such as one from another broker, is parked
// (partitions/replica/fetch.go) until a record commits or it times out. A consumer in this broker's rack
// may be served in the same way by a follower (router_follower.go).
//
// # Coordinators and queues
//
// A request to a coordinator, such as that of a consumer group, goes to the leader of a partition
// of the coordinator's internal topic (router_coordinator.go). The coordinator runs in that
// partition's actor, beside the replica (partition_coordinator.go). Its decisions are ordinary
// batches, and no client learns of them before they are applied.
//
// A request about a queue (queue_request.go) goes to the partition's leader like a produce, and may
// wait there like a fetch. The replica decides it (partitions/replica/queue.go), and the actor runs the
// reads that it needs (internal/queueing/runner.go). A partition with queues takes up to one turn a second
// to notice changes in the catalog; one without takes none. The leader produces dead letters through
// the router (internal/queueing/dead_letters.go), and reports failures.
//
// # Broker failure
//
// When a broker fails, the other replicas of its partitions stop receiving heartbeats, and elect a
// leader that has every acknowledged record (partitions/replica/replica.go). If its port refuses connections,
// they do so at once (Node.Crashed). Gossip notices a little later (membership/watch.go). When
// the broker returns, its logs recover (wal/doc.go), and its replicas catch up from the leaders, by
// entries or, if those were trimmed, by a snapshot (partitions/replica/peers.go). If it stays down, the
// catalog's leader replaces its replicas on other brokers (planner/planner.go).
//
// A broker that runs but is slow, or cannot reach another, is demoted instead: peer_monitor.go
// measures, package internal/demotion decides, and leaders act on it (partitions/replica/leader_choice.go).
//
// # Compaction
//
// In a compacted topic the leader appends compaction points (internal/compacting/leader.go), and
// every replica computes the compacted segments for them in throttled steps on the pool
// (internal/compacting/runner.go). A replica that needs a snapshot first copies the leader's compacted
// segments (partition_pull.go), and a damaged one copies those of any peer
// (partition_repair_compacted.go).
package actors
