package migrate

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"

	"troupe/cmd/dev/peers/internal/rig"
)

// mirrorMakerVersion is the newest that Maven Central has.
const mirrorMakerVersion = "4.3.2"

// mirrorMakerPOM lists MirrorMaker's jars for Maven.
const mirrorMakerPOM = `<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>troupe</groupId><artifactId>peers</artifactId><version>1</version>
  <dependencies>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>connect-mirror</artifactId><version>` + mirrorMakerVersion + `</version></dependency>
  </dependencies>
</project>
`

// mirrorMakerProperties make MirrorMaker copy only records, under the same topic name, with one task per
// core. Its producer gets large batches, because the default of 16 KiB would wait for many more fsyncs.
const mirrorMakerProperties = `clusters=source,target
source.bootstrap.servers=%s
target.bootstrap.servers=%s
source->target.enabled=true
source->target.topics=%s
replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy
tasks.max=%d
emit.heartbeats.enabled=false
emit.checkpoints.enabled=false
sync.topic.acls.enabled=false
sync.topic.configs.enabled=false
replication.factor=1
offset-syncs.topic.location=target
offset-syncs.topic.replication.factor=1
checkpoints.topic.replication.factor=1
heartbeats.topic.replication.factor=1
offset.storage.replication.factor=1
status.storage.replication.factor=1
config.storage.replication.factor=1
target.producer.batch.size=524288
target.producer.linger.ms=5
source.consumer.max.poll.records=2000
source.consumer.receive.buffer.bytes=-1
target.producer.send.buffer.bytes=-1
`

// fetchMirrorMaker returns MirrorMaker's class path.
func fetchMirrorMaker(ctx context.Context, cache string) (string, error) {
	return rig.FetchJars(ctx, cache, "mirror-maker-"+mirrorMakerVersion, mirrorMakerPOM)
}

// mirrorMaker returns the command that copies a topic with MirrorMaker 2. It has the heap of Kafka's
// connect-mirror-maker.sh.
func mirrorMaker(jars string, source, target *rig.Cluster, topic string) (*exec.Cmd, error) {
	file := filepath.Join(target.Directory, "mirror-maker.properties")
	text := fmt.Sprintf(mirrorMakerProperties, source.Seeds[0], target.Seeds[0], topic, runtime.NumCPU())
	return exec.Command("java", "-Xms256m", "-Xmx2g", "-XX:+UseG1GC", "-cp", jars,
		"org.apache.kafka.connect.mirror.MirrorMaker", file), os.WriteFile(file, []byte(text), 0o644)
}
