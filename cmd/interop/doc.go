// Command interop runs real Kafka clients with their default settings against a three-broker
// cluster of Troupe or Apache Kafka, disrupts the cluster, and judges what each client experienced.
// It is a separate module, so the broker does not depend on the clients. README.md describes the
// scenarios and the verdicts; scenarios.go and judge.go implement them.
//
// # Client programs
//
// Each library is driven by a small program below clients/, started with these arguments:
//
//	BOOTSTRAP TOPIC METADATA_AGE_MS [GROUP_PROTOCOL]
//
// The group has the topic's name. A metadata age of 0 keeps the library's default. The program
// reads commands from standard input, one per line, and exits when the input ends:
//
//	send PRODUCER KEY SIZE   send SIZE random bytes; a producer is created on its first use
//	join MEMBER              start a consumer in the group
//	leave                    close all consumers
//
// It writes events to standard output and its log to standard error:
//
//	ack KEY                              the library reported the record as written
//	fail KEY ERROR                       the library gave up on the record
//	record MEMBER PARTITION OFFSET KEY   a consumer received a record
//	left                                 all consumers are closed
//
// Keys count up from 0, so a key identifies a record and tells when it was sent. The program exits
// on any error that would end an application written like the library's own examples.
package main
