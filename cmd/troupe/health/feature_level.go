package health

import (
	"fmt"
	"strings"

	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

// FeatureLevel is the part of a cluster's status that tells what its brokers can write for each other.
type FeatureLevel struct {
	Level  int64    `json:"feature_level"`
	Next   int64    `json:"next_feature_level,omitempty"` // absent: no broker knows a higher one
	Behind []string `json:"feature_level_held_back_by"`   // empty: the next one follows by itself
}

func featureLevelOf(c *protocol.DescribeClusterResponse) FeatureLevel {
	return FeatureLevel{Level: max(c.Level, int64(catalog.FirstLevel)), Next: c.NextLevel, Behind: append([]string{}, c.Behind...)}
}

// text says it in a sentence, with the first few of those that hold it back.
func (l FeatureLevel) text() string {
	const few = 3
	behind := strings.Join(l.Behind[:min(few, len(l.Behind))], "; by ")
	if more := len(l.Behind) - few; more > 0 {
		behind += fmt.Sprintf("; and by %d more", more)
	}
	switch {
	case l.Next == 0:
		return fmt.Sprintf("feature level %d", l.Level)
	case len(l.Behind) == 0:
		return fmt.Sprintf("feature level %d; upgrading to %d shortly", l.Level, l.Next)
	}
	return fmt.Sprintf("feature level %d; upgrade to %d is blocked by %s", l.Level, l.Next, behind)
}
