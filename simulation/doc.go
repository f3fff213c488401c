// Package simulation tests one or several brokers deterministically under injected faults. It runs
// the production actors, replicas and codecs on one goroutine, with a virtual clock and a disk that
// can lose unsynced data. Simulated clients produce and consume through real frames. Their history
// is checked at the end of the run, and many invariants are checked at every step.
//
// One seed determines everything, through named random streams. A running hash covers
// every event. The same seed gives the same hash in any process and under any GOMAXPROCS. A process
// runs one simulation at a time, because raft takes its randomness from a global variable that the
// run replaces.
//
// Only the clock, the order of steps, the worker pool, the sockets, the disk and the object store are
// replaced. A run never reads a real clock, opens a socket or starts a goroutine, and it touches files
// only with Config.RealDisk or compaction.
//
// # Parts
//
// These packages under internal/ know nothing of a World, the state of a run:
//   - engine has the scheduler, the random streams and the trace.
//   - fault has the kinds of fault, and the plan that enables them.
//   - disk has a broker's storage: the in-memory twin of wal, or real files with Config.RealDisk.
//   - network has the links between brokers.
//   - schemacheck checks the schema registry's responses.
//
// aliases.go has the few of their names that troupe-sim needs.
//
// # Damage
//
// Some runs corrupt synced data (damage.go). Clients must either receive an error for the damage or
// be unaffected by it. A report of damage in a run without any is a violation. The damage map
// (damage_map.go) limits damage to less than a quorum of replicas, so that it excuses no data loss.
//
// # Faults, operations and scenarios
//
// Every fault and operation that a seed draws goes through a fault.Plan, which numbers it and
// can disable it. A failing run can therefore be shrunk automatically to the faults and operations
// that it needs (shrink.go). A scenario (scenario.go) is a run with scripted faults and load, which
// shrinks to fewer steps (scenario_shrink.go) by the same search (search.go). The files
// scenarios/*.txt are the named regression tests. planted_test.go removes the fsync, the repair,
// the sequence check and more, to prove that runs detect such bugs.
//
// Runs also include these clients and operations:
//   - Some clients use the Kafka protocol against the production sessions (connecting.go,
//     kafka_client.go). Their requests are translated (kafka_translator.go), and the metadata that
//     they receive is checked against the cluster's history (kafka_metadata.go).
//   - Members of both kinds of consumer group share partitions (group_member.go, group_classic.go).
//     The oracle checks their assignments and commits (oracle/groups.go). At the end, every group
//     must be stable and have read everything.
//   - Some clusters start half upgraded: brokers that behave like the last release are upgraded
//     one by one (upgrade.go). Others start from an older release's catalog (released_catalog.go).
//   - An operator adds and removes brokers and moves replicas under load (operator.go,
//     drain_task.go).
//
// # Outside clients
//
// A hosted cluster (host.go) serves an application's own clients, for package simtest and
// `troupe-sim serve`. It has fixed addresses and the production limits, and its connections behave
// like TCP (host_conn.go). The scheduler lets the clients run whenever it is idle. The checks of the
// replicas still apply, but not those that need to know what the clients sent.
//
// Each of the next eight features is an entry of the table in workloads.go.
//
// # Compaction
//
// Some seeds give records keys and compact their topics (compaction_options.go,
// compaction_clients.go). They use real files, because the twin has no compacted segments. A
// checker keeps each partition's committed history (compaction_history.go) and compares every
// manifest with the definition of compaction applied to it (compaction_manifests.go). A reader may
// skip only the records that such a manifest has removed (oracle/compaction.go). After the faults,
// every replica must shrink to its live keys (compaction_rest.go).
//
// # Transactions
//
// Some seeds have transactional clients on topics of their own (transaction_workload.go). Producers
// use the native protocol and both of Kafka's (transaction_producer.go, kafka_transactions.go), and
// some of them form a copying group (transaction_copier.go). A reference model follows each
// partition's committed entries (transaction_history.go). Every marker, response, committed read
// (transaction_reader.go) and stable offset must agree with it.
//
// # Queues
//
// Some seeds have work queues on a topic of their own (queue_workload.go, queue_admin.go). Native
// workers (queue_native.go) and Kafka share consumers (queue_member.go) record what they receive
// and acknowledge. queue_history.go adds the committed records and dead letters, and
// oracle/queues.go checks the result. queue_replicas.go compares the replicas' states.
//
// # Mirrors
//
// Some seeds migrate topics from an imaginary cluster (migration_workload.go). Copiers, producers and
// readers race each topic's cut-over (migration_clients.go), and all that they see must agree with the
// source and with each other (migration_history.go).
//
// # Schemas
//
// Some seeds use the schema registry (schema_workload.go). Clients register, import, delete and look up
// schemas through any broker's router (schema_clients.go). Every change that they see needs a write that
// explains it, and no ID may stand for two schemas (package schemacheck).
//
// # Tiered storage
//
// Some seeds tier their uncompacted topics (tiering_options.go, tiering_clients.go) to a simulated
// object store with its own faults (store.go). Every committed manifest, trim and delete is checked
// against the partition's committed history (tiering_history.go). After the faults, the logs must
// shrink and the bucket must hold only what is listed (tiering_rest.go).
//
// # Undeletion
//
// Some seeds keep deleted topics, and delete and undelete topics that are in use (undelete_workload.go).
// Every purge needs a reason (undelete_checker.go). Until then, all other checks apply to the topic.
//
// # Streams groups
//
// Some seeds run a Kafka Streams application (streams_workload.go). Its processes restart, crash and
// pause (streams_process.go), and their threads are the group's members (streams_member.go). No task may
// have two owners (streams_history.go). After the faults, all tasks must be placed (streams_rest.go).
//
// # Several brokers
//
// The network between brokers gives only the guarantees of actors.Peers, and
// gossip is late and sometimes wrong. A checker (replica_checker.go) records every replica's terms,
// votes and entries, across restarts and wiped disks, and compares each step with that record.
// Right after a leader change, a client queries every broker (leader_probe.go). A broker that knows
// of a newer leader must not return results from an older one (read_recorder.go).
//
// At the end all faults are healed, but some brokers may stay down or unreachable permanently. The
// others must accept writes, hold everything that was acknowledged, and catch up with their
// leaders.
//
// Some runs then have a last phase with checkers of its own, in which disks go back to snapshots
// (rollback.go), or losses exceed what the cluster can survive (disaster.go). exemptions.go limits
// what the other faults excuse.
//
// Start reading at run.go (the phases of a run), then broker.go and cluster.go (what is replaced),
// the packages engine (how the order of steps is drawn), disk (what a crash loses) and fault (which
// faults happen), and replica_checker.go and package oracle (the invariants).
package simulation
