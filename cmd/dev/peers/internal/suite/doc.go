// Package suite implements the commands `peers kafka`, `peers report` and `peers queues`, which run
// clusters of Troupe and Kafka side by side.
//
// # The comparison with Kafka
//
// Package workload generates the load, package ceiling shows each client's own limit, and package
// results turns measurements into the table and the chart. suite.go holds the method, which
// BENCHMARKS.md describes. For each cluster size it starts all systems. For each workload it then
// creates topics, warms up, runs the rounds, verifies the topics and deletes them.
//
// The results file kafka.json is saved after every workload. `peers report` merges several of them,
// and a later file replaces the workloads that it repeats:
//
//	peers kafka -brokers 1 -out one
//	peers kafka -brokers 3 -out three
//	peers report -chart kafka.svg one/kafka.json three/kafka.json
//
// To measure a change to Troupe without Kafka, and save the brokers' CPU and allocation profiles:
//
//	peers kafka -systems troupe -before old/troupe -brokers 1 -workloads write-1k -profile 3s
//
// # Queues
//
// `peers queues` runs Kafka's ShareConsumerPerformance in one JVM against all systems. Each run has a
// new share group, and is measured from the moment when every consumer has received a record. The
// group's lag must then match the consumed records exactly. "kafka-fsync" is the same cluster with
// flush.messages=1 on __share_group_state. Kafka is not warm while the progress lines show JIT time
// above a tenth of a run; raise -warm-up then.
//
// Without a memory limit, a broker allocates 128 MiB that it never touches, so that garbage is
// collected less often. Only a long run fills the resulting heap. To compare backlogs without this
// effect, set a limit that is never reached:
//
//	GOMEMLIMIT=8GiB peers queues -rounds 0
package suite
