package answers

import "github.com/twmb/franz-go/pkg/kmsg"

const (
	ofTopic  = kmsg.ConfigResourceTypeTopic
	ofBroker = kmsg.ConfigResourceTypeBroker
	ofGroup  = kmsg.ConfigResourceTypeGroupConfig
	set      = kmsg.IncrementalAlterConfigOpSet
	unset    = kmsg.IncrementalAlterConfigOpDelete
	add      = kmsg.IncrementalAlterConfigOpAppend
	subtract = kmsg.IncrementalAlterConfigOpSubtract
)

func configsScene() scene {
	changed := func() *kmsg.DescribeConfigsRequest {
		return describeConfigs(configsOf(ofTopic, "pets", "max.message.bytes", "message.timestamp.type", "retention.ms"))
	}
	rates := []string{
		"leader.replication.throttled.rate", "follower.replication.throttled.rate",
		"replica.alter.log.dirs.io.max.bytes.per.second",
	}
	return scene{name: "configs", topics: []topic{{name: "orders", partitions: 1, settings: []string{"max.message.bytes", "2048"}}, {name: "pets", partitions: 1}}, requests: []sceneRequest{
		{"some of a topic", span(0, 4), describeConfigs(configsOf(ofTopic, "orders", "max.message.bytes", "message.timestamp.type", "cleanup.policy", "compression.type", "min.insync.replicas"))},
		{"all of a topic", []int16{4}, describeConfigs(configsOf(ofTopic, "orders"))},
		{"with synonyms and documentation", span(1, 4), explained(describeConfigs(configsOf(ofTopic, "orders", "max.message.bytes", "retention.bytes")))},
		{"none of a topic", span(0, 4), describeConfigs(kmsg.DescribeConfigsRequestResource{ResourceType: ofTopic, ResourceName: "orders", ConfigNames: []string{}})},
		{"an unknown one of a topic", span(0, 4), describeConfigs(configsOf(ofTopic, "orders", "colour"))},
		{"of a topic that is not there", span(0, 4), describeConfigs(configsOf(ofTopic, "nowhere"))},
		{"of a name that is none", span(0, 4), describeConfigs(configsOf(ofTopic, "not a name"))},
		{"of a topic without a name", []int16{4}, describeConfigs(configsOf(ofTopic, ""))},
		{"of nothing", span(0, 4), describeConfigs()},
		{"of a topic twice", []int16{4}, describeConfigs(configsOf(ofTopic, "orders", "max.message.bytes"), configsOf(ofTopic, "orders", "max.message.bytes"))},
		{"some of this broker", span(0, 4), describeConfigs(configsOf(ofBroker, "0", "message.max.bytes", "num.partitions", "auto.create.topics.enable"))},
		{"some of all brokers", []int16{4}, describeConfigs(configsOf(ofBroker, "", "message.max.bytes"))},
		{"of a group", []int16{4}, describeConfigs(configsOf(ofGroup, "g"))},
		{"of a broker's loggers", []int16{4}, describeConfigs(configsOf(kmsg.ConfigResourceTypeBrokerLogger, "0", "root"))},
		{"of another broker", span(0, 4), describeConfigs(configsOf(ofBroker, "99"))},
		{"of a broker without a number", []int16{4}, describeConfigs(configsOf(ofBroker, "first"))},
		{"of something else", span(0, 4), describeConfigs(configsOf(99, "x"))},

		{"to one", []int16{0}, alterConfigs(false, newConfigs(ofTopic, "pets", "max.message.bytes", "4096"))},
		{"after one", []int16{4}, changed()},
		{"to another", []int16{2}, alterConfigs(false, newConfigs(ofTopic, "pets", "message.timestamp.type", "LogAppendTime"))},
		{"after another", []int16{4}, changed()},
		{"to none", []int16{2}, alterConfigs(false, newConfigs(ofTopic, "pets"))},
		{"after none", []int16{4}, changed()},
		{"only validated", span(0, 2), alterConfigs(true, newConfigs(ofTopic, "pets", "max.message.bytes", "8192"))},
		{"to an unknown one", span(0, 2), alterConfigs(false, newConfigs(ofTopic, "pets", "colour", "red"))},
		{"to a wrong value", span(0, 2), alterConfigs(false, newConfigs(ofTopic, "pets", "max.message.bytes", "many"))},
		{"to one twice", []int16{2}, alterConfigs(true, newConfigs(ofTopic, "pets", "max.message.bytes", "4096", "max.message.bytes", "8192"))},
		{"to no value", []int16{2}, alterConfigs(true, withoutValue(newConfigs(ofTopic, "pets", "max.message.bytes", "")))},
		{"of a topic that is not there", span(0, 2), alterConfigs(false, newConfigs(ofTopic, "nowhere", "max.message.bytes", "4096"))},
		{"of a topic twice", []int16{2}, alterConfigs(true, newConfigs(ofTopic, "pets"), newConfigs(ofTopic, "pets"))},
		{"of nothing", span(0, 2), alterConfigs(false)},
		{"of something else", []int16{2}, alterConfigs(false, newConfigs(99, "x", "a", "b"))},
		{"of another broker", []int16{2}, alterConfigs(true, newConfigs(ofBroker, "99", "message.max.bytes", "4096"))},

		{"sets one", []int16{0}, changeConfigs(false, ofTopic, "pets", change(set, "max.message.bytes", "4096"))},
		{"after one was set", []int16{4}, changed()},
		{"sets another", []int16{1}, changeConfigs(false, ofTopic, "pets", change(set, "message.timestamp.type", "LogAppendTime"))},
		{"after another was set", []int16{4}, changed()},
		{"deletes one", []int16{1}, changeConfigs(false, ofTopic, "pets", change(unset, "max.message.bytes", ""))},
		{"after one was deleted", []int16{4}, changed()},
		{"deletes one that is not set", []int16{1}, changeConfigs(false, ofTopic, "pets", change(unset, "retention.bytes", ""))},
		{"deletes an unknown one", []int16{1}, changeConfigs(false, ofTopic, "pets", change(unset, "colour", ""))},
		{"sets an unknown one", span(0, 1), changeConfigs(false, ofTopic, "pets", change(set, "colour", "red"))},
		{"sets a wrong value", span(0, 1), changeConfigs(false, ofTopic, "pets", change(set, "retention.ms", "long"))},
		{"only validates", span(0, 1), changeConfigs(true, ofTopic, "pets", change(set, "max.message.bytes", "8192"))},
		{"adds to a list", []int16{1}, changeConfigs(true, ofTopic, "pets", change(add, "cleanup.policy", "delete"))},
		{"subtracts from a list", []int16{1}, changeConfigs(true, ofTopic, "pets", change(subtract, "cleanup.policy", "compact"))},
		{"adds to what is no list", span(0, 1), changeConfigs(false, ofTopic, "pets", change(add, "max.message.bytes", "1"))},
		{"an unknown operation", []int16{1}, changeConfigs(true, ofTopic, "pets", change(7, "max.message.bytes", "4096"))},
		{"sets one twice", span(0, 1), changeConfigs(true, ofTopic, "pets", change(set, "max.message.bytes", "4096"), change(set, "max.message.bytes", "8192"))},
		{"sets and deletes one", []int16{1}, changeConfigs(true, ofTopic, "pets", change(set, "max.message.bytes", "4096"), change(unset, "max.message.bytes", ""))},
		{"of a topic that is not there", span(0, 1), changeConfigs(false, ofTopic, "nowhere", change(set, "max.message.bytes", "4096"))},
		{"sets a throttle", []int16{1}, changeConfigs(false, ofBroker, "0", change(set, rates[0], "5000"))},
		{"after a throttle was set", []int16{4}, describeConfigs(configsOf(ofBroker, "0", rates...))},
		{"deletes a throttle", []int16{1}, changeConfigs(false, ofBroker, "0", change(unset, rates[0], ""))},
		{"after a throttle was deleted", []int16{4}, describeConfigs(configsOf(ofBroker, "0", rates...))},
		{"sets the default partition count", []int16{1}, changeConfigs(true, ofBroker, "", change(set, "num.partitions", "3"))},
		{"sets a default to no number", []int16{1}, changeConfigs(true, ofBroker, "", change(set, "log.retention.ms", "long"))},
		{"sets a default on this broker", []int16{1}, changeConfigs(true, ofBroker, "0", change(set, "log.retention.ms", "3600000"))},
		{"sets a broker's thread count", []int16{1}, changeConfigs(true, ofBroker, "", change(set, "num.io.threads", "9"))},
		{"sets a share group's setting", []int16{1}, changeConfigs(true, ofGroup, "g", change(set, "share.auto.offset.reset", "earliest"))},
		{"changes nothing", []int16{1}, changeConfigs(false, ofTopic, "pets")},
		{"of something else", []int16{1}, changeConfigs(false, 99, "x", change(set, "a", "b"))},
	}}
}

func describeConfigs(of ...kmsg.DescribeConfigsRequestResource) *kmsg.DescribeConfigsRequest {
	r := kmsg.NewPtrDescribeConfigsRequest()
	r.Resources = of
	return r
}

func configsOf(of kmsg.ConfigResourceType, name string, names ...string) kmsg.DescribeConfigsRequestResource {
	return kmsg.DescribeConfigsRequestResource{ResourceType: of, ResourceName: name, ConfigNames: names}
}

func explained(r *kmsg.DescribeConfigsRequest) *kmsg.DescribeConfigsRequest {
	r.IncludeSynonyms, r.IncludeDocumentation = true, true
	return r
}

func alterConfigs(validate bool, of ...kmsg.AlterConfigsRequestResource) *kmsg.AlterConfigsRequest {
	r := kmsg.NewPtrAlterConfigsRequest()
	r.Resources, r.ValidateOnly = of, validate
	return r
}

// newConfigs returns the new settings of a resource. settings alternates names and values.
func newConfigs(of kmsg.ConfigResourceType, name string, settings ...string) kmsg.AlterConfigsRequestResource {
	one := kmsg.AlterConfigsRequestResource{ResourceType: of, ResourceName: name}
	for i := 0; i < len(settings); i += 2 {
		one.Configs = append(one.Configs, kmsg.AlterConfigsRequestResourceConfig{Name: settings[i], Value: &settings[i+1]})
	}
	return one
}

func withoutValue(of kmsg.AlterConfigsRequestResource) kmsg.AlterConfigsRequestResource {
	of.Configs[0].Value = nil
	return of
}

func changeConfigs(validate bool, of kmsg.ConfigResourceType, name string, changes ...kmsg.IncrementalAlterConfigsRequestResourceConfig) *kmsg.IncrementalAlterConfigsRequest {
	r := kmsg.NewPtrIncrementalAlterConfigsRequest()
	r.Resources, r.ValidateOnly = []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: of, ResourceName: name, Configs: changes}}, validate
	return r
}

func change(op kmsg.IncrementalAlterConfigOp, name, value string) kmsg.IncrementalAlterConfigsRequestResourceConfig {
	one := kmsg.IncrementalAlterConfigsRequestResourceConfig{Op: op, Name: name, Value: &value}
	if op == unset {
		one.Value = nil
	}
	return one
}
