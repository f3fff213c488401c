package answers

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// valuesSuite sets each setting of a topic and of a group to each of its values and reads it back.
func valuesSuite() suite {
	s := suite{name: "config-values", setUp: createConfigTopics}
	sweep := func(kind kmsg.ConfigResourceType, settings []setting) {
		for _, setting := range settings {
			res := &resource{kind: kind, name: "values"}
			steps := []step{res.reset(), res.synonyms(setting.name)}
			for _, value := range slices.Concat(setting.valid, setting.invalid, setting.special) {
				steps = append(steps, res.alter(false, setting.name, value))
			}
			s.sequences = append(s.sequences, sequence{setting.name, steps})
		}
	}
	sweep(ofTopic, topicSettings)
	sweep(ofGroup, groupSettings)
	return s
}

// randomTopicsSuite creates and alters topics. Each sequence keeps to a few settings, so that its
// steps affect each other; every setting occurs in two sequences.
func randomTopicsSuite() suite {
	const perSeed = 4
	related := [][]string{
		{"cleanup.policy", "retention.ms", "retention.bytes"},
		{"cleanup.policy", "min.compaction.lag.ms", "max.compaction.lag.ms"},
		{"retention.ms", "local.retention.ms", "remote.copy.lag.ms"},
		{"cleanup.policy", "leader.replication.throttled.replicas"},
	}
	return suite{name: "random-topics", setUp: createConfigTopics, sequences: seeded(20, func(seed int, r *rand.Rand) []step {
		var settings []setting
		for i, s := range topicSettings {
			offset := (i + seed*perSeed) % len(topicSettings)
			if offset < perSeed || slices.Contains(related[seed%len(related)], s.name) {
				settings = append(settings, s)
			}
		}
		res := &resource{kind: ofTopic, name: fmt.Sprint("random-", seed)}
		steps := []step{res.create(randomPairs(r, settings)...), res.create()}
		for range 14 {
			steps = append(steps, res.randomStep(r, settings, true))
		}
		return steps
	})}
}

// randomDefaultsSuite alters cluster-wide defaults and checks their effect on an old and a new topic.
// It does not use AlterConfigs, which would remove the min.insync.replicas that Kafka insists on.
func randomDefaultsSuite() suite {
	return suite{name: "random-defaults", setUp: createConfigTopics, sequences: seeded(6, func(seed int, r *rand.Rand) []step {
		var settings []setting
		for i := range 4 {
			settings = append(settings, defaultSettings[(2*seed+i)%len(defaultSettings)])
		}
		cluster, old := &resource{kind: ofBroker}, &resource{kind: ofTopic, name: fmt.Sprint("old-", seed)}
		steps := []step{cluster.reset(), old.create()}
		for i := range 3 {
			for range 3 {
				steps = append(steps, cluster.randomStep(r, settings, false))
			}
			steps = append(steps, old.describe(), old.createSibling(fmt.Sprintf("new-%d-%d", seed, i)))
		}
		return append(steps, cluster.reset(), old.describe())
	})}
}

func randomGroupConfigsSuite() suite {
	return suite{name: "random-group-configs", setUp: createConfigTopics, sequences: seeded(5, func(seed int, r *rand.Rand) []step {
		res := &resource{kind: ofGroup, name: fmt.Sprint("configured-", seed)}
		steps := []step{res.reset()}
		for range 12 {
			steps = append(steps, res.randomStep(r, groupSettings, true))
		}
		return steps
	})}
}

func randomValue(r *rand.Rand, s setting) string {
	if r.IntN(8) == 0 {
		return pick(r, s.invalid...)
	}
	return pick(r, s.valid...)
}

// randomSubset returns one to three of the settings.
func randomSubset(r *rand.Rand, settings []setting) (subset []setting) {
	for _, i := range r.Perm(len(settings))[:1+r.IntN(3)] {
		subset = append(subset, settings[i])
	}
	return subset
}

// randomPairs returns names and values in turn.
func randomPairs(r *rand.Rand, settings []setting) (pairs []string) {
	for _, s := range randomSubset(r, settings) {
		pairs = append(pairs, s.name, randomValue(r, s))
	}
	return pairs
}

// resource is a topic, a group or the cluster, as the target of config requests.
type resource struct {
	kind kmsg.ConfigResourceType
	name string
	// baseline has the configs of such a resource on which nothing is set. The first step of a
	// sequence reads it from the broker; outcomes list only the configs that differ from it.
	baseline map[string]string
}

func (res *resource) randomStep(r *rand.Rand, settings []setting, mayReplace bool) step {
	validateOnly := r.IntN(10) == 0
	switch n := r.IntN(10); {
	case n == 0:
		return res.synonyms(pick(r, settings...).name)
	case n <= 2 && mayReplace:
		return res.alter(validateOnly, randomPairs(r, settings)...)
	}
	var changes []kmsg.IncrementalAlterConfigsRequestResourceConfig
	for _, s := range randomSubset(r, settings) {
		op := pick(r, set, set, unset)
		if s.list && r.IntN(3) > 0 || r.IntN(30) == 0 {
			op = pick(r, add, subtract)
		}
		changes = append(changes, change(op, s.name, randomValue(r, s)))
	}
	return res.alterIncrementally(validateOnly, changes...)
}

func (res *resource) stepName(api string, validateOnly bool, args []string) string {
	kind := map[kmsg.ConfigResourceType]string{ofTopic: "topic", ofBroker: "cluster", ofGroup: "group"}
	if validateOnly {
		args = append(args, "(validate only)")
	}
	return strings.Join(append([]string{api + ":", kind[res.kind]}, args...), " ")
}

func formatPairs(pairs []string) (words []string) {
	for pair := range slices.Chunk(pairs, 2) {
		words = append(words, pair[0]+"="+escape(pair[1]))
	}
	return words
}

// reset removes everything that sequences set on the resource, and reads the baseline.
func (res *resource) reset() step {
	return step{res.stepName("Reset", false, nil), func(b *broker) (o outcome) {
		if res.kind == ofBroker {
			req := changeConfigs(false, ofBroker, "")
			for _, s := range defaultSettings {
				req.Resources[0].Configs = append(req.Resources[0].Configs, change(unset, s.name, ""))
			}
			o.addError("ErrorCode", b.must(req).(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode)
		} else {
			if res.kind == ofTopic {
				b.must(versioned(7, createTopics(false, newTopic(res.name, 1, 1))))
			}
			req := alterConfigs(false, newConfigs(res.kind, res.name))
			b.awaitConfigs()
			o.addError("ErrorCode", res.replace(b, req))
		}
		b.awaitConfigs()
		res.baseline, _ = b.configs(res.kind, res.name)
		return o
	}}
}

func (res *resource) create(pairs ...string) step {
	return step{res.stepName("CreateTopics", false, formatPairs(pairs)), func(b *broker) outcome {
		res.baseline, _ = b.configs(ofTopic, plainTopic)
		return res.change(b, func() int16 {
			req := versioned(7, createTopics(false, newTopic(res.name, 1, 1, pairs...)))
			return b.must(req).(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode
		})
	}}
}

// createSibling creates another topic, leaving everything to the cluster's defaults.
func (res *resource) createSibling(name string) step {
	return step{"CreateTopics: topic with the defaults", func(b *broker) (o outcome) {
		created := b.must(versioned(7, createTopics(false, newTopic(name, -1, -1)))).(*kmsg.CreateTopicsResponse).Topics[0]
		b.awaitConfigs()
		o.addError("ErrorCode", created.ErrorCode)
		o.add("NumPartitions", created.NumPartitions)
		configs, _ := b.configs(ofTopic, name)
		return append(o, res.changed(configs)...)
	}}
}

func (res *resource) alter(validateOnly bool, pairs ...string) step {
	return step{res.stepName("AlterConfigs", validateOnly, formatPairs(pairs)), func(b *broker) outcome {
		return res.change(b, func() int16 {
			return res.replace(b, versioned(2, alterConfigs(validateOnly, newConfigs(res.kind, res.name, pairs...))))
		})
	}}
}

// replace sends an AlterConfigs request and returns its error code. Troupe keeps an omitted topic setting
// whose reset would delete more. So that both brokers go on from the same state, replace then deletes
// those settings by name, which does nothing in Kafka.
func (res *resource) replace(b *broker, req *kmsg.AlterConfigsRequest) int16 {
	code := b.must(req).(*kmsg.AlterConfigsResponse).Resources[0].ErrorCode
	if code != 0 || req.ValidateOnly || res.kind != ofTopic {
		return code
	}
	omitted := changeConfigs(false, ofTopic, res.name)
	for _, name := range []string{
		"cleanup.policy", "delete.retention.ms", "errors.deadletterqueue.group.enable", "min.compaction.lag.ms", "retention.ms",
	} {
		if !slices.ContainsFunc(req.Resources[0].Configs, func(c kmsg.AlterConfigsRequestResourceConfig) bool { return c.Name == name }) {
			omitted.Resources[0].Configs = append(omitted.Resources[0].Configs, change(unset, name, ""))
		}
	}
	return b.must(omitted).(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode
}

func (res *resource) alterIncrementally(validateOnly bool, changes ...kmsg.IncrementalAlterConfigsRequestResourceConfig) step {
	var args []string
	for _, c := range changes {
		if arg := strings.ToLower(c.Op.String()) + " " + c.Name; c.Value == nil {
			args = append(args, arg)
		} else {
			args = append(args, arg+"="+escape(*c.Value))
		}
	}
	return step{res.stepName("IncrementalAlterConfigs", validateOnly, args), func(b *broker) outcome {
		return res.change(b, func() int16 {
			req := versioned(1, changeConfigs(validateOnly, res.kind, res.name, changes...))
			return b.must(req).(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode
		})
	}}
}

func (res *resource) describe() step {
	return step{res.stepName("DescribeConfigs", false, nil), func(b *broker) (o outcome) {
		configs, code := b.configs(res.kind, res.name)
		o.addError("ErrorCode", code)
		return append(o, res.changed(configs)...)
	}}
}

// synonyms describes one config with the values that it overrides, in their order of precedence.
func (res *resource) synonyms(name string) step {
	return step{res.stepName("DescribeConfigs", false, []string{"synonyms of", name}), func(b *broker) (o outcome) {
		req := versioned(4, explained(describeConfigs(configsOf(res.kind, res.name, name))))
		described := b.must(req).(*kmsg.DescribeConfigsResponse).Resources[0]
		o.addError("ErrorCode", described.ErrorCode)
		for _, c := range described.Configs {
			o.add(c.Name, formatConfig(c.Value, c.Source))
			for i, s := range c.ConfigSynonyms {
				o.add(fmt.Sprint("Synonym", i), s.Name+":"+formatConfig(s.Value, s.Source))
			}
		}
		return o
	}}
}

// change calls send and returns its error code and the resulting configs. A request that fails and
// changes nothing has only the error code.
func (res *resource) change(b *broker, send func() int16) (o outcome) {
	before, _ := b.configs(res.kind, res.name)
	code := send()
	b.awaitConfigs()
	after, _ := b.configs(res.kind, res.name)
	o.addError("ErrorCode", code)
	if code != 0 && maps.Equal(before, after) {
		return o
	}
	return append(o, res.changed(after)...)
}

// changed lists the configs that differ from the baseline.
func (res *resource) changed(configs map[string]string) (o outcome) {
	names := slices.AppendSeq(slices.Collect(maps.Keys(configs)), maps.Keys(res.baseline))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		if value, listed := configs[name]; !listed {
			o.add(name, "unlisted")
		} else if value != res.baseline[name] {
			o.add(name, value)
		}
	}
	return o
}

// configs returns the value and source of each config of a resource.
func (b *broker) configs(kind kmsg.ConfigResourceType, name string) (_ map[string]string, code int16) {
	described := b.must(versioned(4, describeConfigs(configsOf(kind, name)))).(*kmsg.DescribeConfigsResponse).Resources[0]
	configs := map[string]string{}
	for _, c := range described.Configs {
		configs[c.Name] = formatConfig(c.Value, c.Source)
	}
	return configs, described.ErrorCode
}

var sourceNames = map[kmsg.ConfigSource]string{
	kmsg.ConfigSourceDynamicTopicConfig: "topic", kmsg.ConfigSourceDynamicBrokerConfig: "broker",
	kmsg.ConfigSourceDynamicDefaultBrokerConfig: "cluster", kmsg.ConfigSourceStaticBrokerConfig: "file",
	kmsg.ConfigSourceDefaultConfig: "default", kmsg.ConfigSourceGroupConfig: "group",
}

func formatConfig(value *string, source kmsg.ConfigSource) string {
	if value == nil {
		return "null/" + sourceNames[source]
	}
	return *value + "/" + sourceNames[source]
}

func versioned[R kmsg.Request](version int16, req R) R {
	req.SetVersion(version)
	return req
}

// barrierTopic is the topic that awaitConfigs alters.
const barrierTopic = "barrier"

// plainTopic has no settings of its own.
const plainTopic = "plain"

func createConfigTopics(b *broker) {
	b.create(topic{name: barrierTopic, partitions: 1})
	b.create(topic{name: plainTopic, partitions: 1})
}

// awaitConfigs waits until Kafka has applied all earlier config changes, by making later ones and
// waiting for those. It takes two: Kafka describes a change before it has applied all its effects.
func (b *broker) awaitConfigs() {
	for i := 0; b.slow && i < 2; i++ {
		value := strconv.Itoa(i + 1)
		b.must(changeConfigs(false, ofTopic, barrierTopic, change(set, "flush.ms", value)))
		b.until("config barrier", func() bool {
			configs, _ := b.configs(ofTopic, barrierTopic)
			return configs["flush.ms"] == value+"/topic"
		})
	}
}
