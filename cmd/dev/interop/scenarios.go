package main

import (
	"context"
	"fmt"
	"syscall"
	"time"

	"troupe/gateway/tools/task"
)

// scenario is one disruption: a column of the table.
type scenario struct {
	name       string
	title      string
	partitions int
	// changesLeaders is set if producers must retry at another or a new leader. Each client is then
	// held only to the guarantees of its defaults.
	changesLeaders bool
	// changesTopic is set if clients notice the change only at their periodic metadata refresh, so
	// that -metadata-age applies.
	changesTopic bool
	// disrupt runs while all clients produce and consume at the steady rate.
	disrupt func(context.Context, *trial) error
	// run is set in place of the fields above, except name and title, by a scenario with its own load.
	// It returns the outcomes in the order of the clients.
	run func(context.Context, *trial) ([]outcome, error)
	// idle is set if the scenario runs on one broker, behind a proxy that observes the fetches.
	idle bool
	// transactional is set if the clients need a transactional producer.
	transactional bool
	// troupeOnly is set if the scenario needs features that Kafka lacks.
	troupeOnly bool
}

// applies reports whether a client can run the scenario on a system, "troupe" or "kafka".
func (sc scenario) applies(system string, c client) bool {
	return !(sc.transactional && c.noTransactions) && !(sc.troupeOnly && system != "troupe")
}

var scenarios = []scenario{
	{name: "kill", title: "`kill -9`", partitions: 3, changesLeaders: true, disrupt: restartEach(syscall.SIGKILL)},
	{name: "restart", title: "rolling restart", partitions: 3, changesLeaders: true, disrupt: restartEach(syscall.SIGTERM)},
	{name: "overload", title: "overload", partitions: 1, disrupt: overload},
	{name: "recreate", title: "recreated topic", partitions: 3, changesLeaders: true, changesTopic: true, disrupt: recreate},
	{name: "grow", title: "added partitions", partitions: 3, changesLeaders: true, changesTopic: true, disrupt: grow},
	{name: "retention", title: "overtaken by retention", partitions: 3, disrupt: overtake},
	{name: "compacted", title: "compacted topic", run: readCompacted},
	{name: "transactions", title: "transactions", run: copyInTransactions, transactional: true},
	{name: "moves", title: "leader moves without retries", run: moveLeaders},
	{name: "idle-compacted", title: "idle: compacted transactions", run: readIdle(prepareIdleCompacted), idle: true},
	{name: "idle-aborted", title: "idle: large abort", run: readIdle(prepareIdleAborted), idle: true},
	{name: "idle-restored", title: "idle: restored", run: readIdle(prepareIdleRestored), idle: true, troupeOnly: true},
	{name: "idle-repaired", title: "idle: repaired", run: readIdle(prepareIdleRepaired), idle: true, troupeOnly: true},
	{name: "undelete", title: "`undelete`", run: undeleteWith((*accident).undelete), troupeOnly: true},
	{name: "undelete-as", title: "`undelete --as`, and the printed reset after a skip",
		run: undeleteWith((*accident).undeleteAs), troupeOnly: true},
	{name: "undelete-replace", title: "`undelete --replace`, with the named consumers stopped",
		run: undeleteWith((*accident).undeleteReplace), troupeOnly: true},
	{name: "undelete-running", title: "`undelete --replace --accept-skips`, and the printed reset after a skip",
		run: undeleteWith((*accident).undeleteRunning), troupeOnly: true},
}

// restartEach stops each broker in turn with a signal. Clients must make progress while it is down.
func restartEach(signal syscall.Signal) func(context.Context, *trial) error {
	return func(ctx context.Context, t *trial) error {
		for i := range brokerCount {
			if err := t.cluster.awaitHealthy(ctx); err != nil {
				return err
			}
			t.logf("stopping broker %d", i)
			if err := t.cluster.stop(ctx, i, signal); err != nil {
				return err
			}
			t.awaitProgress(ctx, fmt.Sprintf("while broker %d is down", i))
			if err := t.cluster.start(i); err != nil {
				return err
			}
		}
		return t.cluster.awaitHealthy(ctx)
	}
}

// The burst of the overload scenario, per client.
const (
	burstProducers        = 8
	burstRecordBytes      = 10_000
	burstRecords          = 1_600
	pipelinedBurstRecords = 16_000
)

// overload has several producers of each client write to one partition as fast as they can.
func overload(ctx context.Context, t *trial) error {
	t.each(func(s *session) { s.send(burstProducers, burstProducers, steadyBytes) })
	t.awaitProgress(ctx, "connecting more producers")
	t.each(func(s *session) {
		records := burstRecords
		if s.pipelines {
			records = pipelinedBurstRecords
		}
		s.send(burstProducers, records, burstRecordBytes)
	})
	// On a busy machine the slowest client needs most of one timeout for the work itself.
	t.awaitProgressWithin(ctx, "sending a burst", 3*t.timeout)
	return nil
}

// recreateGap is how long a deleted topic stays absent: long enough for a metadata refresh and a
// rebalance. Without it the result is a race on both systems: a librdkafka consumer that misses
// the deletion keeps its old committed offset and does not commit below it.
const recreateGap = 15 * time.Second

// recreate deletes each topic and creates it again under the running clients.
func recreate(ctx context.Context, t *trial) error {
	// The old log must be longer than the new one can get before the timeout. Otherwise a consumer
	// that keeps its old position would seem to recover when the new log reaches that offset.
	padding := steadyRecords * int(t.timeout/steadyInterval)
	for _, topic := range t.topics {
		if err := t.cluster.appendRecords(ctx, topic, t.partitions, paddingKey, padding); err != nil {
			return err
		}
	}
	t.awaitProgress(ctx, "filling the old topic")
	if err := t.cluster.deleteTopics(ctx, t.topics); err != nil {
		return err
	}
	if err := task.Sleep(ctx, recreateGap); err != nil {
		return err
	}
	if err := t.cluster.createTopics(ctx, t.topics, t.partitions, nil); err != nil {
		return err
	}
	t.update(func(h *history) { h.storedFrom = len(h.sends) })
	t.awaitStable(ctx, "using the new topic", 0)
	t.update(func(h *history) { h.succeedFrom = len(h.sends) })
	return nil
}

// grow doubles the partitions of each topic.
func grow(ctx context.Context, t *trial) error {
	old := t.partitions
	t.partitions *= 2
	if err := t.cluster.growTopics(ctx, t.topics, t.partitions); err != nil {
		return err
	}
	t.awaitStable(ctx, "using the new partitions", old)
	return nil
}

// overtake closes the consumers, lets retention delete the records at their committed offsets, and
// starts them again.
func overtake(ctx context.Context, t *trial) error {
	t.each(func(s *session) { s.command("leave") })
	t.awaitHistory(ctx, "closing the consumers", (*history).checkLeft)
	var topics []string // Only topics that are still written to can overtake their group.
	for _, s := range t.sessions {
		if s.failed() == nil {
			topics = append(topics, s.name)
		}
	}
	if err := t.cluster.setRetention(ctx, topics, time.Second.Milliseconds()); err != nil {
		return err
	}
	if err := t.cluster.awaitOvertaken(ctx, topics, t.partitions); err != nil {
		return err
	}
	if err := t.cluster.setRetention(ctx, topics, time.Hour.Milliseconds()); err != nil {
		return err
	}
	t.join()
	t.awaitStable(ctx, "resuming after retention", 0)
	t.update(func(h *history) { h.storedFrom = len(h.sends) })
	return nil
}
