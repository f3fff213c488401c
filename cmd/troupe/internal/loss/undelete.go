package loss

import (
	"fmt"
	"strings"

	"troupe/gateway/protocol"
)

// ClientAdvice says what brokers cannot do for clients after a topic was replaced.
const ClientAdvice = "Restart franz-go and librdkafka producers; see DELETION.md."

// CopyCommand returns the pipeline that appends one topic's records to another. connection is empty, or
// flags that start with a space. Valid topic names need no quotes.
func CopyCommand(from, to, connection string) string {
	command := func(verb, topic, flags string) string {
		if strings.HasPrefix(topic, "-") {
			return fmt.Sprintf("troupe %s %s%s -- %s", verb, flags, connection, topic)
		}
		return fmt.Sprintf("troupe %s %s %s%s", verb, topic, flags, connection)
	}
	return command("consume", from, "--until end --format json") + " | " + command("produce", to, "--format json")
}

// CopyCaveats returns the sentences that go with CopyCommand.
func CopyCaveats(compacted bool) []string {
	caveats := []string{
		"The copies follow any newer records, and consumers that have read the originals get them again.",
		"If the producers use librdkafka or Sarama, give troupe produce their --partitioner.",
		"An ACL for the exact name does not cover the renamed topic, which its queues keep reading.",
	}
	if compacted {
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
