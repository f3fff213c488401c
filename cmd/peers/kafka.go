package main

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"
)

// kafka is Apache Kafka from its published jars: one node, KRaft, no ZooKeeper.
type kafka struct {
	cache   string // where the jars are, or will be
	durable bool   // log.flush.interval.messages=1: an fsync for every append; otherwise the default, none
	rules   bool   // it keeps ACLs, and everybody may do everything
	extra   string // more lines for server.properties
}

// kafkaVersion is the release of Kafka that is measured.
const kafkaVersion = "4.4.0"

// fetchTime bounds the fetching of the jars.
const fetchTime = 4 * time.Minute

// pom asks Maven for the jars.
const pom = `<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>troupe</groupId><artifactId>peers</artifactId><version>1</version>
  <dependencies>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>` + kafkaVersion + `</version></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-tools</artifactId><version>` + kafkaVersion + `</version></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-streams</artifactId><version>` + kafkaVersion + `</version></dependency>
  </dependencies>
</project>
`

// properties are server.properties; the verbs are the clients' address, the controller's, and the directory.
const properties = `process.roles=broker,controller
node.id=0
listeners=PLAINTEXT://%[1]s,CONTROLLER://%[2]s
advertised.listeners=PLAINTEXT://%[1]s
controller.quorum.voters=0@%[2]s
controller.listener.names=CONTROLLER
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT
log.dirs=%[3]s
offsets.topic.num.partitions=1
offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
transaction.state.log.num.partitions=1
share.coordinator.state.topic.num.partitions=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
group.initial.rebalance.delay.ms=0
`

// The heap and collector of Kafka's own start scripts.
var serverJVM = []string{"-Xms1g", "-Xmx1g", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35"}

func (k *kafka) settings() string {
	if k.durable {
		return "log.flush.interval.messages=1"
	}
	return "default (no fsync)"
}

// start starts a single broker in the directory, and returns its address.
func (k *kafka) start(ctx context.Context, directory string) (*server, string, error) {
	jars, err := k.fetch(ctx)
	if err != nil {
		return nil, "", err
	}
	addresses, err := freeAddresses(1, 2)
	if err != nil {
		return nil, "", err
	}
	address, controller := addresses[0][0], addresses[0][1]
	text := fmt.Sprintf(properties, address, controller, filepath.Join(directory, "data")) + k.extra
	if k.durable {
		text += "log.flush.interval.messages=1\n"
	}
	if k.rules {
		text += "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:ANONYMOUS\n"
	}
	s, err := startKafka(ctx, jars, directory, address, newClusterID(), text)
	return s, address, err
}

// fetch returns the class path, having Maven fill the cache if it is empty.
func (k *kafka) fetch(ctx context.Context) (string, error) {
	for _, tool := range []string{"java", "mvn"} {
		if _, err := exec.LookPath(tool); err != nil {
			return "", missingf("%s is not installed; Kafka needs Java 17 or newer and Maven", tool)
		}
	}
	directory, err := filepath.Abs(filepath.Join(k.cache, "kafka-"+kafkaVersion))
	if err != nil {
		return "", err
	}
	jars := filepath.Join(directory, "*")
	complete := filepath.Join(directory, "pom.xml") // written last
	if fetched, err := os.ReadFile(complete); err == nil && string(fetched) == pom {
		return jars, nil
	}
	if err := os.MkdirAll(directory, 0o755); err != nil {
		return "", err
	}
	wanted := filepath.Join(k.cache, "pom.xml")
	if err := os.WriteFile(wanted, []byte(pom), 0o644); err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, fetchTime)
	defer cancel()
	_, _, err = run(ctx, filepath.Join(k.cache, "mvn.log"), "mvn", "-q", "-B", "-f", wanted, "dependency:copy-dependencies",
		"-DincludeScope=runtime", "-DoutputDirectory="+directory)
	if err != nil {
		return "", missingf("cannot download the Kafka jars: %v", err)
	}
	return jars, os.Rename(wanted, complete)
}

// newClusterID returns a random Kafka cluster id.
func newClusterID() string {
	var id [16]byte
	_, _ = rand.Read(id[1:]) // never fails; a first byte of 0 keeps the id from starting with a dash
	return base64.RawURLEncoding.EncodeToString(id[:])
}

// startKafka formats the data directory named in the properties, and starts a broker.
func startKafka(ctx context.Context, jars, directory, address, clusterID, properties string) (*server, error) {
	config := filepath.Join(directory, "server.properties")
	if err := os.WriteFile(config, []byte(properties), 0o644); err != nil {
		return nil, err
	}
	if _, _, err := run(ctx, filepath.Join(directory, "format.log"), "java", "-XX:TieredStopAtLevel=1", "-cp", jars,
		"kafka.tools.StorageTool", "format", "-t", clusterID, "-c", config); err != nil {
		return nil, err
	}
	return startServer(ctx, directory, address, "java", append(serverJVM, "-cp", jars, "kafka.Kafka", config)...)
}
