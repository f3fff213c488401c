package loss

import (
	"fmt"

	"troupe/gateway/protocol"
)

// ClientAdvice says what brokers cannot do for clients after a topic was replaced.
const ClientAdvice = "Restart franz-go and librdkafka producers; see DELETION.md."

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
