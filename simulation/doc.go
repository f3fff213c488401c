// Package simulation breaks brokers on purpose, one or several. It runs the production actors, replicas and codecs on one goroutine, under a virtual
// clock and on a disk that forgets what was not synced. Simulated clients produce and consume through real frames. What they saw is checked at the
// end of the run, and much of it at every step.
//
// One seed draws everything, through named streams (streams.go). A running hash covers every event. The same seed gives the same hash in any process
// and under any GOMAXPROCS. A process runs one simulation at a time, because raft takes its randomness from a global variable that the run replaces.
//
// Only the clock, the order of steps, the pool, the sockets and the disk are replaced. The package never reads a real clock, opens a socket or starts
// a goroutine, and it touches files only with Config.RealDisk or compaction.
//
// # Disks
//
// The disk is a twin of package wal. It writes the same bytes through wal's codecs and decides by wal.Survey, on a volume that forgets.
// conformance_test.go compares the two, bytes included.
//
// With Config.RealDisk it is wal itself, over real files in memory. A mirror knows which bytes were synced. At a power loss it drops the others, and
// lays the rest out in another directory for the next start. Steps are then those that wal.Steps sees, so errors within tidwall/wal occur in the twin
// only.
//
// Some runs damage synced bytes (damage.go). Clients must be told of the damage, or not be harmed by it. A report of damage in a run without any is a
// false alarm. A map of the damage (damage_map.go) keeps it to fewer replicas than a quorum, so that it excuses no loss.
//
// # Faults, operations and scenarios
//
// All that a seed draws goes through a plan (plan.go), which numbers each fault and each operation and can leave any of them out. So a run that broke
// a promise shrinks by itself to those that it needs (shrink.go). A scenario (scenario.go) is a run whose faults and load are written down:
// scenarios/*.txt are the regressions that have a name. planted_test.go takes away the fsync, the repair, the sequence check and more, to prove that
// runs notice.
//
//   - Some clients speak Kafka's protocol to the production sessions (connecting.go, kafka_client.go). Their requests are translated
//     (kafka_translator.go), and what they hear of brokers and leaders is checked against the facts (kafka_metadata.go).
//   - Members of consumer groups of both kinds share partitions (group_member.go, group_classic.go). Their partitions and commits are judged with the
//     rest (oracle/groups.go). In the end every group must have settled and read everything.
//   - Some clusters are half upgraded: brokers that behave as the first release's do are replaced one by one (upgrade.go).
//   - An operator adds and removes brokers and moves replicas under load (operator.go, drain_task.go).
//
// # Compaction
//
// Some seeds give records keys and compact their topics (compaction_options.go, compaction_clients.go). They
// use real files, because the twin has no compacted segments. A checker keeps each partition's committed
// history (compaction_history.go) and compares every manifest with the definition of compaction applied to
// it (compaction_manifests.go). A reader may skip only the records that such a manifest has removed
// (oracle/compaction.go). After the faults, every replica must shrink to its live keys (compaction_rest.go).
//
// # Transactions
//
// Some seeds have transactional clients on topics of their own (transaction_workload.go). Producers use the
// native protocol and both of Kafka's (transaction_producer.go, kafka_transactions.go), and some of them
// form a copying group (transaction_copier.go). A reference model follows each partition's committed entries
// (transaction_history.go). Every marker, response, committed read (transaction_reader.go) and stable offset
// must agree with it.
//
// # Queues
//
// Some seeds have work queues on a topic of their own (queue_workload.go, queue_admin.go). Native workers
// (queue_native.go) and Kafka share consumers (queue_member.go) record what they receive and acknowledge.
// queue_history.go adds the committed records and dead letters, and oracle/queues.go checks the result.
// queue_replicas.go compares the replicas' states.
//
// # Several brokers
//
// The network between brokers keeps the promise of actors.Peers and no other (network.go, cuts.go), and gossip errs. A checker (replica_checker.go)
// remembers which replica led, voted and held what, across restarts and wiped disks, and compares each step with that. Just after a change of leader,
// a client asks every broker what it knows (leader_probe.go). No broker may show what an earlier leader told once it has heard of a later one
// (read_recorder.go).
//
// At the end everything is healed, but some brokers stay away for ever. The others must take writes, hold everything that was acknowledged, and catch
// up with their leaders.
//
// Start reading at run.go (what a run is), then broker.go and cluster.go (what is replaced), scheduler.go (how the order of steps is drawn), disk.go
// and volume.go (what a crash loses; real_disk.go and mirror.go do the same for real files), plan.go (what goes wrong), replica_checker.go and the
// package oracle (what must hold).
package simulation
