package launch

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
)

// KafkaVersion is the Apache Kafka release that Troupe is compared with.
const KafkaVersion = "4.4.0"

// Kafka runs Apache Kafka in KRaft mode. Every broker is also a controller.
type Kafka struct {
	ClassPath string
	JVM       []string // options of the brokers' JVMs
	// Properties are appended to server.properties, where a later line overrides an earlier one.
	Properties string
}

// kafkaProperties changes one default: min.insync.replicas is a majority, as in Troupe.
const kafkaProperties = `process.roles=broker,controller
node.id=%d
listeners=PLAINTEXT://%s,CONTROLLER://%s
advertised.listeners=PLAINTEXT://%s
controller.listener.names=CONTROLLER
controller.quorum.voters=%s
log.dirs=%s
min.insync.replicas=%d
`

// singleKafkaProperties overrides the defaults that a single broker cannot provide.
const singleKafkaProperties = `offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
`

func kafkaConfigFile(b Broker) string { return b.Data + ".properties" }

func (k Kafka) config(cluster []Broker, i int) string {
	var voters []string
	for id, b := range cluster {
		voters = append(voters, fmt.Sprintf("%d@%s", id, b.Peer))
	}
	b := cluster[i]
	config := fmt.Sprintf(kafkaProperties, i, b.Kafka, b.Peer, cmp.Or(b.Advertise, b.Kafka), strings.Join(voters, ","),
		b.Data, len(cluster)/2+1)
	if len(cluster) == 1 {
		config += singleKafkaProperties
	}
	return config + k.Properties
}

// Prepare writes the broker's properties beside its data directory, and formats that directory.
func (k Kafka) Prepare(ctx context.Context, cluster []Broker, i int) error {
	const clusterID = "dHJvdXBlLWludGVyb3AtMQ" // Any 16 bytes in base64.
	file := kafkaConfigFile(cluster[i])
	if err := os.WriteFile(file, []byte(k.config(cluster, i)), 0o644); err != nil {
		return err
	}
	return Run(exec.CommandContext(ctx, "java", "-XX:TieredStopAtLevel=1", "-cp", k.ClassPath,
		"kafka.tools.StorageTool", "format", "-t", clusterID, "-c", file))
}

// Command implements System.
func (k Kafka) Command(cluster []Broker, i int) *exec.Cmd {
	main := []string{"-cp", k.ClassPath, "kafka.Kafka", kafkaConfigFile(cluster[i])}
	return exec.Command("java", slices.Concat(k.JVM, main)...)
}
