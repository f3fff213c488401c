// Package keyed finds out whether a topic with an index by key has records in the wrong partitions.
//
// Gateways refuse such records, but a topic may have them from before it was indexed, or from a backup. A request by
// key asks only the partition in which its key belongs. So it may say that a key has no record only if no partition
// has misplaced ones.
package keyed
