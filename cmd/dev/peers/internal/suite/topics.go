package suite

import (
	"context"
	"fmt"
	"time"

	"troupe/cmd/dev/peers/ceiling"
	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/dev/peers/results"
	"troupe/cmd/dev/peers/workload"
)

// maxTopicBytes is the size, over all replicas, at which a topic is replaced after a run.
const maxTopicBytes = 4e9

// open creates the contender's topic unless the previous workload left it, and connects the clients.
func (s *suite) open(ctx context.Context, c *contender, w workload.Workload) error {
	ctx, cancel := context.WithTimeout(ctx, stepTime)
	defer cancel()
	if c.topic.Name == "" {
		s.topics++
		c.topic = workload.Topic{
			Name: fmt.Sprintf("%s.%s.%d", w.Topic, c.name, s.topics), Partitions: w.Partitions, Replicas: s.size,
			TLS: s.encryption.Client,
		}
		switch c.name {
		case results.KafkaFsync:
			c.topic.Configs = map[string]string{"flush.messages": "1"}
		case results.Ceiling:
			c.topic.Replicas = 1
			if w.Kind == workload.Read {
				c.topic.Configs = map[string]string{ceiling.Keep: "true"}
			}
		}
		if err := c.topic.Create(ctx, c.cluster.Seeds); err != nil {
			return err
		}
	}
	w.TLS = s.encryption.Client
	load, err := w.Open(ctx, c.cluster.Seeds, c.topic.Name)
	if err == nil {
		c.workload, c.load = w, load
	}
	return err
}

// limitTopic replaces the contender's topic with an empty one if it has become too large to keep,
// and after every run of the long write.
func (s *suite) limitTopic(ctx context.Context, c *contender) error {
	if c.workload.Kind != workload.Long && c.written*int64(c.topic.Replicas) < maxTopicBytes ||
		c.workload.Kind == workload.Memory || c.name == results.Ceiling {
		return nil
	}
	if err := c.load.Verify(ctx); err != nil {
		return err
	}
	c.closeLoad()
	if err := s.deleteTopics(ctx, c); err != nil {
		return err
	}
	return s.open(ctx, c, c.workload)
}

// deleteTopics deletes the contenders' topics and waits until their files are gone, so that the
// deletion does not slow a later run.
func (s *suite) deleteTopics(ctx context.Context, contenders ...*contender) error {
	const deleteTime = 30 * time.Second
	remaining := map[*rig.Cluster]int{}
	for _, c := range s.clusters {
		remaining[c] = c.Directories()
	}
	for _, c := range contenders {
		if c.topic.Name == "" {
			continue
		}
		remove := c.topic.Delete
		if c.name == results.Troupe || c.name == results.Before {
			remove = c.topic.Purge
		}
		if err := remove(ctx, c.cluster.Seeds); err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
		remaining[c.cluster] -= c.topic.Partitions * c.topic.Replicas
		c.topic, c.written = workload.Topic{}, 0
	}
	began := time.Now()
	for _, c := range s.clusters {
		for c.Directories() > max(remaining[c], 0) && ctx.Err() == nil {
			if time.Since(began) > deleteTime {
				s.logf("%s still has files of deleted topics after %v", c.Directory, deleteTime)
				break
			}
			time.Sleep(100 * time.Millisecond)
		}
	}
	return ctx.Err()
}
