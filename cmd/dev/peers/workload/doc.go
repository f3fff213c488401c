// Package workload generates the load of the comparison with Kafka.
//
// Most workloads use franz-go with its defaults (idempotent, acks=all) apart from linger and
// compression. That client can use more CPU than the broker, which hides differences between
// brokers. So the replayed workloads repeat one encoded request, and read only batch headers.
//
// Every workload checks that the cluster stored or returned the records that it counts.
package workload
