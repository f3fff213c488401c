// Command peers compares Troupe with Apache Kafka and NATS JetStream on the local machine. It is a
// separate module, so the broker does not depend on their client libraries. Kafka's jars are
// downloaded with Maven and need Java 25.
//
//	peers figures        runs the benchmarks behind the README and the sizing advice, and writes their tables
//	peers kafka          throughput, CPU, latency and memory against Kafka
//	peers report         the table and chart of `peers kafka`, from its results files
//	peers volume         load, background work, retention and starts on an emulated cloud volume
//	peers idle           idle partitions, downtime after faults, and CPU per replicated write
//	peers                Troupe and NATS JetStream, each with its own client
//	peers small          hundreds of connections with one record in flight each
//	peers costs          the latency of common requests beside 100 and 10,000 partitions
//	peers crowd          10,000 connections that return after a restart, against Kafka
//	peers compact        log compaction against Kafka's log cleaner
//	peers transactions   transactions per second against Kafka, and memory
//	peers queues         share group throughput against Kafka, and memory by backlog
//	peers scheduled      scheduled queues against the message schedules of NATS JetStream
//	peers streams        the pauses of Kafka Streams at a join and at a broker's kill, against Kafka
//	peers http           writes and event streams over HTTP, and HTTP clients while brokers are killed
//	peers keys           reads and appends by key against their required figures, and NATS JetStream
//	peers memory         a broker's peak memory against its limit, with every entry point overloaded
//	peers migrate        `troupe migrate run` against MirrorMaker 2, and its lag
//	peers tiered         tiered storage under faults, its cold reads, and its effect on latency
//	peers startup        the time from a temporary broker's start to its first record
//	peers verify         Kafka's VerifiableProducer while brokers are killed
//	peers logins         every authentication mechanism with Kafka's clients
//	peers rehearse       a migration from Kafka under load, judged by Kafka's tools
//	peers pgo            merges CPU profiles for profile-guided optimization
//	peers -beside-kafka  another command, while a Kafka broker runs
//
// Each benchmark is a package under internal, listed in main.go. They share internal/rig, and do not
// import each other. Package suite documents `peers kafka`, `peers report` and `peers queues`.
//
// docs/internals/BENCHMARKS.md describes -tls, `peers volume`, `peers idle`, `peers scheduled`,
// `peers streams`, `peers http`, `peers keys` and `peers memory`.
//
// Brokers inherit the environment, so GOMEMLIMIT and TROUPE_ variables apply to them. CPU time and
// memory are read from /proc, so they are reported only on Linux.
package main
