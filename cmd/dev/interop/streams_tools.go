package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
)

// streamsToolAnswers is what kafka-streams-groups prints with Kafka. A run on Kafka with -record
// rewrites it.
const streamsToolAnswers = "results/streams-tools.txt"

// runStreamsTool inspects, resets and deletes a job's group with kafka-streams-groups, and compares
// all that it prints with Kafka's answers.
func runStreamsTool(ctx context.Context, t *trial) (string, error) {
	j, err := groupVisits.newJob(t)
	if err != nil {
		return "", err
	}
	if err := errors.Join(j.createInput(ctx), j.write(ctx, 1000)); err != nil {
		return "", err
	}
	app, err := j.start(onlyInstance, "first", nil)
	if err != nil {
		return "", err
	}
	if err := j.awaitProcessed(ctx, app); err != nil {
		return "", err
	}
	const group, reset = " --group " + streamsID, "--reset-offsets --all-input-topics --group " + streamsID
	tool := &streamsTool{trial: t}
	err = tool.run(ctx, "--list", "--list --state", "--describe --state"+group, "--describe --state --verbose"+group,
		"--describe --members"+group, "--describe --members --verbose"+group, "--describe --offsets"+group,
		"--describe --offsets --verbose"+group, "--describe --group absent", reset+" --to-earliest --execute",
		"--delete-offsets --all-input-topics"+group, "--delete"+group)
	if err := errors.Join(err, j.finish(ctx, app)); err != nil {
		return "", err
	}
	if _, err := j.awaitGroup(ctx, "Empty", 0); err != nil {
		return "", err
	}
	err = tool.run(ctx, "--list --state Empty", "--describe --state"+group, reset+" --to-earliest --dry-run",
		reset+" --to-offset 7 --execute", "--describe --offsets"+group,
		"--delete-offsets --input-topic "+streamsInput+group, "--describe --offsets"+group,
		"--delete --delete-all-internal-topics"+group, "--list", "--delete"+group)
	if err != nil {
		return "", err
	}
	if err := t.cluster.awaitPartitions(ctx, []string{streamsChangelog}, 0); err != nil {
		return "", err
	}
	return fmt.Sprintf("%d commands print the same as with Kafka", tool.commands), tool.compare()
}

// streamsTool runs kafka-streams-groups and collects its output.
type streamsTool struct {
	*trial
	commands   int
	transcript strings.Builder
}

func (s *streamsTool) run(ctx context.Context, commands ...string) error {
	for _, command := range commands {
		s.commands++
		cmd := s.javaCommand("tools-"+groupVisits.version, "org.apache.kafka.tools.streams.StreamsGroupCommand",
			append(strings.Fields(command), "--bootstrap-server", s.cluster.bootstrap())...)
		cmd.Args = slices.Insert(cmd.Args, 1, "-Dorg.slf4j.simpleLogger.defaultLogLevel=off")
		tool, err := s.startCommand(fmt.Sprint("streams-groups-", s.commands), cmd)
		if err != nil {
			return err
		}
		if err := tool.wait(ctx, s.timeout); err != nil {
			return err
		}
		fmt.Fprintf(&s.transcript, "$ %s: %v\n", command, tool.Cmd.ProcessState)
		s.transcript.WriteString(maskOutput(tool.output() + tool.log()))
	}
	return nil
}

var (
	// varying matches what differs between runs: addresses, and the ids of processes and members.
	varying = regexp.MustCompile(`127\.0\.0\.1:\d+|[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}| [\w-]{21}[AQgw] `)
	// ownWording matches a broker's message. Troupe has its own texts.
	ownWording = regexp.MustCompile(`(GroupIdNotFoundException:).*`)
	// ownEpochs are the columns of counters that each system advances in its own way.
	ownEpochs = []string{"GROUP-EPOCH", "TARGET-ASSIGNMENT-EPOCH", "MEMBER-EPOCH", "LEADER-EPOCH"}
)

// maskOutput drops padding, empty lines and stack frames, and puts "*" for what may differ.
func maskOutput(text string) string {
	var masked strings.Builder
	var header []string
	for line := range strings.Lines(ownWording.ReplaceAllString(varying.ReplaceAllString(text, " * "), "$1 *")) {
		fields := strings.Fields(line)
		if len(fields) == 0 || fields[0] == "at" {
			continue
		}
		for i := range min(len(fields), len(header)) {
			if slices.Contains(ownEpochs, header[i]) {
				fields[i] = "*"
			}
		}
		if fields[0] == "GROUP" {
			header = fields
		}
		fmt.Fprintln(&masked, strings.Join(fields, " "))
	}
	return masked.String()
}

// compare saves the transcript, and returns an error unless it equals Kafka's.
func (s *streamsTool) compare() error {
	got, file, recorded := s.transcript.String(), s.file("transcript.txt"), s.dirs.source(streamsToolAnswers)
	if s.record && s.system == "kafka" {
		file = recorded
	}
	if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
		return err
	}
	want, err := os.ReadFile(recorded)
	if err == nil && got != string(want) {
		err = fmt.Errorf("%s differs from %s", file, recorded)
	}
	return err
}
