// Package real is the simulator's idea against the world: broker processes on real files, sockets and clocks, producers and
// consumers that speak to any of them with the client library, faults drawn from a seed, and the simulator's own oracle, which
// judges what the clients saw. It finds what the simulation cannot: what is wrong in the layers that the simulation replaces.
//
// A run is not repeatable: the seed draws the faults and what clients do, the machine decides the rest. What a failed run saw
// is kept: the history, the brokers' logs and their data.
//
// What holds:
//   - At most one broker is harmed at a time: the others are a quorum, and are expected to go on. What takes bytes away waits
//     before and after until every replica has everything again.
//   - Each fault has a counter; one that cannot be had here (a mount, a network namespace) is named as skipped, never silently.
//   - No broker's log holds the cluster's secret, or what follows from it.
//   - Memory, records, processes and waits are bounded; no process, mount or namespace outlives the run, whatever ends it.
//
// What happens to the brokers is one of five: Run harms them, Grow has some come and others go for ever, Upgrade replaces their program,
// Verify kills them while a program of Apache Kafka writes (verifiable.go), and Accompany leaves it to its caller, who runs them.
//
// Run and Grow also have a compacted topic: keyed_load.go has its clients, keyed_history.go checks
// what they read, and compaction.go has its fault and its final checks.
//
// Run also has transactional clients, unless some brokers run a release: txn_load.go plans their
// transactions, txn_native.go and txn_kafka.go run them, txn_history.go checks what was read, and
// transactions.go has the final checks.
//
// Such a run also has two queues: queue_load.go has their producer and native workers, queue_kafka.go
// their franz-go workers, queue_history.go records what these see, and queues.go has the final checks.
//
// Start reading at run.go (what a run is), then faults.go (what is done to brokers), growth.go (how they come and go), workload.go
// (what clients do), ending.go (what must hold afterwards).
package real
