package kafka

import (
	"errors"
	"testing"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

func TestDeadLetterSettingsNeedReadOnTheQueuesTopics(t *testing.T) {
	machine, offset := catalog.NewStateMachine(), id.Offset(0)
	apply := func(c catalog.Command) {
		if r := machine.Apply(offset, catalog.Batch(c, 1)).(catalog.Result); r.Err != nil {
			t.Fatal(r.Err)
		}
		offset++
	}
	apply(catalog.Bootstrap{Cluster: 1, Node: 1, At: 1})
	apply(catalog.CreateTopic{Name: "jobs", Partitions: 1, Placements: catalog.PlaceOn(1, 1), At: 1})
	apply(catalog.Raise{Level: catalog.MinLevel})
	apply(catalog.OpenQueue{Name: "g", Topics: []id.TopicID{machine.State().Topic("jobs").ID}})
	for _, step := range []struct {
		op    catalog.Operation
		topic string
		want  error
	}{{catalog.OperationWrite, "dead", access.ErrNotAuthorized}, {catalog.OperationRead, "jobs", nil}} {
		apply(catalog.PutRules{Rules: []catalog.Rule{{
			Resource: catalog.ResourceTopic, Pattern: catalog.PatternLiteral, Name: step.topic, Principal: "User:ann",
			Host: "*", Operation: step.op, Permission: catalog.PermissionAllow,
		}}})
		seen := exchange.CatalogView{State: machine.State(), Identity: (&access.Policy{}).Begin(access.Peer{Certificate: "ann"})}
		for name, value := range map[string]string{catalog.QueueDeadLetterTopic: "dead", catalog.QueueCopyRecords: "true"} {
			command := catalog.AlterSettings{Scope: catalog.ScopeGroup, Name: "g", Set: map[string]string{name: value}}
			if err := checkQueueChange(seen, command); !errors.Is(err, step.want) {
				t.Errorf("setting %s with %v on %s: %v, want %v", name, step.op, step.topic, err, step.want)
			}
		}
	}
}
