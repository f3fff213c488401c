// Command interop runs real Kafka clients with their default settings against a three-broker
// cluster of Troupe or Apache Kafka, disrupts the cluster, and judges what each client experienced.
// It is a separate module, so the broker does not depend on the clients. INTEROP.md describes the
// scenarios and the verdicts; scenarios.go and judge.go implement them. applications.go lists the
// scenarios that are not in the table, such as those for Streams, Connect and Flink.
//
// # Client programs
//
// Each library is driven by a small program below clients/, started with these arguments:
//
//	BOOTSTRAP TOPIC GROUP METADATA_AGE_MS [GROUP_PROTOCOL]
//
// A metadata age of 0 keeps the library's default. The program reads commands from standard input,
// one per line, and exits when the input ends:
//
//	set NAME VALUE           change a setting; this must precede the other commands
//	send PRODUCER KEY SIZE   send SIZE random bytes; a producer is created on its first use
//	join MEMBER              start a consumer in the group
//	read MEMBER OFFSET...    start a consumer outside the group, with an offset for each partition
//	leave                    close all consumers
//	copy OUTPUT              start to copy TOPIC to OUTPUT in transactions
//	commit, abort            end the prepared transaction
//
// The settings are "client.id ID", "isolation.level read_committed", and "retries 0", which also
// turns idempotence off. Java and librdkafka also take "client.rack RACK". "login FILE" gives these
// two and franz-go the properties for TLS and SASL. "acks default" makes kafka-go use a writer without
// settings, which reports a record as written once it is sent.
//
// It writes events to standard output and its log to standard error:
//
//	ack KEY                                    the library reported the record as written
//	fail KEY ERROR                             the library gave up on the record
//	record MEMBER PARTITION OFFSET KEY VALUE   a consumer received a record
//	left                                       all consumers are closed
//	prepared                                   a transaction waits for commit or abort
//	committed, aborted                         the library reported the transaction's outcome
//	error ERROR                                the library reported an error while copying
//
// VALUE is the value's SHA-256 in hexadecimal. A null key or value is written as "-". The keys of
// sends count up from 0, so a key identifies a record and tells when it was sent. The program exits
// on any error that would end an application written like the library's own examples.
//
// A copy uses a read_committed consumer in the group, and a producer whose transactional id is GROUP.
// Each transaction holds up to 250 records and their offsets. It is prepared once the records are
// acknowledged. After an abort, the program copies the records again. After an error, it replaces
// both clients and resumes at the group's committed offsets.
//
// # Share group workers
//
// A worker of a share group takes no commands, and runs until it is killed. Its arguments are:
//
//	BOOTSTRAP TOPIC GROUP PAUSE_MS
//
// It takes up to 10 records at a time, pauses for each, releases those with status 404 and accepts the
// others. The standard output of all workers is one file, so each event must be a single write:
//
//	received OFFSET COUNT KIND VALUE   the worker starts on a record; COUNT is the delivery count
//	processed OFFSET COUNT             it is about to accept the record
//	confirmed OFFSET COUNT             the library reported that the accept succeeded
//
// For `troupe queue work`, a script writes the first two events, and the command's own JSON output
// replaces the third.
package main
