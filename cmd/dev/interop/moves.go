package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"troupe/gateway/tools/task"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	leaderMoves = 9
	// A record can overtake others only if they are in flight when the producer finds the new leader.
	// The producers therefore send often, and refresh their metadata between any two moves.
	movesSendInterval = 10 * time.Millisecond
	movesMetadataAge  = time.Second
	// movesMaxPending keeps a slow producer from falling ever further behind.
	movesMaxPending = 50
)

// moveLeaders moves the leader of each client's partition from broker to broker, while a producer
// without idempotence and without retries writes to it.
func moveLeaders(ctx context.Context, t *trial) ([]outcome, error) {
	for _, c := range t.clients {
		t.topics = append(t.topics, c.name)
	}
	if err := t.cluster.createTopics(ctx, t.topics, 1, nil); err != nil {
		return nil, err
	}
	for _, c := range t.clients {
		s := newSession(c)
		s.history.deliveredFrom[0] = math.MaxInt // There are no consumers.
		if err := t.startSession(ctx, s, c.name, movesMetadataAge); err != nil {
			return nil, err
		}
		s.command("set retries 0")
	}
	if err := t.moveUnderLoad(ctx); err != nil {
		return nil, err
	}
	t.awaitHistory(ctx, "waiting for acknowledgements", (*history).checkResolved)
	for _, topic := range t.topics {
		if err := t.cluster.appendRecords(ctx, topic, 1, endKey, 1); err != nil {
			return nil, err
		}
	}
	t.partitions = 1
	return t.judgeEach(ctx, client.withoutRetries)
}

func (t *trial) moveUnderLoad(ctx context.Context) error {
	var load sync.WaitGroup
	defer load.Wait()
	loadCtx, stop := context.WithCancel(ctx)
	defer stop()
	for _, s := range t.sessions {
		load.Go(func() {
			for task.Sleep(loadCtx, movesSendInterval) == nil {
				if inspect(s, (*history).pendingSends) < movesMaxPending {
					s.send(1, 1, steadyBytes)
				}
			}
		})
	}
	t.awaitAcknowledged(ctx, "warming up")
	for move := range leaderMoves {
		if err := t.cluster.moveLeaders(ctx, t.topics, move%brokerCount); err != nil {
			return err
		}
		if err := task.Sleep(ctx, movesMetadataAge); err != nil {
			return err
		}
		t.awaitAcknowledged(ctx, fmt.Sprintf("after move %d", move+1))
	}
	return nil
}

// awaitAcknowledged waits until each producer has written a record that was sent after this call.
func (t *trial) awaitAcknowledged(ctx context.Context, step string) {
	t.step(step, func(s *session) {
		since := inspect(s, (*history).mark)
		s.await(ctx, t.timeout, step, func() error {
			return inspect(s, func(h *history) error {
				if !slices.ContainsFunc(h.sends[since.key:], func(s send) bool { return s.state == acked }) {
					return errors.New("no new record was acknowledged")
				}
				return nil
			})
		})
	})
}

// moveLeaders makes the broker with the nth lowest ID the preferred leader of partition 0 of each
// topic, requests an election, and waits until all brokers list the new leader.
func (c *cluster) moveLeaders(ctx context.Context, topics []string, n int) error {
	admin := kadm.NewClient(c.admin)
	var leader int32
	err := retry(ctx, clusterTimeout, func(ctx context.Context) error {
		brokers, err := admin.ListBrokers(ctx)
		if err != nil || len(brokers) != len(c.brokers) {
			return errors.Join(err, fmt.Errorf("%d of %d brokers are listed", len(brokers), len(c.brokers)))
		}
		ids := slices.Sorted(slices.Values(brokers.NodeIDs()))
		leader = ids[n]
		var assignments kadm.AlterPartitionAssignmentsReq
		var partitions kadm.TopicsSet
		for _, topic := range topics {
			assignments.Assign(topic, 0, slices.Concat(ids[n:], ids[:n]))
			partitions.Add(topic, 0)
		}
		assigned, err := admin.AlterPartitionAssignments(ctx, assignments)
		if err := errors.Join(err, assigned.Error()); err != nil {
			return err
		}
		elected, err := admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, partitions)
		for _, results := range elected {
			if !errors.Is(results[0].Err, kerr.ElectionNotNeeded) {
				err = errors.Join(err, results[0].Err)
			}
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("moving the leaders: %w", err)
	}
	return c.awaitMetadata(ctx, func(resp *kmsg.MetadataResponse) error {
		for _, t := range resp.Topics {
			if slices.Contains(topics, *t.Topic) && (len(t.Partitions) == 0 || t.Partitions[0].Leader != leader) {
				return fmt.Errorf("broker %d does not lead topic %s", leader, *t.Topic)
			}
		}
		return nil
	})
}
