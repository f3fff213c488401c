package rig

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"troupe/cmd/internal/launch"
)

// Kafka is a single Apache Kafka broker in KRaft mode, run from its published jars.
type Kafka struct {
	Cache   string // the directory of the jars
	Durable bool   // fsync on every append (log.flush.interval.messages=1)
	Rules   bool   // enables ACLs, with the anonymous user as a super user
	Extra   string // more lines for server.properties
}

// fetchTimeout bounds the download of the jars.
const fetchTimeout = 4 * time.Minute

// pom lists the jars for Maven.
const pom = `<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>troupe</groupId><artifactId>peers</artifactId><version>1</version>
  <dependencies>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>` + launch.KafkaVersion + `</version></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-tools</artifactId><version>` + launch.KafkaVersion + `</version></dependency>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-streams</artifactId><version>` + launch.KafkaVersion + `</version></dependency>
  </dependencies>
</project>
`

// Properties keep a single broker's internal topics small, and let groups form at once.
const Properties = `offsets.topic.num.partitions=1
transaction.state.log.num.partitions=1
share.coordinator.state.topic.num.partitions=1
group.initial.rebalance.delay.ms=0
`

// The heap and collector of Kafka's own start scripts.
var ServerJVM = []string{"-Xms1g", "-Xmx1g", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35"}

func (k *Kafka) settings() string {
	if k.Durable {
		return "log.flush.interval.messages=1"
	}
	return "default (no fsync)"
}

// Start starts a single broker in the directory, and returns its address.
func (k *Kafka) Start(ctx context.Context, directory string) (*Server, string, error) {
	jars, err := k.Fetch(ctx)
	if err != nil {
		return nil, "", err
	}
	addresses, err := launch.FreeAddresses(2, 0)
	if err != nil {
		return nil, "", err
	}
	b := launch.Broker{Data: filepath.Join(directory, "data"), Kafka: addresses[0], Peer: addresses[1]}
	s, err := startBroker(ctx, k.System(jars), []launch.Broker{b}, 0)
	return s, b.Kafka, err
}

// System returns the launcher of brokers with these settings.
func (k *Kafka) System(jars string) launch.Kafka {
	text := Properties + k.Extra
	if k.Durable {
		text += "log.flush.interval.messages=1\n"
	}
	if k.Rules {
		text += "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:ANONYMOUS\n"
	}
	return launch.Kafka{ClassPath: jars, JVM: ServerJVM, Properties: text}
}

// Fetch returns the broker's class path.
func (k *Kafka) Fetch(ctx context.Context) (string, error) {
	return FetchJars(ctx, k.Cache, "kafka-"+launch.KafkaVersion, pom)
}

// FetchJars returns the class path of the jars that a POM lists. It downloads them with Maven into a
// subdirectory of the cache, unless they are there.
func FetchJars(ctx context.Context, cache, name, pom string) (string, error) {
	for _, tool := range []string{"java", "mvn"} {
		if _, err := exec.LookPath(tool); err != nil {
			return "", Unavailablef("%s is not installed; Kafka needs Java 25 and Maven", tool)
		}
	}
	directory, err := filepath.Abs(filepath.Join(cache, name))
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
	wanted := filepath.Join(cache, "pom.xml")
	if err := os.WriteFile(wanted, []byte(pom), 0o644); err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	_, _, err = Run(ctx, filepath.Join(cache, "mvn.log"), "mvn", "-q", "-B", "-f", wanted, "dependency:copy-dependencies",
		"-DincludeScope=runtime", "-DoutputDirectory="+directory)
	if err != nil {
		return "", Unavailablef("cannot download the Kafka jars: %v", err)
	}
	return jars, os.Rename(wanted, complete)
}

// JavaVersion returns the major version of the java in PATH, or 0 if it is unknown.
func JavaVersion(ctx context.Context) (major int) {
	text, _ := exec.CommandContext(ctx, "java", "-version").CombinedOutput()
	_, version, _ := strings.Cut(string(text), `version "`)
	_, _ = fmt.Sscanf(version, "%d", &major)
	return major
}
