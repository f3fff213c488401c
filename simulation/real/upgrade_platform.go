package real

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"troupe/gateway/client"
	"troupe/partitions/catalog"
	"troupe/simulation/seaweed"
)

// platformChecks is how often an upgrade with a rollback calls platform.check.
const platformChecks = 3

// errNotExpired means that the bucket keeps segments beyond their topic's retention.
var errNotExpired = errors.New("not deleting expired segments")

// platform follows a release's tiered topics, schemas, quota and mirror through an upgrade. Each
// round adds a record to the topics, and a version to the schema.
type platform struct {
	source  *broker // a separate cluster, which the mirror follows
	round   int
	records string // of all rounds so far
}

// upgradePlatform runs the stages of Upgrade for a release that has tiered storage, schemas, quotas and mirrors.
func (r *run) upgradePlatform(ctx context.Context) {
	released, current := r.shape.program, r.config.withKafka()
	source, err := r.broker(brokers, "source")
	if err == nil {
		err = source.allowFounding(ctx)
	}
	if err == nil {
		err = source.spawn()
	}
	if err != nil {
		r.fail(ctx, "starting the mirror's source", err)
		return
	}
	defer source.kill()
	p := &platform{source: source}
	upgrade := []stagePlan{
		{"upgrade", relayed(released, replacingAll(current.holding()))},
		{"commands", (*run).runOperatorCommands},
		{"upgraded", p.check},
		{"held", (*run).held},
		{"back", relayed(current.holding(), replacingAll(released))},
		{"old again", p.check},
		{"commands", (*run).runOperatorCommands},
		{"again", replacingAll(current.holding())},
		{"let go", relayed(released, replacing(current))},
		{"raised", (*run).raised},
	}
	if r.config.ReleasedLevel < catalog.MinLevel {
		upgrade = upgradeBelowMinLevel(released, current)
	}
	r.runStages(ctx, slices.Concat([]stagePlan{{"released", (*run).writeKept}, {"platform", p.write}}, upgrade,
		[]stagePlan{{"continued", p.check}, {"compacted", (*run).readCompacted}, {"kept", (*run).readKept}}))
}

// write creates everything with the release.
func (p *platform) write(r *run, ctx context.Context) error {
	if err := p.source.await(ctx); err != nil {
		return err
	}
	if err := r.script(ctx, r.config.Released, p.source, step{line: "topic create mirrored"}); err != nil {
		return err
	}
	steps := []step{{line: "quota set client-id:export consumer_byte_rate=12345"}, {line: "topic create typed"}}
	var topics []string
	if r.tiered != nil {
		const settings = " --partitions 3 --replicas 3 --set remote.storage.enable=true --set local.retention.ms=1 " +
			"--set segment.ms=1000 --set retention.ms=-1"
		steps = append(steps, step{line: "topic create archive" + settings})
		for round := 1; round <= platformChecks; round++ {
			topic := expiringTopic(round)
			topics, steps = append(topics, topic), append(steps, step{line: "topic create " + topic + settings})
			steps = append(steps, inEachPartition(step{line: "produce " + topic, in: "old\n"})...)
		}
	}
	if err := r.script(ctx, r.config.Released, r.brokers[0], steps...); err != nil {
		return err
	}
	if err := p.extend(ctx, r, r.config.Released); err != nil {
		return err
	}
	return r.awaitUploads(ctx, topics...)
}

// expiringTopic names the topic that the release uploads, and that expires in a round.
func expiringTopic(round int) string { return fmt.Sprintf("expiring-%d", round) }

// inEachPartition repeats a step for each partition of a tiered topic.
func inEachPartition(s step) (all []step) {
	for n := range tieredPartitions {
		all = append(all, step{fmt.Sprintf("%s --partition %d", s.line, n), s.in, s.want})
	}
	return all
}

// extend writes the data of a round with a program, and waits until it is mirrored and uploaded.
func (p *platform) extend(ctx context.Context, r *run, program string) error {
	record := fmt.Sprintf("{\"round\":%d}\n", p.round)
	schema := fmt.Sprintf(`{"type":"record","name":"R","fields":[{"name":"round","type":"int","default":%d}]}`, p.round)
	p.records += record
	if err := r.script(ctx, r.config.Released, p.source, step{line: "produce mirrored", in: record}); err != nil {
		return err
	}
	err := r.script(ctx, program, r.brokers[0],
		step{line: "schema register typed-value - --type avro", in: schema},
		step{line: fmt.Sprintf("produce typed --schema typed-value@%d", p.round+1), in: record},
		step{line: "migrate run --until-caught-up --from " + p.source.kafka})
	if err != nil || r.tiered == nil {
		return err
	}
	steps := inEachPartition(step{line: "produce archive", in: record})
	if err := r.script(ctx, program, r.brokers[0], steps...); err != nil {
		return err
	}
	return r.awaitUploads(ctx, "archive")
}

// check runs a round with the current program, and reads the data of all rounds through each broker.
func (p *platform) check(r *run, ctx context.Context) error {
	p.round++
	if err := p.extend(ctx, r, r.config.Binary); err != nil {
		return err
	}
	steps := []step{
		{line: "quota list --output json", want: "12345"},
		{line: "consume typed --decode --until end", want: p.records},
		{line: "consume mirrored --until end", want: p.records},
	}
	if r.tiered != nil {
		steps = append(steps, inEachPartition(step{line: "consume archive --until end", want: p.records})...)
	}
	for _, b := range r.brokers {
		if err := r.script(ctx, r.config.Binary, b, steps...); err != nil {
			return err
		}
	}
	if r.tiered == nil {
		return nil
	}
	return r.checkExpiry(ctx, expiringTopic(p.round))
}

// checkExpiry reads a tiered topic, shortens its retention, and waits until its segments are deleted.
func (r *run) checkExpiry(ctx context.Context, topic string) error {
	err := r.script(ctx, r.config.Binary, r.brokers[0],
		step{line: "consume " + topic + " --until end", want: strings.Repeat("old\n", tieredPartitions)},
		step{line: "topic alter " + topic + " --set retention.ms=1"})
	if err != nil {
		return err
	}
	return r.until(ctx, sweepTimeout, errNotExpired, func(ctx context.Context, c *client.Client) string {
		prefix, _, err := describeTiered(ctx, c, topic)
		if err != nil {
			return err.Error()
		}
		listed, err := r.tiered.store.List(ctx, prefix)
		if err != nil {
			return err.Error()
		}
		if slices.ContainsFunc(listed, func(o seaweed.Object) bool { return path.Ext(o.Key) != ".manifest" }) {
			return fmt.Sprintf("topic %s has the objects %v", topic, listed)
		}
		return ""
	})
}
