package main

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"troupe/gateway/tools/task"
)

// isolation is how long one broker runs without the others. It is long enough for every producer to
// send it several records.
const isolation = 1500 * time.Millisecond

// sendTimeout exceeds the longest time for which a library retries a send by default: librdkafka's five minutes.
const sendTimeout = 6 * time.Minute

// runWithDefaults takes clients that have no settings through a trim, a failover, added partitions and restarts
// of their consumers.
func runWithDefaults(ctx context.Context, t *trial) (string, error) {
	t.unconfigured = true
	for _, c := range t.clients {
		if err := t.cluster.createUnreplicated(ctx, c.name, brokerCount); err != nil {
			return "", err
		}
	}
	if err := t.warmUp(ctx, brokerCount, 0); err != nil {
		return "", err
	}
	t.trimPastCommits(ctx)
	if err := t.loseIsolatedLeader(ctx); err != nil {
		return "", err
	}
	if err := t.growAndRestartConsumers(ctx); err != nil {
		return "", err
	}
	// librdkafka can keep sending to a former leader until its sends fail: see INTEROP.md.
	t.timeout = max(t.timeout, sendTimeout)
	if err := t.drain(ctx); err != nil {
		return "", err
	}
	outcomes, err := t.judgeEach(ctx, func(c client) guarantees { return guarantees{durable: !c.unacknowledged} })
	for i, got := range outcomes {
		t.printOutcome("defaults", t.clients[i], got)
		if got.verdict != pass {
			err = errors.Join(err, fmt.Errorf("%s %s: %s", t.clients[i].name, got.verdict, got.detail))
		}
	}
	return fmt.Sprintf("%d clients, no acknowledged record lost or skipped", len(outcomes)), err
}

// createUnreplicated creates a topic with replication factor 1, as several frameworks do by default.
func (c *cluster) createUnreplicated(ctx context.Context, topic string, partitions int32) error {
	return c.administer(ctx, []string{topic}, kerr.TopicAlreadyExists, func(ctx context.Context, a *kadm.Client, t string) error {
		_, err := a.CreateTopic(ctx, partitions, 1, nil, t)
		return err
	})
}

// trimPastCommits deletes the records at the offsets of the stopped groups, which must then read all that remain.
func (t *trial) trimPastCommits(ctx context.Context) {
	t.each(func(s *session) { s.command("leave") })
	t.awaitHistory(ctx, "closing the consumers", (*history).checkLeft)
	t.awaitAppends(ctx, "writing the records to trim")
	t.step("trimming", func(s *session) {
		s.await(ctx, t.timeout, "trimming", func() error {
			admin := kadm.NewClient(t.cluster.admin)
			ends, err := admin.ListEndOffsets(ctx, s.name)
			if err := errors.Join(err, ends.Error()); err != nil {
				return err
			}
			deleted, err := admin.DeleteRecords(ctx, ends.Offsets())
			return errors.Join(err, deleted.Error())
		})
		s.update(func(h *history) { h.storedFrom = len(h.sends) })
	})
	t.awaitAppends(ctx, "writing after the trim")
	t.join()
	t.awaitStable(ctx, "resuming after the trim", t.partitions)
	t.each(func(s *session) {
		for p := 0; s.checksRange && p < t.partitions; p++ {
			s.update(func(h *history) { h.deliveredFrom[p] = len(h.sends) })
		}
	})
}

// loseIsolatedLeader lets broker 0 take records that it cannot replicate, and then has the others take
// over without them. The others are killed too, or they would find the records in their sockets.
func (t *trial) loseIsolatedLeader(ctx context.Context) error {
	t.logf("pausing all brokers but broker 0, and then killing all")
	for _, broker := range t.cluster.brokers[1:] {
		broker.Signal(syscall.SIGSTOP)
	}
	if err := task.Sleep(ctx, isolation); err != nil {
		return err
	}
	for _, broker := range t.cluster.brokers {
		broker.Kill()
	}
	for i := 1; i < brokerCount; i++ {
		if err := t.cluster.start(i); err != nil {
			return err
		}
	}
	t.awaitProgress(ctx, "while broker 0 is down")
	if err := t.cluster.start(0); err != nil {
		return err
	}
	return t.cluster.awaitHealthy(ctx)
}

// growAndRestartConsumers doubles the partitions, and restarts the consumers once each new one has records.
// A running client can take ten minutes to notice a partition, so new producers write those records.
func (t *trial) growAndRestartConsumers(ctx context.Context) error {
	t.partitions *= 2
	if err := t.cluster.growTopics(ctx, t.topics, t.partitions); err != nil {
		return err
	}
	t.each(func(s *session) { s.setProducers(0, 2) })
	t.awaitAppends(ctx, "writing to the new partitions")
	t.each(func(s *session) { s.command("leave") })
	t.awaitHistory(ctx, "closing the consumers", (*history).checkLeft)
	t.awaitAppends(ctx, "writing without consumers")
	t.join()
	t.awaitProgress(ctx, "after the restart of the consumers")
	return nil
}

// awaitAppends waits until every partition of each client's topic has grown.
func (t *trial) awaitAppends(ctx context.Context, step string) {
	t.step(step, func(s *session) {
		var before kadm.ListedOffsets
		s.await(ctx, t.timeout, step, func() error {
			ends, err := kadm.NewClient(t.cluster.admin).ListEndOffsets(ctx, s.name)
			if err := errors.Join(err, ends.Error()); err != nil {
				return err
			}
			if before == nil {
				before = ends
			}
			for p := range int32(t.partitions) {
				if ends[s.name][p].Offset <= before[s.name][p].Offset {
					return fmt.Errorf("partition %d has no new record", p)
				}
			}
			return nil
		})
	})
}
