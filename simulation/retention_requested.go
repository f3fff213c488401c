package simulation

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/catalog"
	"troupe/simulation/internal/engine"
)

// requestedRetention is the retention that a client requests. The checks use it instead of the
// settings that brokers store, so they also detect settings that were lost or rewritten on the way.
type requestedRetention struct {
	policy        string // "": not set
	millis, bytes int64  // -1: no limit
	// viaKafka is set if the topic is created without retention, which is then set through the
	// Kafka port.
	viaKafka bool
	// inherited is set if millis is requested for the cluster instead, before the topic is created.
	inherited bool
}

// requestedRetention returns what clients request whenever they create a topic of the given name.
func (w *World) requestedRetention(topic string) requestedRetention {
	if w.retention != nil {
		return *w.retention
	}
	a := requestedRetention{millis: -1, bytes: -1}
	compaction := w.requestedCompaction(topic)
	// The first release has no retention, and scenarios need their records to stay. A topic that
	// switches between compact and delete has no limits, which would apply only part of the time.
	if w.topicLevel(topic) < catalog.Retention || w.options.TrimEvery == 0 || compaction.legacy || topic == inputTopic ||
		topic == deadLetterTopic || w.isMirrorTopic(topic) || isContested(topic) ||
		compaction.switched && compaction.policy == policyCompact {
		return a
	}
	r := w.streams.Named("retention of " + topic)
	a.viaKafka = strings.HasPrefix(topic, "steady-") && engine.Chance(r, 50) && w.topicLevel(topic) >= catalog.KafkaParity
	kind := r.IntN(100)
	if kind < 30 {
		a.millis = int64(engine.Between(r, 1000, 8000))
	}
	if kind >= 25 && kind < 45 {
		a.bytes = int64(engine.Between(r, 1<<12, 1<<17))
	}
	if w.topicLevel(topic) >= catalog.KafkaParity && engine.Chance(r, 5) {
		a.millis, a.bytes = min(a.millis, 0), min(a.bytes, 0)
	}
	w.inheritInSomeRuns(topic, &a)
	if compaction.permanent() {
		a.policy = compaction.policy
	} else if a.viaKafka && !compaction.switched {
		a.policy = []string{"", "delete"}[r.IntN(2)]
	}
	return a
}

func (a requestedRetention) byAge() bool  { return a.policy != "compact" && a.millis >= 0 }
func (a requestedRetention) bySize() bool { return a.policy != "compact" && a.bytes >= 0 }

// settings returns the topic settings that express the retention.
func (a requestedRetention) settings() map[string]string {
	settings := map[string]string{}
	if a.policy != "" {
		settings["cleanup.policy"] = a.policy
	}
	if a.millis >= 0 && !a.inherited || a.viaKafka {
		settings["retention.ms"] = strconv.FormatInt(a.millis, 10)
	}
	if a.bytes >= 0 {
		settings["retention.bytes"] = strconv.FormatInt(a.bytes, 10)
	}
	return settings
}

// setRetentionViaKafka sets a topic's retention with IncrementalAlterConfigs, and retries until
// that succeeds.
func (a *Admin) setRetentionViaKafka(t *Topic) {
	a.alterViaKafka(t, a.world.requestedSettings(t.Name), func(ok bool) {
		if !ok {
			a.later(func() { a.setRetentionViaKafka(t) })
			return
		}
		a.world.trace.Event("catalog", "retention", "%s has %+v", t.Name, a.world.requestedRetention(t.Name))
	})
}

// alterViaKafka sends one IncrementalAlterConfigs request.
func (a *Admin) alterViaKafka(t *Topic, settings map[string]string, done func(ok bool)) {
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: t.Name}
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		resource.Configs = append(resource.Configs,
			kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: name, Value: kmsg.StringPtr(settings[name])})
	}
	req := &kmsg.IncrementalAlterConfigsRequest{Version: 1, Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}}
	a.kafka.Ask(a.kafka.Bootstrap(), req, a.world.options.Patience, func(resp kmsg.Response, err error) {
		done(err == nil && resp.(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorCode == 0)
	})
}
