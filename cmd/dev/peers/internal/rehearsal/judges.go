package rehearsal

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
)

//go:embed rehearsal_reader.py
var readerProgram []byte

// read runs the librdkafka reader, and returns its line for each record.
func (r *rehearsal) read(ctx context.Context, from side, arguments ...string) ([]string, error) {
	program := r.File("reader.py")
	if err := os.WriteFile(program, readerProgram, 0o600); err != nil {
		return nil, err
	}
	output, err := r.Run(ctx, "", r.python, append([]string{program, from.librdkafkaFile()}, arguments...)...)
	return linesWith(output, "access-"), err
}

// linesWith returns the lines that contain a text, with single spaces between their fields.
func linesWith(output, text string) (lines []string) {
	for line := range strings.Lines(output) {
		if strings.Contains(line, text) && !strings.HasPrefix(line, "%") { // librdkafka's log
			lines = append(lines, strings.Join(strings.Fields(line), " "))
		}
	}
	return lines
}

// lastOfKeys drops the reader's lines that compaction may remove from a topic, because the two sides
// compact at different times.
func lastOfKeys(lines []string, topic string) (kept []string) {
	const keyField = 3
	last := map[string]string{}
	for _, line := range lines {
		if fields := strings.Fields(line); fields[0] == topic {
			last[fields[keyField]] = line
		} else {
			kept = append(kept, line)
		}
	}
	return slices.AppendSeq(kept, maps.Values(last))
}

// sameLines returns an error unless the lines are the same in any order, and there are some.
func sameLines(judge string, want, got []string) error {
	want, got = slices.Sorted(slices.Values(want)), slices.Sorted(slices.Values(got))
	for i := range min(len(want), len(got)) {
		if want[i] != got[i] {
			return fmt.Errorf("%s: got %q, want %q", judge, got[i], want[i])
		}
	}
	if len(want) != len(got) || len(want) == 0 {
		return fmt.Errorf("%s: got %d lines, want %d", judge, len(got), len(want))
	}
	return nil
}

// compareTool runs one of Kafka's tools against both sides, and compares the lines that contain a text.
func (r *rehearsal) compareTool(ctx context.Context, name, class, text string, arguments ...string) error {
	var outputs [2][]string
	for i, s := range []side{r.source, r.target} {
		output, err := r.Run(ctx, "", "java", slices.Concat(quickJVM, []string{
			"-cp", r.jars, "org.apache.kafka.tools." + class,
			"--bootstrap-server", s.servers, "--command-config", s.javaFile(migrator),
		}, arguments)...)
		if err != nil {
			return fmt.Errorf("%s against %s: %w", name, s.name, err)
		}
		outputs[i] = linesWith(output, text)
	}
	if err := sameLines(name, outputs[0], outputs[1]); err != nil {
		return err
	}
	r.logf("%s %s: the same %d lines on both sides", name, strings.Join(arguments, " "), len(outputs[0]))
	return nil
}

func (r *rehearsal) compareACLs(ctx context.Context) error {
	return r.compareTool(ctx, "kafka-acls", "AclCommand", "=", "--list")
}

func (r *rehearsal) compareOffsets(ctx context.Context) error {
	topics := strings.Join(accessTopics, "|")
	return errors.Join(
		r.compareTool(ctx, "kafka-get-offsets", "GetOffsetShell", "access-", "--topic", topics, "--time", "earliest"),
		r.compareTool(ctx, "kafka-get-offsets", "GetOffsetShell", "access-", "--topic", topics, "--time", "latest"),
		r.compareTool(ctx, "kafka-consumer-groups", "consumer.group.ConsumerGroupCommand", "access-",
			"--describe", "--group", "lagging", "--group", "current"),
	)
}
