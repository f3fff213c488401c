// Package bench measures a broker's throughput and latency from outside, through the client
// library.
//
// Load is open loop: the rate alone decides when a record is due, whether or not the broker keeps
// up, and latency counts from that time. A stall of one second therefore shows in every record that
// was due during it. A loop that waits for responses would show only one slow record ("coordinated
// omission", Gil Tene).
//
// Invariants:
//   - The warm-up is a separate run, which is flushed before the measured run starts.
//   - A rate is all records of the measured run divided by the time until its last acknowledgement,
//     so queues that fill and never drain cannot raise it.
//   - The generator allocates nothing per record and takes no lock, beyond what the client library
//     does.
//
// Latencies are kept in HdrHistograms (http://hdrhistogram.org) and merged at the end. Each
// partition has its own, because the callbacks of one partition run one at a time.
//
// The benchmarks of the peers program use two more loads, for both Troupe and Kafka: connections.go
// sends one request repeatedly from many clients, and keyed_log.go is the workload of compaction.
// Benchmarks that start, stop and kill brokers are in package experiment.
//
// Start with load.go for the options, produce.go and generator.go for the load generator, and
// report.go for the output.
package bench
