// Package ceiling implements a Kafka server that does as little as possible, to measure the highest
// throughput that a client can reach on a machine.
//
// The server acknowledges batches without checking or storing them, and counts their records. Only
// a topic with the config Keep holds its batches, in memory, so that they can be fetched. The server
// is the only broker of its cluster, and supports only the requests that package workload sends.
package ceiling
