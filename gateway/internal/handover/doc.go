// Package handover has the checks for a name that passes from one topic to another in an undeletion.
//
// Kafka's consumers keep positions by topic name, and commit them by name when they lose a partition. No
// response makes all of them return to their committed offsets, so consumers.go finds them beforehand.
// offsets.go notes where groups stand before the change, so that they can return there.
// streams.go finds the Kafka Streams applications, whose state a plain copy of the records would corrupt.
// brokers.go has the queries between brokers, and waits until each resolves the name to its new topic.
package handover
