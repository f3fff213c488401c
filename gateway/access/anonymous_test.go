package access

import (
	"errors"
	"strings"
	"testing"

	"troupe/partitions/catalog"
)

func TestDenyRulesApplyWithoutLogin(t *testing.T) {
	const read, write, create = catalog.OperationRead, catalog.OperationWrite, catalog.OperationCreate
	deny := func(user, host string, op catalog.Operation, topic string) catalog.Rule {
		return catalog.Rule{
			Resource: catalog.ResourceTopic, Pattern: catalog.PatternLiteral, Name: topic,
			Principal: "User:" + user, Host: host, Operation: op, Permission: catalog.PermissionDeny,
		}
	}
	s := &catalog.Security{Rules: []catalog.Rule{
		deny("*", "*", write, "a"), deny(catalog.Anonymous, "*", write, "b"), deny("ann", "*", write, "c"),
		deny("*", "10.0.0.1", write, "d"), deny("*", "10.0.0.2", write, "e"), deny("*", "*", create, "f"),
	}}
	for name, policy := range map[string]*Policy{"loopback": {Loopback: true}, "insecure": {Open: true}} {
		i := policy.Begin(Peer{Host: "10.0.0.1"})
		for topic, want := range map[string]bool{"a": false, "b": false, "c": true, "d": false, "e": true, "z": true} {
			if got := i.May(s, write, catalog.ResourceTopic, topic); got != want {
				t.Errorf("%s: may write to %s = %v, want %v", name, topic, got, want)
			}
			if !i.May(s, read, catalog.ResourceTopic, topic) {
				t.Errorf("%s: may not read %s, which no rule denies", name, topic)
			}
		}
		if !i.Admitted(s) || !i.MayCluster(s, catalog.OperationAlter) || !i.MaySome(s, write, catalog.ResourceTopic) ||
			i.Check(s, Needs{}) != nil {
			t.Errorf("%s: lost a right that no rule denies", name)
		}
		err := i.CheckTopic(s, Needs{Topic: create, OrCluster: true}, "f")
		if !errors.Is(err, ErrNotAuthorized) || !strings.Contains(err.Error(), "--secret-file FILE acl remove") {
			t.Errorf("%s: creating a denied topic returned %v", name, err)
		}
		if i.Unrestricted(s) || !i.Unrestricted(&catalog.Security{Rules: s.Rules[2:3]}) {
			t.Errorf("%s: must be unrestricted exactly if no rule matches", name)
		}
	}
}
