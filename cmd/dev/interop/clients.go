package main

import (
	"path/filepath"
	"slices"
)

// guarantees are what a library's default settings promise when a partition's leader changes.
// While leaders are stable, every client is held to all of them.
type guarantees struct {
	durable    bool // The broker waits for its replicas, so no acknowledged record may be lost.
	ordered    bool // It is idempotent or has one request in flight, so retries keep the order.
	idempotent bool // Retries write no duplicates.
	retries    bool // It retries for two minutes or more, so no send may fail.
}

var allGuarantees = guarantees{durable: true, ordered: true, idempotent: true, retries: true}

// client is one library in one configuration: a row of the table.
type client struct {
	name     string // The -clients flag selects by name, which is also the group and usually the topic.
	library  string
	version  string
	protocol string // This is group.protocol, or "" for the library's default.
	defaults guarantees
	// pipelines is set if the producer has no limit on requests in flight. Only such a producer can
	// fill a partition's queue on the broker, so it sends a larger burst in the overload scenario.
	pipelines bool
	// hangs is set if a transactional call may never return after its coordinator has died. The
	// program gives up on such a call and reports an error.
	hangs bool
	// alwaysRetries is set if no setting keeps the producer from retrying at a new leader.
	alwaysRetries bool
	// commitsRecords is set if the consumer commits the offset after the last record that it delivered.
	// Other consumers commit their position, which also passes markers and aborted records.
	commitsRecords bool
	// checksRange is set if the consumer compares its commit with the log start before it fetches. The broker then
	// cannot keep it from starting at the end.
	checksRange bool
	// noTransactions is set if the library has no transactional producer, and delivers aborted records
	// even with read_committed.
	noTransactions bool
	// unacknowledged is set if the producer defaults to acks=0. Its program uses acks=all unless it is
	// told to keep that default.
	unacknowledged bool
	// restartsIn lists the undelete scenarios after which the client may need a restart: see DELETION.md.
	restartsIn []string
	// gzipOnly is set if the library needs third-party plugins for the other codecs.
	gzipOnly bool
	// These describe how the library handles INVALID_RECORD, also on Kafka: it has no name for the
	// error, or its producer treats the error as fatal.
	invalidIsUnknown, invalidIsFatal bool
	command                          func(dirs directories, version string) []string
}

var clients = []client{
	{name: "java3", library: "Java", version: "3.9.2", defaults: allGuarantees, command: java},
	{name: "java4", library: "Java", version: "4.4.0", defaults: allGuarantees, command: java},
	{name: "java4-consumer", library: "Java", version: "4.4.0", protocol: "consumer",
		defaults: allGuarantees, command: java},
	{name: "librdkafka", library: "librdkafka", version: "2.16.2", pipelines: true, hangs: true,
		defaults: guarantees{durable: true, retries: true}, alwaysRetries: true,
		command: python("librdkafka_client.py")},
	{name: "librdkafka-consumer", library: "librdkafka", version: "2.16.2", protocol: "consumer", pipelines: true, hangs: true,
		defaults: guarantees{durable: true, retries: true}, alwaysRetries: true,
		command: python("librdkafka_client.py")},
	{name: "kafka-python", library: "kafka-python", version: "3.0.13", invalidIsFatal: true, hangs: true,
		defaults: allGuarantees, command: python("kafka_python_client.py")},
	{name: "aiokafka", library: "aiokafka", version: "0.15.0", invalidIsUnknown: true, alwaysRetries: true,
		defaults: guarantees{ordered: true}, command: python("aiokafka_client.py")},
	{name: "kafkajs", library: "kafkajs", version: "2.2.4", gzipOnly: true, commitsRecords: true,
		defaults: guarantees{durable: true, ordered: true}, command: node},
	{name: "sarama", library: "Sarama", version: "1.63.0", commitsRecords: true, checksRange: true, command: golang("sarama")},
	{name: "franz-go", library: "franz-go", version: "1.22.6", commitsRecords: true,
		defaults: allGuarantees, restartsIn: []string{"undelete-as", "undelete-replace", "undelete-running"},
		command: golang("franz-go")},
	{name: "kafka-go", library: "kafka-go", version: "0.4.51", noTransactions: true, unacknowledged: true,
		restartsIn: []string{"undelete", "undelete-as", "undelete-running"},
		defaults:   guarantees{durable: true, ordered: true}, command: golang("kafka-go")},
}

// withoutRetries returns what the producer guarantees once idempotence and retries are off. Sends
// may fail, but a record that is sent only once can neither be duplicated nor overtake another.
func (c client) withoutRetries() guarantees {
	if c.alwaysRetries {
		return guarantees{durable: c.defaults.durable, ordered: c.defaults.ordered}
	}
	return guarantees{durable: c.defaults.durable, ordered: true, idempotent: true}
}

// title names the client in the table and in recorded results. It includes the version, so results
// of another version are not used.
func (c client) title() string {
	if c.protocol == "" {
		return c.library + " " + c.version
	}
	return c.library + " " + c.version + ", `group.protocol=" + c.protocol + "`"
}

// directories locates the suite's files from the root of the repository.
type directories struct{ root string }

func (d directories) installed(name string) string {
	return filepath.Join(d.root, "bin", "interop", name)
}

func (d directories) source(name string) string {
	return filepath.Join(d.root, "cmd", "dev", "interop", name)
}

// jvm returns the command for a main class, with flags that let six JVMs share two cores.
func jvm(dir, class string, args ...string) []string {
	classPath := dir + string(filepath.ListSeparator) + filepath.Join(dir, "*")
	return slices.Concat([]string{"java"}, jvmOptions, []string{"-cp", classPath, class}, args)
}

// jvmOptions keep many JVMs at once small and quick to start.
var jvmOptions = []string{
	"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-Xms64m", "-Xmx512m",
	"-Dorg.slf4j.simpleLogger.showDateTime=true", "-Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss.SSS",
}

func java(dirs directories, version string) []string {
	return jvm(dirs.installed("java-"+version), "Client")
}

func node(dirs directories, _ string) []string {
	return []string{"node", dirs.installed("node/client.mjs")}
}

func python(script string) func(directories, string) []string {
	return func(dirs directories, _ string) []string {
		return []string{dirs.installed("python/bin/python"), "-B", dirs.source("clients/python/" + script)}
	}
}

func golang(library string) func(directories, string) []string {
	return func(dirs directories, _ string) []string { return []string{dirs.installed("golang"), library} }
}
