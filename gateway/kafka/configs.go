package kafka

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// configsBytes bounds the size of one resource in a response, without the values set on a topic.
const configsBytes = 16 << 10

var describeConfigsAPI = api{
	key: 32, name: "DescribeConfigs", minVersion: 0, maxVersion: 4, flexible: 4,
	shape:    []field{list(fixed(1), text, values(text)), fixed(1).From(1), fixed(1).From(3)},
	needs:    access.Needs{Topic: catalog.OperationDescribeConfigs},
	ordering: reading,
	serve:    by((*Session).describeConfigs),
}

// describeConfigs returns the settings of topics, groups, brokers and the cluster.
func (s *Session) describeConfigs(c *call, r *kmsg.DescribeConfigsRequest) {
	if bytes := describedBytes(r, s.cfg.Broker.Catalog()); !c.reserve(bytes) {
		c.hangUp(fmt.Errorf("%w: DescribeConfigs needs %d bytes", errNoMemory, bytes))
		return
	}
	c.withCatalog(func(seen exchange.CatalogView) bool {
		return !slices.ContainsFunc(r.Resources, func(one kmsg.DescribeConfigsRequestResource) bool {
			return one.ResourceType == kmsg.ConfigResourceTypeTopic && lacks(seen, &one.ResourceName, [16]byte{})
		})
	}, func(seen exchange.CatalogView) {
		resp := r.ResponseKind().(*kmsg.DescribeConfigsResponse)
		for i := range r.Resources {
			req, resource := &r.Resources[i], kmsg.NewDescribeConfigsResponseResource()
			resource.ResourceType, resource.ResourceName = req.ResourceType, req.ResourceName
			all, err := s.configs(seen, req.ResourceType, req.ResourceName)
			resource.ErrorCode, resource.ErrorMessage = c.codeAndMessage(err)
			if err == nil && req.ResourceType == kmsg.ConfigResourceTypeBroker && len(req.ConfigNames) > 0 {
				all = append(all, s.standbyConfigs(seen.State)...)
			}
			for _, one := range all {
				if len(req.ConfigNames) == 0 || slices.Contains(req.ConfigNames, one.Name) {
					resource.Configs = append(resource.Configs, one.describe(r))
				}
			}
			resp.Resources = append(resp.Resources, resource)
		}
		c.reply(resp)
	})
}

// describedBytes bounds the size of the response.
func describedBytes(r *kmsg.DescribeConfigsRequest, state *catalog.State) int {
	bytes := configsBytes * len(r.Resources)
	for i := range r.Resources {
		if r.Resources[i].ResourceType == kmsg.ConfigResourceTypeBroker {
			bytes += configsBytes // it has twice as many settings as a topic
		}
		if t := state.Topic(id.Topic(r.Resources[i].ResourceName)); t != nil {
			for _, value := range t.Settings {
				bytes += 2 * len(value) // also as a synonym
			}
		}
	}
	return bytes
}

// synonym is one of the places that a setting can have its value from.
type synonym = kmsg.DescribeConfigsResponseResourceConfigConfigSynonym

// config is a setting as Kafka's clients see it.
type config struct {
	catalog.Setting
	// sources lists the values that exist for the setting. The first applies; there is always one.
	sources  []synonym
	readOnly bool
}

// from appends a source of the setting's value.
func (o *config) from(source kmsg.ConfigSource, name, value string) {
	o.sources = append(o.sources, synonym{Name: name, Value: &value, Source: source})
}

// fromStored appends a source if stored has a value under the given name.
func (o *config) fromStored(source kmsg.ConfigSource, name string, stored map[string]string) {
	if value, ok := stored[name]; ok {
		o.from(source, name, value)
	}
}

var configTypes = [...]kmsg.ConfigType{
	catalog.TypeLong: kmsg.ConfigTypeLong, catalog.TypeInt: kmsg.ConfigTypeInt, catalog.TypeDouble: kmsg.ConfigTypeDouble,
	catalog.TypeBoolean: kmsg.ConfigTypeBoolean, catalog.TypeString: kmsg.ConfigTypeString, catalog.TypeList: kmsg.ConfigTypeList,
}

// describe returns the setting in as much detail as the request asks for.
func (o *config) describe(r *kmsg.DescribeConfigsRequest) kmsg.DescribeConfigsResponseResourceConfig {
	d := kmsg.NewDescribeConfigsResponseResourceConfig()
	d.Name, d.Value, d.Source = o.Name, o.sources[0].Value, o.sources[0].Source
	d.ReadOnly, d.ConfigType, d.IsDefault = o.readOnly, configTypes[o.Type], d.Source == kmsg.ConfigSourceDefaultConfig
	if r.IncludeDocumentation {
		d.Documentation = &o.Description
	}
	if r.IncludeSynonyms {
		d.ConfigSynonyms = o.sources
	}
	return d
}

// created describes the setting of a topic that was just created.
func (o *config) created() kmsg.CreateTopicsResponseTopicConfig {
	d := kmsg.NewCreateTopicsResponseTopicConfig()
	d.Name, d.Value, d.Source = o.Name, o.sources[0].Value, int8(o.sources[0].Source)
	return d
}

// configs lists the settings of a resource by name.
func (s *Session) configs(seen exchange.CatalogView, of kmsg.ConfigResourceType, name string) ([]config, error) {
	if of == kmsg.ConfigResourceTypeTopic {
		t, err := resolveConfigured(name, seen.Resolve)
		if err != nil {
			return nil, err
		}
		return topicConfigs(t), nil
	}
	scope, err := authorizeScope(seen, catalog.OperationDescribeConfigs, of, name)
	switch {
	case err != nil:
		return nil, err
	case scope == catalog.ScopeGroup:
		return groupConfigs(seen.State, name), nil
	case scope == catalog.ScopeCluster:
		return clusterConfigs(seen.State), nil
	}
	return s.brokerConfigs(seen.State, name)
}

// resolveConfigured finds the topic that a config request names.
func resolveConfigured(name string, resolve func(string, id.TopicID) (*catalog.Topic, error)) (*catalog.Topic, error) {
	t, err := resolve(name, 0)
	if err != nil && !errors.Is(err, access.ErrNotAuthorized) && invalidTopicName(name) {
		err = fmt.Errorf("invalid topic name %q: %w", name, catalog.ErrInvalidName)
	}
	return t, err
}

// authorizeScope returns the scope of a resource other than a topic, if the client may perform the
// operation on it. A broker without a name stands for the cluster.
func authorizeScope(seen exchange.CatalogView, op catalog.Operation, of kmsg.ConfigResourceType, name string) (catalog.Scope, error) {
	switch of {
	case kmsg.ConfigResourceTypeBroker:
		scope := catalog.ScopeBroker
		if name == "" {
			scope = catalog.ScopeCluster
		}
		return scope, seen.Identity.Check(seen.Security, access.Needs{Cluster: op})
	case kmsg.ConfigResourceTypeGroupConfig:
		err := seen.Identity.CheckGroup(seen.Security, access.Needs{Group: op}, name)
		if err == nil && name == "" {
			err = fmt.Errorf("group name must not be empty: %w", errInvalidRequest)
		}
		return catalog.ScopeGroup, err
	}
	return 0, fmt.Errorf("unsupported resource type %v: must be a topic, group or broker: %w", of, errInvalidRequest)
}

// replicasSetting is not described: Kafka has no setting of that name, and would reject it from a
// tool that copies a topic's settings there.
const replicasSetting = "replicas"

// topicConfigs lists the settings of a topic.
func topicConfigs(t *catalog.Topic) (all []config) {
	own := t.KafkaSettings()
	for _, v := range t.Values() {
		if v.Name == replicasSetting {
			continue
		}
		o := config{Setting: v.Setting}
		o.fromStored(kmsg.ConfigSourceDynamicTopicConfig, v.Name, own)
		if value, ok := t.InheritedValues()[v.Name]; ok {
			o.from(kmsg.ConfigSourceDynamicDefaultBrokerConfig, v.Synonym, value)
		}
		o.from(kmsg.ConfigSourceDefaultConfig, cmp.Or(v.Synonym, v.Name), v.Default)
		all = append(all, o)
	}
	return all
}

// groupConfigs lists the settings of a group, which need not exist.
func groupConfigs(state *catalog.State, group string) (all []config) {
	for _, setting := range catalog.ScopeGroup.Settings() {
		o := config{Setting: setting}
		o.fromStored(kmsg.ConfigSourceGroupConfig, o.Name, state.GroupSettings.At(group))
		if o.sources == nil && !catalog.KafkaHas(o.Name) {
			continue // Kafka would reject it from a tool that copies the settings there
		}
		if o.sources == nil && catalog.KafkaHides(o.Name) {
			continue
		}
		o.Default = state.GroupDefault(group, setting)
		synonym := groupSynonym(o.Name)
		o.fromStored(kmsg.ConfigSourceDynamicDefaultBrokerConfig, synonym, state.ClusterSettings)
		o.from(kmsg.ConfigSourceDefaultConfig, synonym, o.Default)
		all = append(all, o)
	}
	return all
}

// groupSynonym returns the name under which Kafka lists a group setting's default: that of a broker
// setting, or its own if there is none.
func groupSynonym(name string) string {
	switch name {
	case "streams.assignor.name":
		return "group.streams.assignors"
	case "share.auto.offset.reset", "share.isolation.level", "share.renew.acknowledge.enable",
		"errors.deadletterqueue.topic.name", "errors.deadletterqueue.copy.record.enable":
		return name
	}
	if !catalog.KafkaHas(name) {
		return name
	}
	return catalog.GroupDefaultPrefix + name
}

// clusterConfigs lists the cluster-wide settings. As in Kafka, only those that are set are listed.
func clusterConfigs(state *catalog.State) (all []config) {
	for _, setting := range catalog.ScopeCluster.Settings() {
		o := config{Setting: setting}
		o.fromStored(kmsg.ConfigSourceDynamicDefaultBrokerConfig, o.Name, state.ClusterSettings)
		if o.sources != nil {
			all = append(all, o)
		}
	}
	return all
}

// throttleRates have no default in Kafka. Tools that remove one wait until it is no longer listed.
var throttleRates = []string{
	catalog.LeaderThrottledRate, catalog.FollowerThrottledRate, "replica.alter.log.dirs.io.max.bytes.per.second",
}

// brokerConfigs lists this broker's settings under Kafka's names.
func (s *Session) brokerConfigs(state *catalog.State, name string) (all []config, _ error) {
	if own := s.ownNumber(); name != own {
		return nil, fmt.Errorf("broker %s cannot describe broker %q: each broker describes only itself: %w",
			own, name, errInvalidRequest)
	}
	for _, setting := range catalog.ScopeCluster.Settings() {
		if _, set := state.ClusterSettings[setting.Name]; !set && catalog.IsOperatorSetting(setting.Name) {
			continue // Kafka has no such setting
		}
		o := config{Setting: setting}
		switch o.Name {
		case catalog.DefaultReplicationFactor:
			o.Default = strconv.Itoa(s.cfg.Broker.Catalog().DefaultReplicas())
		case catalog.DeletedTopicRetention:
			o.Default = cmp.Or(state.ClusterDefaults()[o.Name], "0")
		}
		o.fromStored(kmsg.ConfigSourceDynamicBrokerConfig, o.Name, state.BrokerSettings.At(name))
		o.fromStored(kmsg.ConfigSourceDynamicDefaultBrokerConfig, o.Name, state.ClusterSettings)
		if !slices.Contains(throttleRates, o.Name) {
			o.from(kmsg.ConfigSourceDefaultConfig, o.Name, o.Default)
		}
		if o.sources != nil {
			all = append(all, o)
		}
	}
	static := func(name, value, description string, kind catalog.SettingType) {
		o := config{Setting: catalog.Setting{Name: name, Type: kind, Description: description}, readOnly: true}
		o.from(kmsg.ConfigSourceStaticBrokerConfig, name, value)
		all = append(all, o)
	}
	static("auto.create.topics.enable", strconv.FormatBool(s.createsTopics),
		"whether topics are created on first use; set by kafka.create_topics in the broker configuration",
		catalog.TypeBoolean)
	if s.createsTopics {
		all[len(all)-1].sources[0].Source = kmsg.ConfigSourceDefaultConfig
	}
	static("broker.id", name, "the id of this broker in the Kafka protocol", catalog.TypeInt)
	static("node.id", name, "same as broker.id", catalog.TypeInt)
	static("transaction.two.phase.commit.enable", "false", "two-phase commit is not supported", catalog.TypeBoolean)
	all[len(all)-1].sources[0].Source = kmsg.ConfigSourceDefaultConfig
	all = append(all, s.staticConfigs(state)...)
	slices.SortFunc(all, func(a, b config) int { return cmp.Compare(a.Name, b.Name) })
	return all, nil
}

// ownNumber returns the name that this broker has in config requests.
func (s *Session) ownNumber() string {
	view := s.numbers.Look(s.cfg.Broker)
	return strconv.Itoa(int(view.number(view.Self)))
}
