// Command peers compares Troupe with Apache Kafka and NATS JetStream on the local machine. It is a
// separate module, so the broker does not depend on their client libraries. Kafka's jars are
// downloaded with Maven and need Java 17.
//
//	peers kafka          throughput, CPU, latency and memory against Kafka (versus.go)
//	peers report         the table and chart of `peers kafka`, from its results files
//	peers volume         load, background work and a cold start on an emulated cloud volume (volume.go)
//	peers                Troupe and NATS JetStream, each with its own client (main.go)
//	peers small          hundreds of connections with one record in flight each (small.go)
//	peers compact        log compaction against Kafka's log cleaner (compact.go)
//	peers transactions   transactions per second against Kafka, and memory (transactions.go)
//	peers queues         share group throughput against Kafka, and memory by backlog (queues.go)
//	peers migrate        `troupe migrate run` against MirrorMaker 2, and its lag (migrate.go)
//	peers tiered         tiered storage under faults, its cold reads, and its effect on latency (tiered.go)
//	peers verify         Kafka's VerifiableProducer while brokers are killed (verify.go)
//	peers logins         every authentication mechanism with Kafka's clients (logins.go)
//	peers rehearse       a migration from Kafka under load, judged by Kafka's tools (rehearsal.go)
//	peers -beside-kafka  another command, while a Kafka broker runs (beside.go)
//
// # The comparison with Kafka
//
// Package workload generates the load, package ceiling shows each client's own limit, and package
// results turns measurements into the table and the chart. suite.go holds the method, which
// docs/FIGURES.md describes. For each cluster size it starts all systems. For each workload it then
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
// docs/BENCHMARKS.md describes -tls and `peers volume`.
//
// Brokers inherit the environment, so GOMEMLIMIT and TROUPE_ variables apply to them. CPU time and
// memory are read from /proc, so they are reported only on Linux.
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
package main
