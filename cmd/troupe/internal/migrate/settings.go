package migrate

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/client"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// describeConfigsTopics is the max number of topics in one DescribeConfigs request.
const describeConfigsTopics = 500

// topicExport is a topic of the source in the target's terms.
type topicExport struct {
	Topic client.ExportedTopic
	// Dropped describes the settings that are not copied.
	Dropped   []string
	Compacted bool
	Err       error // set if the settings are unknown

	effective map[string]string // the values of all copied settings, defaults included
}

// exportTopics returns a result for every topic.
func (m *Migration) exportTopics(ctx context.Context, topics []Topic) (map[string]topicExport, error) {
	all := map[string]topicExport{}
	for some := range slices.Chunk(topics, describeConfigsTopics) {
		req, byName := kmsg.NewPtrDescribeConfigsRequest(), map[string]Topic{}
		for _, t := range some {
			resource := kmsg.NewDescribeConfigsRequestResource()
			resource.ResourceType, resource.ResourceName = kmsg.ConfigResourceTypeTopic, t.Name
			req.Resources = append(req.Resources, resource)
			byName[t.Name], all[t.Name] = t, topicExport{Err: settingsError(t.Name, errNoResult)}
		}
		resp, err := req.RequestWith(ctx, m.Source.Client)
		if err != nil {
			return nil, sourceError("read topic settings", err)
		}
		for _, r := range resp.Resources {
			if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
				all[r.ResourceName] = topicExport{Err: settingsError(r.ResourceName, err)}
			} else if t, ok := byName[r.ResourceName]; ok {
				all[t.Name] = translateSettings(t, r.Configs)
			}
		}
	}
	return all, m.fitTiering(ctx, all)
}

func settingsError(topic string, err error) error {
	if err == kerr.TopicAuthorizationFailed {
		err = fmt.Errorf("%w (the user needs the permission DescribeConfigs)", err)
	}
	return sourceError("read the settings of topic "+topic, err)
}

// translateSettings keeps the effective value of every setting that the target supports, so that the
// source's broker defaults survive.
func translateSettings(t Topic, configs []kmsg.DescribeConfigsResponseResourceConfig) topicExport {
	e := topicExport{effective: map[string]string{}, Topic: client.ExportedTopic{
		Topic: t.Name, Partitions: int32(len(t.Partitions)), Level: int32(catalog.Mirrors), Backup: t.Origin,
		Mirror: true, Settings: map[string]string{}, Inherited: map[string]string{},
	}}
	values, own := map[string]string{}, map[string]bool{}
	for _, c := range configs {
		if c.Value != nil {
			values[c.Name], own[c.Name] = *c.Value, c.Source == kmsg.ConfigSourceDynamicTopicConfig
		}
	}
	splitTimestampLimit(values, own)
	known := catalog.Settings()
	for _, name := range slices.Sorted(maps.Keys(values)) {
		var setting *catalog.Setting
		if i := slices.IndexFunc(known, func(s catalog.Setting) bool { return s.Name == name }); i >= 0 {
			setting = &known[i]
		}
		value, keep, reason := translateSetting(setting, values[name], own[name])
		if reason != "" {
			e.Dropped = append(e.Dropped, fmt.Sprintf("%s=%s is not copied: %s", name, values[name], reason))
		}
		if !keep {
			continue
		}
		e.effective[name] = value
		if own[name] {
			e.Topic.Settings[name] = value
		} else if setting.Synonym != "" {
			e.Topic.Inherited[name] = value
		}
	}
	// If both clusters have the same default, it does not become the topic's own, which would delete unfinished jobs.
	_, e.Topic.InheritsRetention = e.Topic.Inherited[catalog.RetentionMillis]
	e.Compacted = strings.Contains(e.effective[catalog.CleanupPolicy], "compact")
	return e
}

// translateSetting returns a value in canonical form and whether to copy it. setting is nil if the
// target does not know it. There is no reason if dropping the value changes nothing.
func translateSetting(setting *catalog.Setting, value string, own bool) (canonical string, keep bool, reason string) {
	const majority = 2 // of the default replication factor
	switch {
	case setting == nil && own:
		return "", false, "Troupe has no such setting"
	case setting == nil, setting.Name == "replicas":
		return "", false, ""
	case strings.HasSuffix(setting.Name, ".throttled.replicas"):
		if value != "" {
			reason = "it names the source's brokers"
		}
		return "", false, reason
	case setting.Name == catalog.MinInsyncReplicas:
		if n, _ := strconv.Atoi(value); n > majority {
			return "", false, "Troupe waits for a majority of the replicas to fsync, and cannot wait for more"
		} else if !own {
			return "", false, ""
		}
	}
	canonical, err := setting.Canonical(value)
	if err != nil {
		return "", false, "Troupe requires " + setting.Range
	}
	return canonical, true, ""
}

// splitTimestampLimit replaces the setting that Kafka 3.6 split in two. Otherwise, Troupe's default
// would reject timestamps that an older source accepts.
func splitTimestampLimit(values map[string]string, own map[string]bool) {
	const old = "message.timestamp.difference.max.ms"
	limit, found := values[old]
	delete(values, old)
	for _, name := range []string{"message.timestamp.after.max.ms", "message.timestamp.before.max.ms"} {
		if found && (values[name] == "" || values[name] == strconv.FormatInt(math.MaxInt64, 10)) {
			values[name], own[name] = limit, own[name] || own[old]
		}
	}
}

// effectiveSettings returns the values of all settings of a topic in the target.
func effectiveSettings(t client.ExportedTopic) map[string]string {
	topic := catalog.Topic{
		Settings: t.Settings, Inherited: t.Inherited, Level: id.Level(t.Level), InheritsRetention: t.InheritsRetention,
	}
	values := map[string]string{}
	for _, v := range topic.Values() {
		values[v.Name] = v.Value
	}
	return values
}

// followInherited makes a mirror inherit a limit by age if its source does, and at least the same one. As the mirror's
// own, that limit would delete unfinished jobs. It reports whether the mirror needs no value of its own.
func (m *Migration) followInherited(ctx context.Context, want topicExport, have client.ExportedTopic) (bool, error) {
	const name = catalog.RetentionMillis
	source, err := strconv.ParseInt(want.effective[name], 10, 64)
	if err != nil || source < 0 || want.Topic.Settings[name] != "" {
		return false, nil
	}
	copied, _ := strconv.ParseInt(effectiveSettings(have)[name], 10, 64)
	if have.Settings[name] == "" && have.InheritsRetention && (copied < 0 || copied >= source) {
		return true, nil
	}
	if keepsJobs, err := m.atLevel(ctx, catalog.SafeDefaults); !keepsJobs {
		return false, err
	}
	return true, m.Target.RestoreInheritedRetention(ctx, have.Topic, source)
}

// syncSettings changes the settings of a mirror whose values differ from the source's.
func (m *Migration) syncSettings(ctx context.Context, want topicExport, have client.ExportedTopic) error {
	changed, current := maps.Clone(want.effective), effectiveSettings(have)
	maps.DeleteFunc(changed, func(name, value string) bool { return current[name] == value })
	if inherits, err := m.followInherited(ctx, want, have); err != nil {
		return err
	} else if inherits {
		delete(changed, catalog.RetentionMillis)
	}
	// Turning tiered storage off would delete records that the source may still have.
	if current[catalog.RemoteStorageEnable] == "true" && !want.tiered() {
		maps.DeleteFunc(changed, isTieringSetting)
	}
	// Troupe lists key.index only if it is set. A mirror of Kafka keeps the value that its operator has chosen.
	_, listed := want.effective[catalog.KeyIndex]
	if mirror := (catalog.Topic{Settings: have.Settings}); mirror.Indexed() && !listed && want.Err == nil {
		if l, err := m.link(ctx); err != nil {
			return err
		} else if l.client != nil {
			changed[catalog.KeyIndex] = "none"
		}
	}
	if len(changed) == 0 {
		return want.Err
	}
	return m.Target.RestoreTopicSettings(ctx, have.Topic, changed)
}
