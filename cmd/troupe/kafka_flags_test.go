package main

import (
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
)

// TestKafkaFlags passes flags of Kafka's tools, and checks that the error names the equivalent.
func TestKafkaFlags(t *testing.T) {
	for line, want := range map[string]string{
		"consume pets --from-beginning": "unknown flag: --from-beginning; use --from start",
		"consume --bootstrap-server localhost:9092 --topic pets": "unknown flag: --bootstrap-server; " +
			"use --broker HOST:PORT",
		"consume --topic pets": "unknown flag: --topic; " +
			"pass the topic as an argument: troupe consume TOPIC",
		"consume pets --offset earliest":         "unknown flag: --offset; use --from",
		"consume pets --group-id g":              "unknown flag: --group-id; use --group NAME",
		"consume pets --property print.key=true": "--format '%k %v\\n'",
		"consume pets --max-messages 3":          "-n NUMBER",
		"consume -b localhost:9092 -t pets": "unknown shorthand flag: 'b' in -b; " +
			"use --broker HOST:PORT",
		"produce --topic pets": "pass the topic as an argument: " +
			"troupe produce TOPIC [FILE...]",
		"produce pets -k dog": "--key-delimiter TEXT",
		"produce pets --property parse.key=true": "--key-delimiter TEXT instead of parse.key and " +
			"key.separator",
		"topic --create --topic pets": "unknown flag: --create; use the subcommand: " +
			"troupe topic create",
		"topic create pets --replication-factor 3": "unknown flag: --replication-factor; " +
			"use --replicas NUMBER",
		"topic create pets --config retention.ms=1":         "use --set NAME=VALUE",
		"topic describe --topic pets":                       "troupe topic describe TOPIC",
		"topic list --bootstrap-server localhost:9092":      "use --broker HOST:PORT",
		"topic describe pets --under-replicated-partitions": "troupe cluster partitions --unsettled",
		"topic list --outputs json":                         "did you mean --output?",
	} {
		if got := troupe(t, "", strings.Fields(line)...); got.code != cli.ExitUsage || !strings.Contains(got.problems, want) {
			t.Errorf("troupe %s: exit %d, %s\nwant %q", line, got.code, got.problems, want)
		}
	}
}

// TestKafkaFlagsAreNotOurs finds unreachable hints: those for a flag that the command has.
func TestKafkaFlagsAreNotOurs(t *testing.T) {
	root := rootCommand(&cli.Session{})
	for _, f := range kafkaFlags {
		if f.command == "" {
			continue
		}
		c, _, err := root.Find(strings.Fields(f.command))
		if err != nil {
			c, _, err = root.Find([]string{"topic", f.command})
		}
		if err != nil {
			t.Errorf("there is no command %s", f.command)
			continue
		}
		for name := range strings.FieldsSeq(f.names) {
			if c.Flags().Lookup(name) != nil || len(name) == 1 && c.Flags().ShorthandLookup(name) != nil {
				t.Errorf("%s has a flag %s", c.CommandPath(), name)
			}
		}
	}
}

func TestKafkaAcksValues(t *testing.T) {
	ready, _ := serving(t)
	must(t, "", "topic", "create", "pets", "--partitions", "1", "--broker", ready.Gateway)
	for value, name := range map[string]string{"all": "quorum", "-1": "quorum", "1": "leader", "0": "none"} {
		if got := cli.AcksName(value); got != name {
			t.Errorf("--acks %s is %s, want %s", value, got, name)
		}
		must(t, "cat\n", "produce", "pets", "--acks", value, "--broker", ready.Gateway)
	}
}
