package main

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"
)

// kafka is Apache Kafka from its published jars: one node, KRaft, no ZooKeeper. The load generators are the tools that come
// with it.
type kafka struct {
	cache   string // where the jars are, or will be
	durable bool   // log.flush.interval.messages=1: an fsync for every append; otherwise the default, none
	rules   bool   // it keeps ACLs, and everybody may do everything
	extra   string // more lines for server.properties
}

func (k *kafka) name() string {
	if k.durable {
		return "kafka-durable"
	}
	return "kafka-default"
}

// kafkaClient is what Kafka's tools are called in the table.
const kafkaClient = "Kafka's tools"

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
group.initial.rebalance.delay.ms=0
`

// The heap and collector of Kafka's own start scripts.
var serverJVM = []string{"-Xms1g", "-Xmx1g", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35"}

func (k *kafka) measure(ctx context.Context, p plan) (got outcome, err error) {
	got = outcome{System: "Apache Kafka " + kafkaVersion, Client: kafkaClient, Settings: k.settings(), Durable: k.durable}
	l := &kafkaLoad{plan: p}
	s, err := k.start(ctx, l)
	if err != nil {
		return got, err
	}
	defer func() { err = errors.Join(err, s.stop()) }()
	l.process = s.command.Process.Pid
	return got, l.measure(ctx, &got)
}

func (k *kafka) settings() string {
	if k.durable {
		return "log.flush.interval.messages=1"
	}
	return "default (no fsync)"
}

// start starts a server for the plan of a load, and tells the load where it is.
func (k *kafka) start(ctx context.Context, l *kafkaLoad) (_ *server, err error) {
	if l.jars, err = k.fetch(ctx); err != nil {
		return nil, err
	}
	if l.address, err = freeAddress(); err != nil {
		return nil, err
	}
	config, err := k.configure(ctx, l.jars, l.address, l.plan)
	if err != nil {
		return nil, err
	}
	return startServer(ctx, l.plan.directory, l.address, "java", append(serverJVM, "-cp", l.jars, "kafka.Kafka", config)...)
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

// configure writes the server's properties and formats its directory.
func (k *kafka) configure(ctx context.Context, jars, address string, p plan) (string, error) {
	controller, err := freeAddress()
	if err != nil {
		return "", err
	}
	text := fmt.Sprintf(properties, address, controller, filepath.Join(p.directory, "data")) + k.extra
	if k.durable {
		text += "log.flush.interval.messages=1\n"
	}
	if k.rules {
		text += "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:ANONYMOUS\n"
	}
	config := filepath.Join(p.directory, "server.properties")
	if err := os.WriteFile(config, []byte(text), 0o644); err != nil {
		return "", err
	}
	var cluster [16]byte
	_, _ = rand.Read(cluster[:]) // never fails
	_, _, err = run(ctx, filepath.Join(p.directory, "format.log"), "java", "-cp", jars, "kafka.tools.StorageTool", "format",
		"-t", base64.RawURLEncoding.EncodeToString(cluster[:]), "-c", config)
	return config, err
}
