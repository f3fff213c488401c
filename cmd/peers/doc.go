// Command peers puts the same load on Troupe, on nats-server's JetStream and on Apache Kafka, on this machine, one after the
// other, and prints one table of ratios. It is a module of its own: the broker does not carry its peers' libraries.
//
// Each system runs as a server process and a load generator process, on loopback, with one node, six partitions (streams in
// NATS), and values of 100 random bytes; NATS and Kafka twice, as they come and so that an acknowledged record is on the
// disk, which Troupe always does. Kafka is measured by its own tools, whose latencies count from the call of send and are
// whole milliseconds; the others by open loop from the time a record was due. Troupe is measured both ways: servers are compared by
// what the same client got of them.
//
// Where others use the machine, several rounds (-rounds) say more than a long one: each measures all systems, and ratios are those of a
// round.
//
// What is missing on the machine (Java, Maven, a way to fetch a server) is said, and left out of the table. Every raw result
// is kept in a directory.
//
// With the word small it puts hundreds of clients on them instead that each send one record and wait for its acknowledgement (small.go). All
// servers run at once and are measured in turns, by the same program, which sends bytes that it made before.
//
// With the word compact it times Troupe's log compaction and Kafka's log cleaner on the same records (compact.go).
//
// With the word transactions it compares transactions per second with Kafka's, using franz-go for both, and then follows Troupe's memory
// over a million transactions (transactions.go).
//
// With the word verify it measures nothing: Kafka's VerifiableProducer writes to brokers of Troupe that are killed meanwhile (verify.go).
// With the word logins Kafka's clients log in at a broker of Troupe by every mechanism (logins.go).
// With -beside-kafka it measures nothing, and runs a command while Kafka runs.
//
// Start reading at main.go; there is a file for each system.
package main
