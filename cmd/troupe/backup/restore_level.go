package backup

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"troupe/partitions/batch"
	"troupe/partitions/catalog"
)

// The feature levels that a cluster needs to restore any backup, compacted batches, queues, schemas,
// client quotas, tiered topics, scheduled queues and the dead records that queues keep.
const (
	restoreLevel    = 5
	compactionLevel = 6
	queueLevel      = 9
	schemaLevel     = 12
	quotaLevel      = 14
	tieringLevel    = 15
	scheduleLevel   = 29
	keptLevel       = 31
)

// checkLevel sets r.level, and fails if it is too low for the topics.
func (r *restoration) checkLevel(ctx context.Context) error {
	cluster, err := r.client.DescribeCluster(ctx)
	if err != nil {
		return err
	}
	if cluster.Level < restoreLevel {
		return levelError(cluster.Level, restoreLevel, "every restore", "")
	}
	r.level = cluster.Level
	if err := r.checkQuotaLevel(); err != nil {
		return err
	}
	compacted, err := r.tooNewBatches(ctx)
	if err != nil {
		return err
	}
	var need int64
	causes := map[string]string{}
	for _, t := range r.topics {
		if level := int64(t.Level); level > cluster.Level {
			need, causes[t.Name] = max(need, level), fmt.Sprintf("%s (created at level %d)", t.Name, level)
		}
		if compacted[t.Name] {
			need, causes[t.Name] = max(need, compactionLevel), t.Name+" (has compacted records)"
		}
	}
	for _, q := range r.queues() {
		if len(q.Unread) > 0 && cluster.Level < keptLevel {
			need, causes[q.Unread[0]] = max(need, keptLevel), q.Unread[0]+" (is held by a queue)"
		}
		for _, t := range q.Topics {
			if cluster.Level < keptLevel && t.hasKeptOrDelayed() {
				need, causes[t.Topic] = max(need, keptLevel), t.Topic+" (has records that a queue keeps or delays)"
			} else if cluster.Level < scheduleLevel && (t.hasZones() || catalog.Scheduled(r.savedSettings(q.Name))) {
				need, causes[t.Topic] = max(need, scheduleLevel), t.Topic+" (is read by a scheduled queue)"
			} else if cluster.Level < queueLevel {
				need, causes[t.Topic] = max(need, queueLevel), t.Topic+" (is read by a queue)"
			}
		}
	}
	if need == 0 {
		return nil
	}
	return levelError(cluster.Level, need, "these topics: "+strings.Join(slices.Sorted(maps.Values(causes)), ", "),
		", or skip these topics with --exclude-topic")
}

// tooNewBatches returns the topics with compacted batches, if the cluster would reject those. Only the
// batches show whether a topic was compacted: its policy may have changed.
func (r *restoration) tooNewBatches(ctx context.Context) (map[string]bool, error) {
	if r.level >= compactionLevel {
		return nil, nil
	}
	var mu sync.Mutex
	compacted := map[string]bool{}
	err := r.dir.verify(ctx, r.topics, r.Observer, func(ref partitionRef, h batch.Header, _ []byte) error {
		if h.Compacted() && h.NextOffset() > ref.partition().Start {
			mu.Lock()
			defer mu.Unlock()
			compacted[ref.topic.Name] = true
		}
		return nil
	})
	return compacted, err
}

func levelError(level, need int64, subject, alternative string) error {
	return fmt.Errorf("nothing was restored, because the cluster is at feature level %d, and level %d is required "+
		"for %s; upgrade all brokers and wait until `troupe cluster status` shows level %d%s",
		level, need, subject, need, alternative)
}
