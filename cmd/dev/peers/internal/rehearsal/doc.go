// Package rehearsal implements the command `peers rehearse`: a migration from Kafka under load, or
// a failover drill, judged by Kafka's own tools and clients.
package rehearsal
