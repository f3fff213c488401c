package streams

import (
	"bufio"
	"context"
	_ "embed"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/cmd/internal/launch"
)

//go:embed counter.java
var counterProgram []byte

// pom lists the application's jars. Its logger shows where a pause comes from.
const pom = `<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>troupe</groupId><artifactId>streams</artifactId><version>1</version>
  <dependencies>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-streams</artifactId>
      <version>` + launch.KafkaVersion + `</version></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-simple</artifactId><version>1.7.36</version></dependency>
  </dependencies>
</project>
`

const (
	input = "ticks" // as in counter.java
	group = "counter"
	tasks = 6
	// tick is the time between two records of a partition, and so the resolution of a pause.
	tick = 20 * time.Millisecond
)

// instance is a process of counter.java.
type instance struct {
	*launch.Process
	stdin io.Writer
	ready atomic.Bool
}

// startInstance starts the JVM of the next instance, which does not join the group yet.
func (r *round) startInstance() error {
	n := len(r.instances)
	name := filepath.Join(r.cluster.Directory, fmt.Sprint("instance-", n))
	command := exec.Command("java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC",
		"-Dorg.slf4j.simpleLogger.showDateTime=true", "-Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss.SSS",
		"-Djava.io.tmpdir="+r.scratch, "-cp", r.jars, r.program,
		"bootstrap.servers="+strings.Join(r.cluster.Seeds, ","), "application.id="+group, "group.protocol=streams",
		"processing.guarantee="+r.guarantee, "replication.factor=3", "statestore.cache.max.bytes=0",
		"state.dir="+filepath.Join(r.scratch, strconv.Itoa(n)))
	lines, stdout := io.Pipe()
	command.Stdout = stdout
	in := new(instance)
	var err error
	if in.stdin, err = command.StdinPipe(); err != nil {
		return err
	}
	if in.Process, err = launch.Start(command, name+".log"); err != nil {
		return err
	}
	r.instances = append(r.instances, in)
	r.background.Go(func() {
		<-in.Exited()
		stdout.Close()
	})
	r.background.Go(func() {
		defer lines.Close()
		for scanner := bufio.NewScanner(lines); scanner.Scan(); {
			var task int
			var count int64
			if _, err := fmt.Sscan(scanner.Text(), &task, &count); err == nil {
				r.progress.add(n, task, count, time.Now())
			} else if scanner.Text() == "ready" {
				in.ready.Store(true)
			}
		}
	})
	return nil
}

func (in *instance) join() error {
	_, err := fmt.Fprintln(in.stdin)
	return err
}

// write sends a record to each partition at every tick, until stop is closed. Its key is the
// partition. A record that fails is missed in the final counts.
func (r *round) write(ctx context.Context, stop <-chan struct{}) {
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	for {
		select {
		case <-stop:
			return
		case <-ticker.C:
		}
		for p := range tasks {
			key := []byte(strconv.Itoa(p))
			r.client.Produce(ctx, &kgo.Record{Topic: input, Partition: int32(p), Key: key, Value: key}, nil)
		}
		r.written.Add(1)
	}
}
