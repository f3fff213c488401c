package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"time"

	"troupe/cmd/peers/results"
	"troupe/cmd/peers/workload"
)

// stepTime limits how long a load may take to open, to verify, or to finish a run.
const stepTime = 3 * time.Minute

// contender is a system under test. Kafka with and without fsync are different topics in the same
// cluster, so they share the JVMs and their warm-up.
type contender struct {
	name    string
	cluster *cluster
	topic   workload.Topic // the zero value if it has none
	load    workload.Load
}

func (c *contender) isKafka() bool { return c.name == results.Kafka || c.name == results.KafkaFsync }

// suite runs the workloads for one cluster size. All clusters run at once, and one at a time has load.
type suite struct {
	versusPlan
	size       int
	progress   io.Writer
	began      time.Time
	clusters   []*cluster
	contenders []*contender
	warmUpLeft time.Duration // what Kafka may still spend on warm-ups

	kafkaProperties string // more lines for server.properties
}

func (s *suite) logf(format string, values ...any) {
	fmt.Fprintf(s.progress, "%4.0fs %s\n", time.Since(s.began).Seconds(), fmt.Sprintf(format, values...))
}

// run starts the clusters, passes each workload's results to save, and removes the clusters.
func (s *suite) run(ctx context.Context, save func(results.Series) error) (err error) {
	defer func() {
		for _, c := range s.clusters {
			err = errors.Join(err, c.close())
		}
	}()
	if err := s.start(ctx); err != nil {
		return err
	}
	s.warmUpLeft = time.Duration(4*s.size) * s.warmUp // each JVM starts cold, on shared CPUs
	for i, w := range s.workloads {
		if i > 0 && w.Topic != s.workloads[i-1].Topic {
			if err := s.deleteTopics(ctx); err != nil {
				return err
			}
		}
		s.warmUpLeft += s.warmUp
		series, err := s.runWorkload(ctx, w)
		if err != nil {
			return fmt.Errorf("%s: %w", w.Name, err)
		}
		if err := save(series); err != nil {
			return err
		}
	}
	return nil
}

func (s *suite) start(ctx context.Context) (err error) {
	var kafkaCluster *cluster
	for _, name := range s.systems {
		c := &contender{name: name, cluster: kafkaCluster}
		s.contenders = append(s.contenders, c)
		if c.isKafka() && kafkaCluster != nil {
			continue
		}
		c.cluster = &cluster{directory: filepath.Join(s.directory, fmt.Sprintf("%s-%d", name, s.size))}
		s.clusters = append(s.clusters, c.cluster)
		switch name {
		case results.Troupe:
			err = c.cluster.startTroupe(ctx, s.troupe, s.size, s.profile > 0)
		case results.Before:
			err = c.cluster.startTroupe(ctx, s.before, s.size, s.profile > 0)
		default:
			kafkaCluster, err = c.cluster, c.cluster.startKafka(ctx, s.cache, s.size, s.kafkaProperties)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// entrants returns the contenders that run a workload. Kafka's memory is set by its heap size, and
// fsync has no part in reading. Kafka's followers visit every partition in each fetch, so a second
// topic with many replicated partitions would slow Kafka without fsync.
func (s *suite) entrants(w workload.Workload) []*contender {
	crowded := s.size > 1 && w.Partitions > fewPartitions && slices.Contains(s.systems, results.Kafka)
	return slices.DeleteFunc(slices.Clone(s.contenders), func(c *contender) bool {
		return w.Kind == workload.Memory && c.isKafka() || c.name == results.KafkaFsync && (w.Kind == workload.Read || crowded)
	})
}

func (s *suite) runWorkload(ctx context.Context, w workload.Workload) (results.Series, error) {
	series := results.Series{Workload: w.Name, Kind: w.Kind, Brokers: s.size,
		Rounds: map[string][]results.Sample{}, WarmUp: map[string][]results.Sample{}}
	entrants := s.entrants(w)
	for _, c := range entrants {
		if err := s.open(ctx, c, w); err != nil {
			return series, fmt.Errorf("%s: %w", c.name, err)
		}
		defer c.load.Close()
	}
	opened := time.Now()
	for _, c := range entrants {
		if err := s.warm(ctx, c, &series); err != nil {
			return series, fmt.Errorf("%s: %w", c.name, err)
		}
	}
	s.logf("%-11s x%d warmed up in %.0f s", w.Name, s.size, time.Since(opened).Seconds())
	if err := s.runRounds(ctx, entrants, &series); err != nil {
		return series, err
	}
	for _, c := range entrants {
		if err := s.finish(ctx, c, w); err != nil {
			return series, fmt.Errorf("%s: %w", c.name, err)
		}
		s.logf("%s", series.Summary(c.name))
	}
	return series, nil
}

// runRounds runs every entrant once per round, and reverses the order after each round.
func (s *suite) runRounds(ctx context.Context, entrants []*contender, series *results.Series) error {
	rounds, d := s.rounds, s.duration
	switch series.Kind {
	case workload.Memory:
		rounds = 1
	case workload.Latency:
		d *= 2
	}
	order := slices.Clone(entrants)
	for range rounds {
		for _, c := range order {
			sample, err := s.sample(ctx, c, series, d)
			if err != nil {
				return fmt.Errorf("%s: %w", c.name, err)
			}
			series.Rounds[c.name] = append(series.Rounds[c.name], sample)
		}
		slices.Reverse(order)
		if err := s.probe(series); err != nil {
			return err
		}
	}
	return nil
}

// open creates the contender's topic unless the previous workload left it, and connects the clients.
func (s *suite) open(ctx context.Context, c *contender, w workload.Workload) (err error) {
	ctx, cancel := context.WithTimeout(ctx, stepTime)
	defer cancel()
	if c.topic.Name == "" {
		c.topic = workload.Topic{Name: w.Topic + "." + c.name, Partitions: w.Partitions, Replicas: s.size}
		if c.name == results.KafkaFsync {
			c.topic.Configs = map[string]string{"flush.messages": "1"}
		}
		if err := c.topic.Create(ctx, c.cluster.seeds); err != nil {
			return err
		}
	}
	c.load, err = w.Open(ctx, c.cluster.seeds, c.topic.Name)
	return err
}

// finish saves the profiles, if requested, and verifies the topic.
func (s *suite) finish(ctx context.Context, c *contender, w workload.Workload) error {
	ctx, cancel := context.WithTimeout(ctx, s.profile+stepTime)
	defer cancel()
	if s.profile > 0 && !c.isKafka() {
		prefix := filepath.Join(s.directory, fmt.Sprintf("%s-x%d-%s", w.Name, s.size, c.name))
		if err := c.cluster.saveProfiles(ctx, prefix, s.profile, func() error {
			_, err := c.load.Run(ctx, s.profile)
			return err
		}); err != nil {
			return err
		}
	}
	return c.load.Verify(ctx)
}

// deleteTopics deletes all topics and waits until their files are gone, so that the deletion does
// not slow a later run.
func (s *suite) deleteTopics(ctx context.Context) error {
	const deleteTime = 30 * time.Second
	remaining := map[*cluster]int{}
	for _, c := range s.clusters {
		remaining[c] = c.directories()
	}
	for _, c := range s.contenders {
		if c.topic.Name == "" {
			continue
		}
		if err := c.topic.Delete(ctx, c.cluster.seeds); err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
		remaining[c.cluster] -= c.topic.Partitions * c.topic.Replicas
		c.topic = workload.Topic{}
	}
	began := time.Now()
	for _, c := range s.clusters {
		for c.directories() > remaining[c] && ctx.Err() == nil {
			if time.Since(began) > deleteTime {
				s.logf("%s still has files of deleted topics after %v", c.directory, deleteTime)
				break
			}
			time.Sleep(100 * time.Millisecond)
		}
	}
	return ctx.Err()
}
