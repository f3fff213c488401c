package loss

import (
	"fmt"
	"strings"

	"troupe/gateway/protocol"
)

// ClientAdvice says what brokers cannot do for clients after a topic was replaced.
const ClientAdvice = "Restart franz-go and librdkafka producers; see DELETION.md."

// Copy describes how to append a replaced topic's records to the undeleted one.
type Copy struct {
	From, To  string
	SameCount bool // of partitions
	Compacted bool // To is, or may be
}

// Command returns the pipeline. connection is empty, or flags that start with a space. Valid topic names
// need no quotes.
func (c Copy) Command(connection string) string {
	command := func(verb, topic, flags string) string {
		if strings.HasPrefix(topic, "-") {
			return fmt.Sprintf("troupe %s %s%s -- %s", verb, flags, connection, topic)
		}
		return fmt.Sprintf("troupe %s %s %s%s", verb, topic, flags, connection)
	}
	flags := "--format json"
	if c.SameCount { // a key's hash may not reproduce the producer's choice
		flags += " --keep-partition"
	}
	return command("consume", c.From, "--until end --format json") + " | " + command("produce", c.To, flags)
}

// Caveats returns the sentences that go with Command.
func (c Copy) Caveats() []string {
	placement := "If the producers use librdkafka or Sarama, give troupe produce their --partitioner."
	if c.SameCount {
		placement = "If the producers chose partitions by key before some were added, leave out --keep-partition."
	}
	caveats := []string{
		"The copies follow any newer records, and consumers that have read the originals get them again.",
		placement,
		"An ACL for the exact name does not cover the renamed topic, which its queues keep reading.",
	}
	if strings.HasSuffix(c.To, "-changelog") || strings.HasSuffix(c.To, "-repartition") {
		caveats = append(caveats, "For Kafka Streams, this copy can give wrong state: read DELETION.md first.")
	}
	if c.Compacted {
		caveats = append(caveats, "In a compacted topic, a copy replaces a newer value of its key.")
	}
	return caveats
}

// UndeleteWarnings returns what needs attention after an undeletion.
func UndeleteWarnings(done *protocol.UndeleteTopicResponse) (warnings []string) {
	if done.Consumers != "" {
		warnings = append(warnings, "these consumers may skip or repeat records until you stop them and reset their "+
			"offsets: "+done.Consumers)
	}
	if done.Unconfirmed > 0 {
		warnings = append(warnings, fmt.Sprintf("%d of the brokers did not confirm the change, and may still use "+
			"the former names; check that the cluster is healthy before you start consumers or copy records",
			done.Unconfirmed))
	}
	return warnings
}
