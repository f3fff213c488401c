package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"syscall"
	"time"
)

// queueScenario has workers process the access log from one partition.
type queueScenario struct {
	kinds   []string // of the workers, native ones first
	pause   time.Duration
	kills   bool
	rules   workRules
	configs map[string]string
}

var (
	pythonQueue = queueScenario{kinds: []string{pythonWorker, pythonWorker}, rules: workRules{deliveryLimit: defaultDeliveryLimit}}

	// The lock duration is Kafka's minimum, and the delivery limit its maximum. Every kill may cost a
	// line one delivery.
	kafkaClientsQueue = queueScenario{
		kinds: slices.Repeat([]string{franzWorker, javaWorker, pythonWorker}, 2), pause: 3 * time.Millisecond, kills: true,
		rules: workRules{deliveryLimit: 10}, configs: map[string]string{"share.record.lock.duration.ms": "15000"},
	}

	twentyWorkers = slices.Concat(slices.Repeat([]string{nativeWorker}, 14), kafkaClientsQueue.kinds)
	quickRetries  = map[string]string{
		"share.record.lock.duration.ms": "5000", "share.retry.backoff.ms": "5", "share.retry.backoff.max.ms": "20",
	}
	mixedQueue = queueScenario{
		kinds: twentyWorkers, pause: 20 * time.Millisecond, kills: true, rules: workRules{deliveryLimit: 10}, configs: quickRetries,
	}
	orderedQueue = queueScenario{
		kinds: twentyWorkers, pause: 20 * time.Millisecond, kills: true, rules: workRules{deliveryLimit: 10, keyOrder: true},
		configs: quickRetries,
	}
)

// killRounds kills each broker in turn, and then twice the partition's leader.
const killRounds = brokerCount + 2

func (s queueScenario) run(ctx context.Context, t *trial) (string, error) {
	configs := map[string]string{"share.delivery.count.limit": strconv.Itoa(s.rules.deliveryLimit)}
	maps.Copy(configs, s.configs)
	if s.rules.keyOrder {
		configs["share.order"] = "key"
	}
	w, err := t.newWorkers(ctx, s.kinds, configs)
	if err != nil {
		return "", err
	}
	w.pause, w.firstPause = s.pause, s.pause
	if err := w.startAll(); err != nil {
		return "", err
	}
	// The lines arrive slowly at first, so that they last until every kind of worker has joined.
	err = w.await(ctx, t.timeout, func(ctx context.Context, h *workHistory) error {
		step := 50
		if w.written >= len(w.lines)/4 {
			step = 5 // At this rate, another quarter lasts for two minutes.
		}
		if err := w.write(ctx, min(w.written+step, len(w.lines)/2)); err != nil {
			return err
		}
		for _, kind := range s.kinds {
			if h.deliveries[kind] == 0 {
				return fmt.Errorf("no %s worker has received a line", kind)
			}
		}
		return nil
	})
	var kills string
	if err == nil && s.kills {
		kills, err = w.killInRounds(ctx)
	}
	if err == nil {
		err = w.write(ctx, len(w.lines))
	}
	if err != nil {
		return "", err
	}
	s.rules.undisturbed, s.rules.exactCounts = !s.kills, t.system == "troupe"
	summary, err := w.finish(ctx, s.rules)
	return summary + kills, err
}

// killInRounds writes more lines in each round. Once the workers are busy with them, it kills a quarter
// of the workers and then a broker.
func (w *workers) killInRounds(ctx context.Context) (string, error) {
	killed, part := 0, (len(w.lines)-w.written)/(killRounds+1)
	for round := range killRounds {
		busyAt := w.written
		if err := w.write(ctx, w.written+part); err != nil {
			return "", err
		}
		err := w.await(ctx, w.timeout, func(_ context.Context, h *workHistory) error {
			if h.highest < busyAt {
				return fmt.Errorf("no worker has received a line at offset %d or later", busyAt)
			}
			return nil
		})
		if err != nil {
			return "", err
		}
		for i := round % 4; i < len(w.kinds); i += 4 {
			killed++
			if err := w.start(i); err != nil {
				return "", err
			}
		}
		broker := round
		if round >= brokerCount {
			if broker, _, err = w.cluster.leader(ctx, sourceTopic); err != nil {
				return "", err
			}
		}
		w.logf("killed %d workers so far; killing broker %d", killed, broker)
		if err := w.cluster.restart(ctx, broker, syscall.SIGKILL, nil); err != nil {
			return "", err
		}
	}
	return fmt.Sprintf("; %d workers and %d brokers killed", killed, killRounds), nil
}

// holdTime is twice the default lock duration, so the worker must renew its lock.
const holdTime = time.Minute

// holdOneRecord has a worker take a minute for the first line, in a queue with key order. All lines of
// other addresses must be finished meanwhile, and no later line of its own.
func holdOneRecord(ctx context.Context, t *trial) (string, error) {
	// With a native queue's default retries, each line that fails would hold up its key for half an hour.
	w, err := t.newWorkers(ctx, slices.Repeat([]string{nativeWorker}, 8), map[string]string{
		"share.order": "key", "share.retry.backoff.ms": "0", "share.delivery.count.limit": strconv.Itoa(defaultDeliveryLimit),
	})
	if err != nil {
		return "", err
	}
	w.firstPause = holdTime
	if err := w.write(ctx, len(w.lines)); err != nil {
		return "", err
	}
	began := time.Now()
	if err := w.startAll(); err != nil {
		return "", err
	}
	rules := workRules{deliveryLimit: defaultDeliveryLimit, keyOrder: true, undisturbed: true, exactCounts: true}
	err = w.await(ctx, holdTime, func(_ context.Context, h *workHistory) error {
		if h.lines[0].processedAt > 0 {
			return errors.New("the held line was processed before the lines with other keys were all finished")
		}
		for offset, line := range h.lines {
			if line.address != h.lines[0].address && line.confirmedAt == 0 && len(line.deliveries) < rules.deliveryLimit {
				return fmt.Errorf("offset %d is not finished", offset)
			}
		}
		return nil
	})
	if err != nil {
		return "", err
	}
	others := time.Since(began).Round(time.Second)
	summary, err := w.finish(ctx, rules)
	return fmt.Sprintf("the other keys were finished after %v, and the key of the held line after %v; %s",
		others, time.Since(began).Round(time.Second), summary), err
}
