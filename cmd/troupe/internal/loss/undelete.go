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

// keepsPartitions reports whether the producers' choice of partitions holds in the target. A key's hash
// may not reproduce it: Kafka Streams writes a changelog by task.
func (c Copy) keepsPartitions() bool { return c.SameCount || strings.HasSuffix(c.To, "-changelog") }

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
	if c.keepsPartitions() {
		flags += " --keep-partition"
	}
	read := "--until end --format json"
	if strings.HasSuffix(c.To, "-repartition") { // the changelogs have the effect of the processed records
		read += ` --group "${APPLICATION_ID:?set it to the application.id of Kafka Streams}"`
	}
	return command("consume", c.From, read) + " | " + command("produce", c.To, flags)
}

// Caveats returns the sentences that go with Command.
func (c Copy) Caveats() []string {
	placement := "If the producers use librdkafka or Sarama, give troupe produce their --partitioner."
	if c.keepsPartitions() {
		placement = "If the producers chose partitions by key before some were added, leave out --keep-partition."
	}
	caveats := []string{
		"The copies follow any newer records, and consumers that have read the originals get them again.",
		"To copy only what a stopped group has not processed, give troupe consume its --group.",
		placement,
		"An ACL for the exact name does not cover the renamed topic, which its queues keep reading.",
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
