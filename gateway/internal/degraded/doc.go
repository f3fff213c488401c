// Package degraded tells both protocols what demotions and broken links mean for a request: which
// brokers clients should avoid, and which partitions may have a leader that this broker cannot see.
package degraded
