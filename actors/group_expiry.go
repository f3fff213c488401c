package actors

import (
	"fmt"
	"log/slog"
	"strings"

	"troupe/partitions/catalog"
	"troupe/partitions/groups"
)

// offsetsPerEvent keeps an event's list short enough for a log line and for a command's argument.
const offsetsPerEvent = 256

// auditExpiry logs a group's offsets as lists for `troupe group reset --offsets`, each for one topic. It
// is called before the expiry is proposed, because this broker may never learn the outcome.
func auditExpiry(log *slog.Logger, state *catalog.State, g *groups.Group) {
	for rest := g.Commits; len(rest) > 0; {
		topic := rest[0].Partition.Topic
		var items []string
		for ; len(rest) > 0 && rest[0].Partition.Topic == topic && len(items) < offsetsPerEvent; rest = rest[1:] {
			if rest[0].Offset >= 0 {
				items = append(items, fmt.Sprintf("%d=%d", rest[0].Partition.Number, rest[0].Offset))
			}
		}
		t := state.StoredTopic(topic)
		if t == nil || len(items) == 0 {
			continue
		}
		about := []any{"group", g.Name, "before", string(t.Name) + ":" + strings.Join(items, ",")}
		if state.Deleted.At(topic) != nil {
			about = append(about, "deleted_topic_id", topic.String())
		}
		log.Info("group offsets expiring", slog.Group("audit", about...))
	}
}
