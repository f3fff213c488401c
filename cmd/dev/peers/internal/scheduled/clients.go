package scheduled

import (
	"bufio"
	"bytes"
	"context"
	_ "embed"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/internal/launch"
	"troupe/gateway/tools/task"
)

var (
	//go:embed scheduled_clients.java
	javaSource []byte
	//go:embed scheduled_producer.py
	pythonSource string
)

// clients are Troupe's clients in other languages. One warm JVM runs all consumers.
type clients struct {
	java       []string // arguments
	python     string
	worker     *launch.Process
	commands   io.Writer
	deliveries *bufio.Reader
}

func (t *troupe) startClients(ctx context.Context) error {
	jars, err := (&rig.Kafka{Cache: t.plan.cache}).Fetch(ctx)
	if err != nil {
		return err
	}
	if t.python, err = (&rig.Secured{Directory: t.plan.directory}).InstallPython(ctx, t.plan.cache); err != nil {
		return err
	}
	source := filepath.Join(t.plan.directory, "ScheduledClients.java")
	t.java = []string{"-Xms512m", "-Xmx512m", "-XX:+UseSerialGC", "-Xlog:disable", "-cp", jars, source}
	command := exec.CommandContext(ctx, "java", t.java...)
	in, inErr := command.StdinPipe()
	out, outErr := command.StdoutPipe()
	if err := errors.Join(inErr, outErr, os.WriteFile(source, javaSource, 0o644)); err != nil {
		return err
	}
	t.commands, t.deliveries = in, bufio.NewReaderSize(out, 1<<16)
	t.worker, err = launch.Start(command, filepath.Join(t.plan.directory, "consumer.log"))
	return err
}

// sendMixed gives every other job to Java's producer, and the rest to librdkafka. Both run at once.
func (t *troupe) sendMixed(ctx context.Context, queue string, all jobs) error {
	var inputs [2]bytes.Buffer
	for number, due := range all {
		fmt.Fprintf(&inputs[number%2], "%d %x\n", due.UnixMilli(), value(number))
	}
	seeds := strings.Join(t.cluster.Seeds, ",")
	java := exec.CommandContext(ctx, "java", append(t.java, seeds, queue)...)
	python := exec.CommandContext(ctx, t.python, "-c", pythonSource, seeds, queue)
	java.Stdin, python.Stdin = &inputs[0], &inputs[1]
	return task.All([]*exec.Cmd{java, python}, 2, launch.Run)
}

func (t *troupe) consume(_ context.Context, queue string, l *ledger) (func() (int64, error), error) {
	if _, err := fmt.Fprintln(t.commands, strings.Join(t.cluster.Seeds, ","), queue); err != nil {
		return nil, err
	}
	var received int64
	done := make(chan error, 1)
	go func() {
		for entry := make([]byte, 12); ; {
			if _, err := io.ReadFull(t.deliveries, entry); err != nil {
				done <- fmt.Errorf("the Java consumer failed; see consumer.log: %w", err)
				return
			}
			number, at := binary.BigEndian.Uint32(entry), int64(binary.BigEndian.Uint64(entry[4:]))
			if number == math.MaxUint32 {
				received = at
				done <- nil
				return
			}
			l.deliver(number, at)
		}
	}()
	return func() (int64, error) {
		_, err := fmt.Fprintln(t.commands, "stop")
		err = errors.Join(err, <-done)
		return received, err
	}, nil
}
