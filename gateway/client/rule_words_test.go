package client

import (
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway/protocol"
)

func TestParseRules(t *testing.T) {
	rule := func(operation, resource, name string) protocol.Rule {
		return protocol.Rule{User: "ann", Host: "*", Operation: operation, Resource: resource, Name: name}
	}
	logs := rule("read", "topic", "logs-")
	logs.Prefixed = true
	for text, want := range map[string][]protocol.Rule{
		"read,write topic:orders group:billing": {rule("read", "topic", "orders"), rule("write", "topic", "orders"), rule("read", "group", "billing")},
		"READ Topic:Orders":                     {rule("read", "topic", "Orders")},
		"read topic:logs-*":                     {logs},
		"describe topic:*":                      {rule("describe", "topic", "*")},
		"alter-configs group:q":                 {rule("alter-configs", "group", "q")},
		"read,alter-configs topic:x group:q":    {rule("read", "topic", "x"), rule("alter-configs", "topic", "x"), rule("read", "group", "q")},
		"alter cluster":                         {rule("alter", "cluster", "")},
		"all":                                   {rule("all", "topic", "*"), rule("all", "group", "*"), rule("all", "cluster", ""), rule("all", "transactional-id", "*")},
	} {
		got, err := ParseRules("User:ann", text)
		if d := cmp.Diff(want, got); err != nil || d != "" {
			t.Errorf("%s: %v (-want +got):\n%s", text, err, d)
		}
	}
	for _, text := range []string{
		"", "read", "topic:orders", "fly topic:orders", "read, topic:orders", "read orders", "read topic:", "write group:billing",
		"read,create group:billing", "create cluster:other",
	} {
		if rules, err := ParseRules("ann", text); !errors.Is(err, ErrRule) {
			t.Errorf("%q: %v, %v", text, rules, err)
		}
	}
}
