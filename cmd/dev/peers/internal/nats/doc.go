// Package nats holds the comparisons that include NATS JetStream: `peers` without a command, where
// each system has its own client, and `peers small`, where hundreds of connections have one record
// in flight each.
package nats
