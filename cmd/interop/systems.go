package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// system is a broker implementation. Both run with automatic topic creation off, because producers
// would otherwise recreate a deleted topic before the runner does.
type system interface {
	// prepare writes what broker i needs before its first start.
	prepare(ctx context.Context, l layout, i int) error
	// command returns the command that runs broker i.
	command(l layout, i int) *exec.Cmd
	// checkHealth adds the system's own check to the one that is made through Metadata.
	checkHealth(ctx context.Context, l layout) error
	// rollsOnAppend reports whether the newest records are compacted only after another append.
	rollsOnAppend() bool
}

// Each broker has one loopback address per purpose. Kafka's controller uses the peer address.
const (
	clientPort = iota
	peerPort
	gossipPort
	nativePort
	proxiedPort
	portsPerBroker
)

// layout is where a cluster's brokers keep their files and listen.
type layout struct {
	dir       string
	addresses [][portsPerBroker]string // by broker
	spare     string                   // It is a free address for an application.
	proxied   bool                     // Clients reach the brokers through proxies.
}

func (l layout) size() int { return len(l.addresses) }

// listener returns the address at which broker i listens for Kafka clients.
func (l layout) listener(i int) string {
	if l.proxied {
		return l.addresses[i][proxiedPort]
	}
	return l.addresses[i][clientPort]
}

func (l layout) dataDir(i int) string { return filepath.Join(l.dir, fmt.Sprintf("data-%d", i)) }

// all returns every broker's address for one purpose.
func (l layout) all(port int) []string {
	var all []string
	for _, addresses := range l.addresses {
		all = append(all, addresses[port])
	}
	return all
}

// troupeSystem runs Troupe with its default settings.
type troupeSystem struct{ binary string }

func (troupeSystem) prepare(context.Context, layout, int) error { return nil }

func (t troupeSystem) command(l layout, i int) *exec.Cmd {
	a := l.addresses[i]
	cmd := exec.Command(t.binary, "serve", "--data", l.dataDir(i), "--kafka", l.listener(i), "--peer", a[peerPort],
		"--kafka-advertise", a[clientPort], "--gossip", a[gossipPort], "--gateway", a[nativePort], "--http", "")
	if l.size() > 1 {
		cmd.Args = append(cmd.Args, "--join", strings.Join(l.all(gossipPort), ","), "--bootstrap-expect", fmt.Sprint(l.size()))
	}
	cmd.Env = append(os.Environ(), "TROUPE_KAFKA_CREATE_TOPICS=false")
	return cmd
}

// checkHealth also covers the internal topics, which Metadata does not list.
func (t troupeSystem) checkHealth(ctx context.Context, l layout) error {
	return runToEnd(exec.CommandContext(ctx, t.binary, "cluster", "status", "--broker", l.addresses[0][nativePort],
		"--exit-when-healthy", "--brokers", fmt.Sprint(l.size()), "--timeout", "10s"))
}

func (troupeSystem) rollsOnAppend() bool { return false }

// kafkaVersion is the Apache Kafka release that decides what may be expected.
const kafkaVersion = "4.4.0"

// kafkaSystem runs Apache Kafka with combined brokers and controllers.
type kafkaSystem struct{ jars string }

// kafkaProperties departs from Kafka's defaults in four ways: min.insync.replicas has its usual
// production value, the internal topics are smaller to save CPU, Flink's default transaction timeout
// is allowed, and retention and compaction are checked every second instead of every five minutes
// and every 15 seconds.
const kafkaProperties = `process.roles=broker,controller
node.id=%d
listeners=PLAINTEXT://%s,CONTROLLER://%s
advertised.listeners=PLAINTEXT://%s
controller.listener.names=CONTROLLER
controller.quorum.voters=%s
log.dirs=%s
auto.create.topics.enable=false
min.insync.replicas=2
offsets.topic.num.partitions=6
transaction.state.log.num.partitions=6
transaction.max.timeout.ms=3600000
log.retention.check.interval.ms=1000
log.cleaner.backoff.ms=1000
share.coordinator.state.topic.num.partitions=6
log.initial.task.delay.ms=1000
`

// singleKafkaProperties overrides what a single broker cannot provide.
const singleKafkaProperties = `min.insync.replicas=1
offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
`

func kafkaConfigFile(l layout, i int) string {
	return filepath.Join(l.dir, fmt.Sprintf("broker-%d.properties", i))
}

func (k kafkaSystem) prepare(ctx context.Context, l layout, i int) error {
	var voters []string
	for id, address := range l.all(peerPort) {
		voters = append(voters, fmt.Sprintf("%d@%s", id, address))
	}
	a := l.addresses[i]
	config := fmt.Appendf(nil, kafkaProperties, i, l.listener(i), a[peerPort], a[clientPort],
		strings.Join(voters, ","), l.dataDir(i))
	if l.size() == 1 {
		config = append(config, singleKafkaProperties...)
	}
	if err := os.WriteFile(kafkaConfigFile(l, i), config, 0o644); err != nil {
		return err
	}
	const clusterID = "dHJvdXBlLWludGVyb3AtMQ" // Any 16 bytes in base64.
	argv := jvm(k.jars, "kafka.tools.StorageTool", "format", "-t", clusterID, "-c", kafkaConfigFile(l, i))
	return runToEnd(exec.CommandContext(ctx, argv[0], argv[1:]...))
}

func (k kafkaSystem) command(l layout, i int) *exec.Cmd {
	argv := jvm(k.jars, "kafka.Kafka", kafkaConfigFile(l, i))
	return exec.Command(argv[0], argv[1:]...)
}

func (kafkaSystem) checkHealth(context.Context, layout) error { return nil }

func (kafkaSystem) rollsOnAppend() bool { return true }

// runToEnd runs cmd and includes its output in the error.
func runToEnd(cmd *exec.Cmd) error {
	if output, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w: %s", filepath.Base(cmd.Path), err, output)
	}
	return nil
}
