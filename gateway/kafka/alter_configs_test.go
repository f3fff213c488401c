package kafka

import (
	"errors"
	"maps"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

type topicSettings = map[string]string

const (
	policySetting = catalog.CleanupPolicy
	ageSetting    = catalog.RetentionMillis
	sizeSetting   = catalog.RetentionBytes
	maxInt64Text  = "9223372036854775807"
)

func setTo(name, value string) edit { return edit{name, kmsg.IncrementalAlterConfigOpSet, &value} }
func deleteOf(name string) edit     { return edit{name, kmsg.IncrementalAlterConfigOpDelete, nil} }
func appendTo(name, value string) edit {
	return edit{name, kmsg.IncrementalAlterConfigOpAppend, &value}
}

func subtractFrom(name, value string) edit {
	return edit{name, kmsg.IncrementalAlterConfigOpSubtract, &value}
}

// TestAlterTopicSettings creates a topic at one feature level, alters it at catalog.MinLevel, and compares
// what is stored.
func TestAlterTopicSettings(t *testing.T) {
	const old, now = catalog.Access, catalog.MinLevel
	legacy := topicSettings{sizeSetting: maxInt64Text}
	for _, c := range []struct {
		about   string
		created id.Level
		has     topicSettings
		edits   []edit
		replace bool
		want    topicSettings
		err     error
	}{
		{about: "no limit survives a policy", created: now, has: topicSettings{ageSetting: "-1"},
			edits: []edit{setTo(policySetting, "compact,delete")}, want: topicSettings{ageSetting: "-1", policySetting: "compact,delete"}},
		{about: "retention is stored under compact", created: now, has: topicSettings{policySetting: "compact"},
			edits: []edit{setTo(ageSetting, "5")}, want: topicSettings{ageSetting: "5", policySetting: "compact"}},
		{about: "append to the default", created: now,
			edits: []edit{appendTo(policySetting, "compact,delete")}, want: topicSettings{policySetting: "delete,compact"}},
		{about: "subtract the last item", created: now,
			edits: []edit{subtractFrom(policySetting, "delete")}, want: topicSettings{policySetting: ""}},
		{about: "append to a number", created: now, edits: []edit{appendTo(ageSetting, "1")}, err: catalog.ErrInvalidSetting},
		{about: "delete an unknown setting", created: now, edits: []edit{deleteOf("nothing")}},
		{about: "a setting twice", created: now, edits: []edit{deleteOf(ageSetting), setTo(ageSetting, "1")}, err: errInvalidRequest},
		{about: "replacing keeps replicas and adds no retention", created: now, replace: true,
			has: topicSettings{replicasSetting: "1", ageSetting: "5"}, want: topicSettings{replicasSetting: "1"}},

		{about: "the sentinel is repeated", created: old, has: legacy, replace: true,
			edits: []edit{setTo(policySetting, "compact"), setTo("flush.ms", "1")}, want: topicSettings{sizeSetting: maxInt64Text, "flush.ms": "1"}},
		{about: "retention stays idle beside the sentinel", created: old, has: legacy,
			edits: []edit{setTo(ageSetting, "5"), setTo(sizeSetting, "5")}, want: legacy},
		{about: "the policy is omitted", created: old, has: topicSettings{sizeSetting: maxInt64Text, ageSetting: "5"},
			replace: true, want: legacy},
		{about: "the policy is confirmed", created: old, has: legacy,
			edits: []edit{setTo(policySetting, "compact")}, want: topicSettings{policySetting: "compact"}},
		{about: "the policy is replaced", created: old, has: legacy, replace: true,
			edits: []edit{setTo(policySetting, "delete")}, want: topicSettings{policySetting: "delete"}},
		{about: "append to the legacy policy", created: old, has: legacy,
			edits: []edit{appendTo(policySetting, "delete")}, want: topicSettings{policySetting: "compact,delete"}},
	} {
		machine := catalog.NewStateMachine()
		apply := func(command catalog.Command) {
			if r := machine.Apply(machine.State().Version, catalog.Batch(command, 1)).(catalog.Result); r.Err != nil {
				t.Fatalf("%s: %v", c.about, r.Err)
			}
		}
		apply(catalog.Bootstrap{Cluster: 1, Node: 1, At: 1})
		apply(catalog.Raise{Level: c.created})
		apply(catalog.CreateTopic{Name: "ab", Partitions: 1, Settings: maps.Clone(c.has), Placements: catalog.PlaceOn(1, 1)})
		if now > c.created {
			apply(catalog.Raise{Level: now})
		}
		command, err := alteration{edits: c.edits, replace: c.replace}.topicCommand(machine.State().Topic("ab"), machine.State())
		if !errors.Is(err, c.err) {
			t.Errorf("%s: %v, want %v", c.about, err, c.err)
		}
		if err == nil && len(command.Set)+len(command.Unset) > 0 {
			apply(command)
		}
		if d := cmp.Diff(c.want, machine.State().Topic("ab").Settings, cmpopts.EquateEmpty()); d != "" {
			t.Errorf("%s (-want +got):\n%s", c.about, d)
		}
	}
}
