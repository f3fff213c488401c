package backup

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"troupe/gateway/tools/health"
	"troupe/partitions/catalog"
)

// keptLevel is the feature level that a cluster needs to restore the dead records that queues keep.
const keptLevel = int64(catalog.SafeDefaults)

// readLevel sets r.level, and fails if it is too low for any restore.
func (r *restoration) readLevel(ctx context.Context) error {
	cluster, err := r.client.DescribeCluster(ctx)
	if err != nil {
		return err
	}
	if err := health.CheckMinLevel(cluster); err != nil {
		return fmt.Errorf("nothing was restored: %w", err)
	}
	r.level = cluster.Level
	return nil
}

// checkLevel fails if the cluster's feature level is too low for the topics.
func (r *restoration) checkLevel() error {
	var need int64
	causes := map[string]string{}
	for _, t := range r.topics {
		if level := int64(t.Level); level > r.level {
			need, causes[t.Name] = max(need, level), fmt.Sprintf("%s (created at level %d)", t.Name, level)
		}
	}
	for _, q := range r.queues() {
		if len(q.Unread) > 0 && r.level < keptLevel {
			need, causes[q.Unread[0]] = max(need, keptLevel), q.Unread[0]+" (is held by a queue)"
		}
		for _, t := range q.Topics {
			if r.level < keptLevel && t.hasKeptOrDelayed() {
				need, causes[t.Topic] = max(need, keptLevel), t.Topic+" (has records that a queue keeps or delays)"
			}
		}
	}
	if need == 0 {
		return nil
	}
	return levelError(r.level, need, "these topics: "+strings.Join(slices.Sorted(maps.Values(causes)), ", "),
		", or skip these topics with --exclude-topic")
}

func levelError(level, need int64, subject, alternative string) error {
	return fmt.Errorf("nothing was restored, because the cluster is at feature level %d, and level %d is required "+
		"for %s; upgrade all brokers and wait until `troupe cluster status` shows level %d%s",
		level, need, subject, need, alternative)
}
