package topic

import (
	"context"
	"fmt"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
)

// hintReplaced names the topics that had a name until an undeletion, because erasing under that name leaves
// their records. It omits what the user cannot list.
func hintReplaced(ctx context.Context, s *cli.Session, broker *client.Client, name string) {
	hint := func(topic string, topicID client.TopicID, command string) {
		if topic == protocol.ReplacedName(name, topicID.String()) {
			fmt.Fprintf(s.Hints(s.Problems), "topic %s still has the records that it got as %s; once you need none "+
				"of them, run `troupe topic %s`\n", topic, name, command)
		}
	}
	if live, err := broker.ListTopics(ctx); err == nil {
		for _, t := range live {
			hint(t.Topic, t.TopicID, "delete "+t.Topic+" --purge")
		}
	}
	if kept, err := broker.ListDeletedTopics(ctx, ""); err == nil {
		for _, t := range kept.Topics {
			hint(t.Topic, t.TopicID, "purge "+t.Topic)
		}
	}
}
