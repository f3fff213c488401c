package suite

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"time"

	"troupe/cmd/dev/peers/ceiling"
	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/dev/peers/results"
	"troupe/cmd/dev/peers/workload"
)

// stepTime limits how long a load may take to open, to verify, or to finish a run.
const stepTime = 3 * time.Minute

// A run of workload.Long ends after longTime, or after longBytes over all replicas.
const (
	longTime  = time.Minute
	longBytes = 20e9
)

// maxUncrowdedPartitions is the size of the ordinary workloads' topics.
const maxUncrowdedPartitions = 6

// contender is a system under test. Kafka with and without fsync are different topics in the same
// cluster, so they share the JVMs and their warm-up.
type contender struct {
	name    string
	cluster *rig.Cluster
	topic   workload.Topic // the zero value if it has none
	load    workload.Load  // nil between workloads
	// workload is what load runs. written is the size of the topic's produce requests so far.
	workload workload.Workload
	written  int64
}

func (c *contender) isKafka() bool { return c.name == results.Kafka || c.name == results.KafkaFsync }

func (c *contender) closeLoad() {
	if c.load != nil {
		c.load.Close()
		c.load = nil
	}
}

// suite runs the workloads for one cluster size. All clusters run at once, and one at a time has load.
type suite struct {
	versusPlan
	size       int
	progress   io.Writer
	began      time.Time
	clusters   []*rig.Cluster
	ceiling    *ceiling.Server
	contenders []*contender
	topics     int           // how many have been created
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
			err = errors.Join(err, c.Close())
		}
		if s.ceiling != nil {
			err = errors.Join(err, s.ceiling.Close())
		}
	}()
	if err := s.start(ctx); err != nil {
		return err
	}
	s.warmUpLeft = time.Duration(4*s.size) * s.warmUp // each JVM starts cold, on shared CPUs
	return s.runAll(ctx, s.runWorkload, save)
}

// runAll runs every workload, and returns all failures. A failed workload has no results, but does
// not cost those after it: on saturated CPUs, a leader change is enough to fail a replayed one.
func (s *suite) runAll(ctx context.Context, run func(context.Context, workload.Workload) (results.Series, error),
	save func(results.Series) error) (failures error) {
	reusable := "" // the Topic of the previous workload, if that succeeded
	for _, w := range s.workloads {
		if w.Topic != reusable {
			if err := s.deleteTopics(ctx, s.contenders...); err != nil {
				return errors.Join(failures, err)
			}
		}
		s.warmUpLeft += s.warmUp
		series, err := run(ctx, w)
		if err != nil {
			s.logf("%-16s x%d failed: %v", w.Name, s.size, err)
			failures, reusable = errors.Join(failures, fmt.Errorf("%s: %w", w.Name, err)), ""
			continue
		}
		reusable = w.Topic
		if err := save(series); err != nil {
			return errors.Join(failures, err)
		}
	}
	return failures
}

func (s *suite) start(ctx context.Context) (err error) {
	var kafkaCluster *rig.Cluster
	for _, name := range s.systems {
		c := &contender{name: name, cluster: kafkaCluster}
		s.contenders = append(s.contenders, c)
		if c.isKafka() && kafkaCluster != nil {
			continue
		}
		c.cluster = &rig.Cluster{Directory: filepath.Join(s.directory, fmt.Sprintf("%s-%d", name, s.size))}
		s.clusters = append(s.clusters, c.cluster)
		switch name {
		case results.Troupe:
			err = c.cluster.StartTroupe(ctx, s.troupe, s.size, s.profile > 0, s.encryption.TroupeFlags...)
		case results.Before:
			err = c.cluster.StartTroupe(ctx, s.before, s.size, s.profile > 0, s.encryption.TroupeFlags...)
		case results.Ceiling:
			if s.ceiling, err = ceiling.StartTLS(s.encryption.Server); err == nil {
				c.cluster.Seeds = []string{s.ceiling.Addr()}
			}
		default:
			kafkaCluster = c.cluster
			err = c.cluster.StartKafka(ctx, s.cache, s.size, s.kafkaProperties+s.encryption.KafkaProperties)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// entrants returns the contenders that run a workload. Kafka's memory is set by its heap size, and
// fsync has no part in reading. Kafka's followers visit every partition in each fetch, so a second
// topic with many replicated partitions would slow Kafka without fsync. The client's ceiling applies
// only to throughput, and the long write has the same one as the short. Its server has no groups.
func (s *suite) entrants(w workload.Workload) []*contender {
	crowded := s.size > 1 && w.Partitions > maxUncrowdedPartitions && slices.Contains(s.systems, results.Kafka)
	return slices.DeleteFunc(slices.Clone(s.contenders), func(c *contender) bool {
		switch c.name {
		case results.Kafka:
			return w.Kind == workload.Memory
		case results.KafkaFsync:
			return w.Kind == workload.Memory || w.Kind == workload.Read || w.Kind == workload.Long || crowded
		case results.Ceiling:
			return w.Kind == workload.Memory || w.Kind == workload.Latency || w.Kind == workload.Long || w.Kind == workload.Follow
		}
		return false
	})
}

func (s *suite) runWorkload(ctx context.Context, w workload.Workload) (results.Series, error) {
	series := results.Series{Workload: w.Name, Kind: w.Kind, Brokers: s.size,
		Rounds: map[string][]results.Sample{}, WarmUp: map[string][]results.Sample{}}
	if w.Kind == workload.Long {
		w.MaxBytes = longBytes / int64(s.size)
	}
	entrants := s.entrants(w)
	for _, c := range entrants {
		if err := s.open(ctx, c, w); err != nil {
			return series, fmt.Errorf("%s: %w", c.name, err)
		}
		defer c.closeLoad()
	}
	opened := time.Now()
	for _, c := range entrants {
		if err := s.warm(ctx, c, &series); err != nil {
			return series, fmt.Errorf("%s: %w", c.name, err)
		}
	}
	s.logf("%-16s x%d warmed up in %.0f s", w.Name, s.size, time.Since(opened).Seconds())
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
	case workload.Long:
		d = longTime
	}
	for _, order := range rig.Rounds(rounds, entrants) {
		for _, c := range order {
			sample, err := s.sample(ctx, c, series, d)
			if err == nil {
				err = s.limitTopic(ctx, c)
			}
			if err != nil {
				return fmt.Errorf("%s: %w", c.name, err)
			}
			series.Rounds[c.name] = append(series.Rounds[c.name], sample)
		}
		if err := s.probe(series); err != nil {
			return err
		}
	}
	return nil
}

// finish saves the profiles, if requested, and verifies the topic.
func (s *suite) finish(ctx context.Context, c *contender, w workload.Workload) error {
	ctx, cancel := context.WithTimeout(ctx, s.profile+stepTime)
	defer cancel()
	if s.profile > 0 && len(c.cluster.HTTP) > 0 {
		prefix := filepath.Join(s.directory, fmt.Sprintf("%s-x%d-%s", w.Name, s.size, c.name))
		if err := c.cluster.SaveProfiles(ctx, prefix, s.profile, func() error {
			_, err := c.load.Run(ctx, s.profile)
			return err
		}); err != nil {
			return err
		}
	}
	return c.load.Verify(ctx)
}
