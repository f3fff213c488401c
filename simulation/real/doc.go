// Package real tests real broker processes under injected faults. The brokers use real files,
// sockets and clocks. Producers and consumers connect to any of them with the client library,
// faults are drawn from a seed, and the simulator's oracle checks the clients' history. This finds
// the bugs that the simulation cannot: those in the layers that it replaces.
//
// A run is not repeatable. The seed determines the faults and the clients' operations, but not
// their timing. A failed run keeps its history and the brokers' logs and data.
//
// These rules apply:
//   - At most one broker is faulty at a time, so the others are a quorum and must keep serving. A
//     fault that destroys data waits, before and after, until every replica has caught up.
//   - Each fault has a counter. One that is not possible on this machine, for lack of a mount or a
//     network namespace, is reported as skipped.
//   - No broker's log may contain the cluster's secret, or anything derived from it.
//   - Memory, records, processes and waits are bounded. No process, mount or namespace outlives the
//     run, however it ends.
//
// There are five kinds of run. Run injects faults, Grow adds and decommissions brokers, Upgrade
// changes their version, Verify kills them while Apache Kafka's VerifiableProducer writes
// (verifiable.go), and Accompany applies load to brokers that its caller runs.
//
// Devices.Run is a variant of Run for one or three brokers, whose faults can hit all of them at once:
// devices.go plans it, volume.go gives each broker a real file system on an emulated device, and
// device_faults.go injects power cuts and write errors.
//
// impairment.go delays and drops packets between brokers, for the faults in link_faults.go. The
// benchmark of slow brokers, in degraded_test.go, uses the same brokers, links and devices.
//
// Run and Grow also have a compacted topic: keyed_load.go has its clients, keyed_history.go checks
// what they read, and compaction.go has its fault and its final checks.
//
// Run also has transactional clients: txn_load.go plans their transactions, txn_native.go and
// txn_kafka.go run them, txn_history.go checks what was read, and transactions.go has the final checks.
//
// It also has two queues: queue_load.go has their producer and native workers,
// queue_kafka.go their franz-go workers, queue_history.go records what these see, and queues.go has
// the final checks.
//
// If SeaweedFS is installed, it also has a tiered topic, with the same kinds of client as the main one:
// store.go runs the object store and injects its faults, and tiering.go has the final checks.
//
// If it lasts two minutes or more, it also has two topics with a short retention (retention.go), and
// brokers join and leave during the faults (resize.go). It then also runs four scenarios
// (scenarios.go): idle spells (idle.go), counters with conditional appends by key (counters.go),
// scheduled records (scheduled.go) and undeletions (undeletion.go). ledger.go has the history of the
// last two.
//
// Start reading at run.go (the phases of a run), then faults.go (the faults), growth.go (adding and
// removing brokers), workload.go (the clients) and ending.go (the final checks).
package real
