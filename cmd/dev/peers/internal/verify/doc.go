// Package verify implements the command `peers verify`, which runs Kafka's VerifiableProducer while
// brokers are killed.
package verify
