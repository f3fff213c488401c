package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
)

// The load of the quotas scenario. Each client sends it all at once, which takes 12 s to produce and
// 24 s to consume.
const (
	quotaProduceRate = 2_000_000
	quotaConsumeRate = 1_000_000
	quotaRecordBytes = 10_000
	quotaRecords     = 2400
	quotaTolerance   = 0.1
)

var quotaClients = []string{"java4", "java4-consumer", "librdkafka", "librdkafka-consumer"}

// quotaTimes holds when a client reported each acknowledgement and each record of the load. The
// session's lock guards it.
type quotaTimes struct {
	loaded        bool
	acks, records []time.Time
}

// runQuotas sets a default quota with kafka-configs, and has each client offer much more. A client must
// get its quota, without failed sends, repeated records or rebalances.
func runQuotas(ctx context.Context, t *trial) (string, error) {
	if err := t.configureQuotas(ctx); err != nil {
		return "", err
	}
	t.partitions, t.topics = 2*groupSize, quotaClients
	if err := t.cluster.createTopics(ctx, t.topics, t.partitions, nil); err != nil {
		return "", err
	}
	times := map[*session]*quotaTimes{}
	for _, c := range clients {
		if slices.Contains(quotaClients, c.name) {
			s := newSession(c)
			times[s] = recordTimes(s)
			if err := t.startSession(ctx, s, c.name, 0); err != nil {
				return "", err
			}
			s.command("set client.id " + c.name)
			s.setSteady(true)
		}
	}
	t.join()
	t.awaitStable(ctx, "warming up", 0)
	t.each(func(s *session) { s.setSteady(false) })
	t.awaitHistory(ctx, "waiting for acknowledgements", (*history).checkResolved)
	t.each(func(s *session) {
		s.update(func(h *history) { h.storedFrom, h.succeedFrom, times[s].loaded = len(h.sends), len(h.sends), true })
		s.send(1, quotaRecords, quotaRecordBytes)
	})
	outcomes, err := t.finish(ctx, scenario{})
	if err != nil {
		return "", err
	}
	var summaries []string
	for i, s := range t.sessions {
		if outcomes[i].verdict != pass {
			return "", fmt.Errorf("%s %s: %s", s.name, outcomes[i].verdict, outcomes[i].detail)
		}
		s.update(func(h *history) {
			produced, consumed := steadyRate(times[s].acks)/quotaProduceRate, steadyRate(times[s].records)/quotaConsumeRate
			summary := fmt.Sprintf("%s %.0f %% and %.0f %%", s.name, 100*produced, 100*consumed)
			if !(math.Abs(produced-1) <= quotaTolerance && math.Abs(consumed-1) <= quotaTolerance) {
				err = errors.Join(err, fmt.Errorf("%s of the producer and consumer quotas", summary))
			}
			summaries, err = append(summaries, summary), errors.Join(err, checkNoRebalance(s.name, h))
		})
	}
	return "of the producer and consumer quotas: " + strings.Join(summaries, ", "), err
}

// configureQuotas runs kafka-configs.
func (t *trial) configureQuotas(ctx context.Context) error {
	defaults := "--entity-type clients --entity-default"
	both := "--entity-type users --entity-name ann --entity-type clients --entity-name app"
	for i, step := range []struct{ args, want, absent string }{
		{args: fmt.Sprintf("--alter %s --add-config producer_byte_rate=%d,consumer_byte_rate=%d", defaults,
			quotaProduceRate, quotaConsumeRate)},
		{args: "--describe " + defaults, want: "consumer_byte_rate=1000000"},
		{args: "--alter " + both + " --add-config request_percentage=12.5,controller_mutation_rate=3"},
		{args: "--alter " + both + " --delete-config controller_mutation_rate"},
		{args: "--describe " + both, want: "request_percentage=12.5", absent: "controller_mutation_rate"},
	} {
		args := append([]string{"--bootstrap-server", t.cluster.bootstrap()}, strings.Fields(step.args)...)
		p, err := t.startProgram(fmt.Sprint("kafka-configs-", i), "tools", "org.apache.kafka.tools.ConfigCommand", args...)
		if err == nil {
			err = p.succeed(ctx, t.timeout)
		}
		if err != nil {
			return err
		}
		if out := p.output(); !strings.Contains(out, step.want) || step.absent != "" && strings.Contains(out, step.absent) {
			return fmt.Errorf("kafka-configs %s printed %q", step.args, out)
		}
	}
	return nil
}

// recordTimes makes a session, which has not started, record the times of its events.
func recordTimes(s *session) *quotaTimes {
	times := new(quotaTimes)
	s.onEvent = func(line string) error {
		return inspect(s, func(h *history) error {
			delivered := len(h.deliveries)
			err := h.apply(line)
			switch {
			case !times.loaded:
			case strings.HasPrefix(line, "ack "):
				times.acks = append(times.acks, time.Now())
			case len(h.deliveries) > delivered && h.deliveries[delivered].key >= h.storedFrom:
				times.records = append(times.records, time.Now())
			}
			return err
		})
	}
	return times
}

// steadyRate returns the bytes per second of the load's records. It is the slope of a least-squares
// line, because records come in large batches. The first quarter includes the burst, and is left out.
func steadyRate(times []time.Time) float64 {
	times = times[len(times)/4:]
	var covariance, variance float64
	for i, at := range times {
		centered := float64(i) - float64(len(times)-1)/2
		covariance, variance = covariance+centered*at.Sub(times[0]).Seconds(), variance+centered*centered
	}
	return quotaRecordBytes * variance / covariance
}

// checkNoRebalance returns an error if a partition changed its member during the load, or a record was
// delivered again.
func checkNoRebalance(name string, h *history) error {
	last := map[int]delivery{}
	for _, d := range h.deliveries {
		if before, found := last[d.partition]; found && (d.member != before.member || d.offset <= before.offset) {
			return fmt.Errorf("%s rebalanced: %+v came after %+v", name, d, before)
		}
		if d.key >= h.storedFrom {
			last[d.partition] = d
		}
	}
	return nil
}
