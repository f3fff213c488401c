// Package actors acts: it runs each decision of package partitions as a supervised actor, and moves the messages.
//
//	node ─┬─ ticker                one clock for all partitions; tells other brokers which ones this broker leads; paces indexing
//	      ├─ disk-monitor          watches the free space
//	      ├─ scrubber              has old segments verified
//	      ├─ catalog               follows __catalog-0: starts and removes partitions, writes the routing table
//	      ├─ peer-<node>           sends to one other broker, and takes its answers
//	      └─ partition/<topic>/<n> ── storage      one Replica, one Log
//
// A file's name begins with the part that it belongs to: partition_*, catalog_*, router_*, and peer_* for the links to other brokers. Operators'
// commands have files of their own: drain_node.go, assign_replicas.go, plan_moves.go, recover_partition.go, compare_replicas.go. A message type
// stands in the file of the actor that receives it.
//
// request_table.go has a row for each kind of request between brokers, and coordinator_table.go has one for each kind of coordinator. Rows are
// declared beside their code, as in delete_request.go and group_coordinator.go.
//
// The router is no actor. It reads an immutable table behind an atomic pointer, and puts each request into the queue (request_queue.go) of the actor
// that serves it: the partition's, if it is led here, or else the sender to the broker that leads it (router_leaders.go). A request travels to
// another broker once. If that broker answers that it does not lead, it has done nothing, and the request may be sent on (router_forward.go).
//
// Package partitions decides what a record means and which replica leads. Package planner decides where replicas live. This package reads no clock,
// draws no random number and starts no goroutine: see Seams. Only world.go and pool.go touch the real world, and simulations leave them out.
//
// Invariants:
//   - Every request's completion is called exactly once, whatever fails, stops or panics. Requests never travel in mailboxes, which drop their
//     messages when an actor stops. They wait in queues of their own, and then their actor holds them.
//   - A replica, its log and everything started for them carry one instance number. Messages with another number are dropped.
//   - Only so many partitions open, or have their bytes deleted, at one time (slots.go). None waits for another broker while it has a slot.
//   - A log is closed after all work on it in the pool has ended, and opened again only after it was closed.
//   - Messages of other brokers (peer.go) are bounded, and may come late, twice or never. Raft copes with that. A request has a number, is accepted
//     once (peer_serve.go), and its answer finds it by that number.
//   - A request that may have had an effect is never reported as not done. If its answer is lost after it was sent, the outcome is unknown.
//   - A partition is called unknown only if this broker's catalog is as new as the leader's was when the request came (catalog_refresh.go).
//   - A leader publishes its bounds, and wakes their observers, before any answer shows them (router_watch.go).
//   - A share group member's release never overtakes the acknowledgements that it sent through the
//     same broker before (router_acks.go).
//   - A partition that stops serving stays in the table and says why.
//   - Actors of one broker do the same things in the same order if they get the same messages in the same order. So no map is walked where its order
//     can be seen.
//
// # How a record travels
//
// A produce: the client library puts a record into its partition's batch (gateway/client/partition_producer.go) and sends the batch in a frame, to
// the leader if it knows it, else to any broker. The session (gateway/session.go) checks all records before anything else sees them
// (gateway/produce.go). The router (router.go) puts the batch into the queue of the partition's actor, or forwards it once to the broker that leads
// (router_forward.go).
//
// In the leader's actor the replica decides (partitions/append.go): does it lead, is the producer's sequence new, which offsets does the batch get.
// It returns an Outbox. Messages for the followers leave at once (peer_send.go). The storage child (storage.go) takes all entries that have queued
// up and makes them durable together (wal/journal_log.go). The followers do the same and answer. When a majority has the batch, the high watermark
// rises (partitions/apply.go), and the client gets its answer. The followers learn of the commit with the next append or heartbeat
// (partitions/coalesce.go). Messages of all partitions for one broker share frames, which refer to large entries instead of copying them
// (frame_messages.go). A replica that only exchanges heartbeats takes one turn for each, not one for each tick (partition_ticks.go).
//
// A fetch: the gateway first looks at the bounds that a local leader has published (router_watch.go). If there is nothing to read, it only registers to
// be woken when they change. Otherwise it asks the partition's leader. Below the log's start, the answer is an error with both bounds. Below the high
// watermark, it comes from the replica's tail (partitions/tail.go), or from the segment files without the actor (wal/reader.go), and every checksum is
// verified. A fetch that reaches the leader at the high watermark, such as one from another broker, is parked (partitions/fetch.go) until a record
// commits or its time is up.
//
// A request to a coordinator, such as that of a consumer group, goes to the leader of a partition of the coordinator's internal topic
// (router_coordinator.go). The coordinator runs in that partition's actor, beside the replica (partition_coordinator.go). Its decisions are batches
// like any other, and no client learns of them before they are applied.
//
// A request about a queue (queue_request.go) goes to the partition's leader like a produce, and may
// wait there like a fetch. The replica decides it (partitions/queue.go), and the actor runs the reads
// that it asks for (partition_queues.go). A partition with queues takes one turn a second to notice
// changes in the catalog; one without takes none. The leader produces dead letters through the router
// (partition_dead_letters.go), and reports why it cannot (dead_letter_problem.go).
//
// When a broker dies, the other replicas of its partitions no longer hear a leader, and elect one that has everything acknowledged
// (partitions/replica.go). Gossip notices a little later (membership/watch.go). When the broker comes back, its logs repair themselves (wal/doc.go),
// and its replicas catch up from the leaders, by entries or, where those were dropped, by a snapshot (partitions/peers.go). If it stays away, the
// broker that leads the catalog has its replicas made anew elsewhere (planner/planner.go).
//
// In a compacted topic the leader appends compaction points (partition_compaction_leader.go), and every replica computes the compacted segments for
// them in throttled steps on the pool (partition_compaction.go). A replica that needs a snapshot first copies the leader's compacted segments
// (partition_pull.go), and a damaged one copies those of any peer (partition_repair_compacted.go).
//
// Start reading at node.go, then router.go, partition.go (a partition's life), partition_messages.go (its work) and storage.go.
package actors
