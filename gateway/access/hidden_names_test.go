package access

import (
	"testing"

	"troupe/partitions/catalog"
)

func TestHideNames(t *testing.T) {
	deny := func(of catalog.ResourceType) catalog.Rule {
		return catalog.Rule{
			Resource: of, Pattern: catalog.PatternPrefixed, Name: "merger", Principal: "User:ann", Host: "*",
			Operation: catalog.OperationAll, Permission: catalog.PermissionDeny,
		}
	}
	state := &catalog.State{}
	state.ByName = state.ByName.With("merger.jobs", 16)
	state.Topics = state.Topics.With(16, &catalog.Topic{ID: 16, Name: "merger.jobs"})
	state.ByName = state.ByName.With("merger.", 17)
	state.Topics = state.Topics.With(17, &catalog.Topic{ID: 17, Name: "merger."})
	i, security := ann(&Policy{}, &catalog.Security{Rules: []catalog.Rule{deny(catalog.ResourceTopic), deny(catalog.ResourceGroup)}}, "10.0.0.1")
	state.Security = security
	for line, want := range map[string]string{
		`topic merger.jobs keeps records for queue "merger q"`: "topic [name hidden] keeps records for queue [name hidden]",
		`merger.jobs/3 is damaged; repair merger.jobs.`:        "[name hidden]/3 is damaged; repair [name hidden].",
		`merger./3 is damaged; repair merger..`:                "[name hidden]/3 is damaged; repair [name hidden].",
		`topic orders keeps records for queue "mail"`:          `topic orders keeps records for queue "mail"`,
	} {
		if got := i.HideNames(state, []string{line})[0]; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
