package real

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
)

// step is a command line, its input, and a part of what it must print.
type step struct{ line, in, want string }

// script runs commands of a program against one broker.
func (r *run) script(ctx context.Context, path string, b *broker, steps ...step) error {
	for _, s := range steps {
		r.tracef(b.name, "running: %s", s.line)
		output, err := r.command(ctx, program{path: path}, s.in, []string{b.gateway}, s.line)
		if err != nil {
			return err
		}
		if !strings.Contains(output, s.want) {
			return fmt.Errorf("`%s`, run with %s against %s, printed %.2000q; expected the output to contain %.2000q",
				s.line, path, b.name, output, s.want)
		}
	}
	return nil
}

// keptTopics are created by the release, with these settings. The largest retention.bytes is
// how feature level 3 marks a topic with cleanup.policy=compact.
var keptTopics = []struct{ name, settings string }{
	{"kept-compact", "--set retention.bytes=9223372036854775807"},
	{"kept-both", "--set retention.bytes=9223372036854775807 --set retention.ms=7d"},
	{"kept-size", "--set retention.bytes=1KiB"},
}

// writeKept uses the release to write what readKept looks for: records under each kind of
// retention, and the offsets of a group.
func (r *run) writeKept(ctx context.Context) error {
	if err := r.awaitLevel(ctx, r.config.ReleasedLevel); err != nil {
		return err
	}
	for _, t := range keptTopics {
		err := r.script(ctx, r.config.Released, r.brokers[0],
			step{line: "topic create " + t.name + " --replicas 3 " + t.settings},
			step{line: "produce " + t.name + " --key-delimiter :", in: "k:1\nk:2\nk:3\n"},
			step{line: "consume " + t.name + " --group readers-of-" + t.name + " --from start -n 2", want: "1\n2\n"})
		if err != nil {
			return err
		}
	}
	return nil
}

// readKept checks after the upgrade that all records are there, and that the groups continue.
func (r *run) readKept(ctx context.Context) error {
	for _, t := range keptTopics {
		err := r.script(ctx, r.config.Binary, r.brokers[1],
			step{line: "consume " + t.name + " --until end", want: "1\n2\n3\n"},
			step{line: "consume " + t.name + " --group readers-of-" + t.name + " --from start -n 1", want: "3\n"})
		if err != nil {
			return err
		}
	}
	return nil
}

// readCompacted compacts a topic and reads it with the released program, which must not mistake the
// removed offsets for lost records.
func (r *run) readCompacted(ctx context.Context) error {
	err := r.script(ctx, r.config.Binary, r.brokers[0],
		step{line: "topic create table --partitions 1 --replicas 3 --set cleanup.policy=compact"},
		step{line: "produce table --key-delimiter :", in: "a:1\nb:2\nb:3\na:4\nc:5\nc:6\n"},
		step{line: "topic compact table"})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, settleTimeout)
	defer cancel()
	consume := exec.CommandContext(ctx, r.config.Released, "consume", "table", "--until", "end",
		"--format", `%o:%k=%v\n`, "--broker", r.brokers[1].gateway)
	consume.SysProcAttr = childAttributes()
	const want = "2:b=3\n3:a=4\n5:c=6\n"
	if output, err := consume.CombinedOutput(); err != nil || string(output) != want {
		return errors.Join(fmt.Errorf("%s printed %q, want %q", consume, output, want), err)
	}
	return nil
}

// readLarge writes a record of 32 MiB, and reads it with the released program.
func (r *run) readLarge(ctx context.Context) error {
	line := strings.Repeat("0123456789abcde ", 2<<20) + "\n"
	create := step{line: "topic create large --replicas 3 --set max.message.bytes=33MiB"}
	if err := r.script(ctx, r.config.Binary, r.brokers[0], create, step{line: "produce large", in: line}); err != nil {
		return err
	}
	return r.script(ctx, r.config.Released, r.brokers[1],
		step{line: "consume large --until end", want: line}, step{line: "topic delete large"})
}
