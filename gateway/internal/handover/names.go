package handover

import (
	"strings"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Name is a topic name that is about to pass to a topic.
type Name struct {
	Name id.Topic
	To   id.TopicID
	// Reused is set if another topic is known to have had the name. Then a subscription suffices to count
	// as its consumer. Otherwise only a fetch does.
	Reused bool
}

// ReplacedName returns a name for a replaced topic that the same prefixed ACLs cover, and that no client
// has used.
func ReplacedName(t *catalog.Topic) id.Topic {
	suffix := replacedSuffix(t)
	return t.Name[:min(len(t.Name), catalog.MaxNameBytes-len(suffix))] + id.Topic(suffix)
}

func replacedSuffix(t *catalog.Topic) string { return "-replaced-" + t.ID.String() }

func wasReplaced(t *catalog.Topic) bool { return strings.HasSuffix(string(t.Name), replacedSuffix(t)) }
