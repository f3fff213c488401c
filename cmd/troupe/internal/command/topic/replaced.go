package topic

import (
	"context"
	"fmt"
	"time"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
	"troupe/partitions/catalog"
)

// hintTimeout limits how long a hint can delay a command that has done its work.
const hintTimeout = 5 * time.Second

// hintReplaced names the topics that had a name until an undeletion, because erasing under that name leaves
// their records. It omits what the user cannot list.
func hintReplaced(ctx context.Context, s *cli.Session, broker *client.Client, name string) {
	ctx, cancel := context.WithTimeout(ctx, hintTimeout)
	defer cancel()
	hint := func(topic string, topicID client.TopicID, command string) {
		if topic == catalog.ReplacedName(name, topicID.String()) {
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
