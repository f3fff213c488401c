// Package verify implements `peers verify`, which runs Kafka's VerifiableProducer while brokers are
// killed.
package verify
