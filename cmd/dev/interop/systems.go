package main

import (
	"context"
	"fmt"
	"os/exec"
	"path/filepath"

	"troupe/cmd/internal/launch"
)

// system is a broker implementation. Both run with automatic topic creation off, because producers
// would otherwise recreate a deleted topic before the runner does.
type system interface {
	launch.System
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
	registryPort
	portsPerBroker
)

// layout is where a cluster's brokers keep their files and listen.
type layout struct {
	dir       string
	addresses [][portsPerBroker]string // by broker
	spare     string                   // It is a free address for an application.
	proxied   bool                     // Clients reach the brokers through proxies.
	racks     bool                     // Each broker has its own rack, and homeBroker serves metrics at spare.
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

// brokers returns the layout in the launcher's form.
func (l layout) brokers() []launch.Broker {
	var brokers []launch.Broker
	for i, a := range l.addresses {
		brokers = append(brokers, launch.Broker{Data: l.dataDir(i), Kafka: l.listener(i), Advertise: a[clientPort],
			Peer: a[peerPort], Native: a[nativePort], Gossip: a[gossipPort], Registry: a[registryPort]})
		if l.racks {
			brokers[i].Rack = rackName(i)
		}
	}
	if l.racks {
		brokers[homeBroker].HTTP = l.spare
	}
	return brokers
}

// troupeSystem runs Troupe with its default settings.
type troupeSystem struct{ launch.Troupe }

func newTroupeSystem(binary string) troupeSystem {
	return troupeSystem{launch.Troupe{Binary: binary, Env: []string{"TROUPE_KAFKA_CREATE_TOPICS=false"}}}
}

// checkHealth also covers the internal topics, which Metadata does not list.
func (t troupeSystem) checkHealth(ctx context.Context, l layout) error {
	return launch.Run(exec.CommandContext(ctx, t.Binary, "cluster", "status", "--broker", l.addresses[0][nativePort],
		"--exit-when-healthy", "--brokers", fmt.Sprint(l.size()), "--timeout", "10s"))
}

func (troupeSystem) rollsOnAppend() bool { return false }

// kafkaSystem runs Apache Kafka, which decides what may be expected.
type kafkaSystem struct{ launch.Kafka }

func newKafkaSystem(jars string) kafkaSystem {
	return kafkaSystem{launch.Kafka{ClassPath: filepath.Join(jars, "*"), JVM: jvmOptions, Properties: kafkaProperties}}
}

// kafkaProperties departs from Kafka's defaults in four more ways: the internal topics are smaller
// to save CPU, Flink's default transaction timeout is allowed, a streams group may have shorter
// intervals, and retention and compaction are checked every second instead of every five minutes
// and every 15 seconds.
const kafkaProperties = `auto.create.topics.enable=false
offsets.topic.num.partitions=6
transaction.state.log.num.partitions=6
transaction.max.timeout.ms=3600000
log.retention.check.interval.ms=1000
log.cleaner.backoff.ms=1000
share.coordinator.state.topic.num.partitions=6
log.initial.task.delay.ms=1000
group.streams.min.session.timeout.ms=15000
group.streams.min.heartbeat.interval.ms=1000
`

func (kafkaSystem) checkHealth(context.Context, layout) error { return nil }

func (kafkaSystem) rollsOnAppend() bool { return true }
