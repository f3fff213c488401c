package main

import (
	"strings"

	"github.com/spf13/cobra"
)

// kafkaFlag is a flag of Kafka's tools or kcat that users may type out of habit.
type kafkaFlag struct {
	names   string // space-separated, without dashes
	command string // the troupe command that the hint applies to; "" for any
	hint    string // USAGE is replaced by the command's usage line, FLAG by the flag's name
}

const brokerHint = "use --broker HOST:PORT"

// kafkaFlags lists the flags that have an equivalent here. The first match wins.
var kafkaFlags = []kafkaFlag{
	{"bootstrap-server bootstrap-servers broker-list brokers zookeeper b", "", brokerHint},
	{"topic t", "", "pass the topic as an argument: USAGE"},

	{"from-beginning", "consume", "use --from start (the default)"},
	{"offset o", "consume", "use --from with start, end, an offset or a time"},
	{"max-messages c", "consume", "use -n NUMBER"},
	{"timeout-ms exit-on-idle e", "consume", "use --until end to stop after the last record"},
	{"property formatter formatter-property key-deserializer value-deserializer f", "consume",
		`use --format, such as --format '%k %v\n' for key and value`},
	{"group-id g G", "consume", "use --group NAME"},

	{"k", "produce", "use --key-delimiter TEXT or --key-regex PATTERN to take the key from each line, or --key in an indexed topic"},
	{"property reader-property line-reader K", "produce",
		"use --key-delimiter TEXT instead of parse.key and key.separator, and --null-value TEXT instead of " +
			"null.marker"},
	{"compression-codec z", "produce", "use --compression"},
	{"request-required-acks producer-property", "produce",
		"use the flags --acks and --compression instead of the properties acks and compression.type"},

	{"create list describe alter delete", "topic", "use the subcommand: troupe topic FLAG"},
	{"replication-factor", "create", "use --replicas NUMBER"},
	{"replication-factor", "alter", "use --set replicas=NUMBER"},
	{"config add-config", "create", "use --set NAME=VALUE"},
	{"config add-config", "alter", "use --set NAME=VALUE"},
	{"delete-config", "alter", "use --unset NAME"},
	{"under-replicated-partitions unavailable-partitions", "", "use `troupe cluster partitions --unsettled`"},
}

// kafkaHint returns the equivalent of an unknown flag, or "" if it is not one of kafkaFlags.
func kafkaHint(c *cobra.Command, name string) string {
	for _, f := range kafkaFlags {
		if f.command != "" && f.command != c.Name() {
			continue
		}
		for known := range strings.FieldsSeq(f.names) {
			if known == name {
				return strings.NewReplacer("USAGE", strings.TrimSuffix(c.UseLine(), " [flags]"), "FLAG", name).Replace(f.hint)
			}
		}
	}
	return ""
}
