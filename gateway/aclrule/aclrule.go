package aclrule

import (
	"cmp"

	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

// ToCatalog converts the protocol's ACLs to the catalog's. The catalog rejects invalid ones.
func ToCatalog(all []protocol.Rule) []catalog.Rule {
	converted := make([]catalog.Rule, len(all))
	for i, r := range all {
		one := catalog.Rule{
			Resource: catalog.ResourceNamed(r.Resource), Pattern: catalog.PatternLiteral, Name: r.Name, Principal: catalog.FullPrincipal(r.User),
			Host: catalog.CanonicalHost(cmp.Or(r.Host, "*")), Operation: catalog.OperationNamed(r.Operation), Permission: catalog.PermissionAllow,
		}
		if r.Prefixed {
			one.Pattern = catalog.PatternPrefixed
		}
		if r.Deny {
			one.Permission = catalog.PermissionDeny
		}
		if one.Resource == catalog.ResourceCluster && one.Name == "" {
			one.Name = catalog.ClusterName
		}
		converted[i] = one
	}
	return converted
}
