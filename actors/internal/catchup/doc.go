// Package catchup reads a leader's log for followers that lag, without starving the writes of producers.
//
// A broker has one [Flow]: windows that follow each receiver's speed (window.go), the operator's rate
// (quota.go), and Kafka's replication throttle (throttle.go). Each partition has a [Sender], which reads
// what the Flow admits. [Progress] finds a broker that cannot catch up, and names the cause.
package catchup
