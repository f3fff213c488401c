package exchange

import (
	"testing"

	"troupe/gateway/access"
	"troupe/partitions/catalog"
)

func TestDeniedGroupIsNotListedForWhoeverMayDescribeTheCluster(t *testing.T) {
	rule := func(p catalog.Permission, of catalog.ResourceType, name string) catalog.Rule {
		return catalog.Rule{
			Resource: of, Pattern: catalog.PatternLiteral, Name: name, Principal: "User:ann", Host: "*",
			Operation: catalog.OperationDescribe, Permission: p,
		}
	}
	seen := CatalogView{
		State: &catalog.State{Security: &catalog.Security{Rules: []catalog.Rule{
			rule(catalog.PermissionAllow, catalog.ResourceCluster, catalog.ClusterName),
			rule(catalog.PermissionDeny, catalog.ResourceGroup, "merger"),
		}}},
		Identity: (&access.Policy{}).Begin(access.Peer{Certificate: "ann"}),
		Needs:    access.Needs{Group: catalog.OperationDescribe, OrCluster: true},
	}
	for group, want := range map[string]bool{"mail": true, "merger": false} {
		if got := seen.ListsGroup(group); got != want {
			t.Errorf("%s is listed: %v", group, got)
		}
	}
}
