// Package workload generates the load of the comparison with Kafka. Every workload uses franz-go
// with its defaults (idempotent, acks=all) apart from linger and compression, and checks that the
// cluster stored or returned the records that it counts.
package workload
