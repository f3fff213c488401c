package health

import (
	"fmt"
	"strings"

	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

// FeatureLevel is the part of a cluster's status that says which formats its brokers may use with
// each other.
type FeatureLevel struct {
	Level  int64    `json:"feature_level"`
	Next   int64    `json:"next_feature_level,omitempty"` // omitted if no broker supports a higher level
	Behind []string `json:"feature_level_held_back_by"`   // empty if nothing blocks the automatic upgrade
}

func featureLevelOf(c *protocol.DescribeClusterResponse) FeatureLevel {
	return FeatureLevel{Level: max(c.Level, int64(catalog.FirstLevel)), Next: c.NextLevel, Behind: append([]string{}, c.Behind...)}
}

// text describes the level, and the first few brokers that block an upgrade.
func (l FeatureLevel) text() string {
	const maxListed = 3
	behind := strings.Join(l.Behind[:min(maxListed, len(l.Behind))], "; by ")
	if more := len(l.Behind) - maxListed; more > 0 {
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

// CheckMinLevel returns an error if a cluster is too old to be the target of a restore or a migration.
func CheckMinLevel(c *protocol.DescribeClusterResponse) error {
	if level := featureLevelOf(c).Level; level < int64(catalog.MinLevel) {
		return fmt.Errorf("the target cluster is at feature level %d, but this command needs %d; upgrade it first",
			level, catalog.MinLevel)
	}
	return nil
}
