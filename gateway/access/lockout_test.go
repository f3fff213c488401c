package access

import (
	"errors"
	"strings"
	"testing"

	"troupe/partitions/catalog"
)

func TestLockoutCoversSubjects(t *testing.T) {
	const everything, each = "topic group cluster transactional-id", "read write delete alter-configs"
	for _, c := range []struct{ user, host, operations, resources, want string }{
		{"ann", "*", "all", everything, each},
		{"*", "*", "all", everything, each},
		{"ann", "10.0.0.1", "all", everything, each},
		{"ann", "*", each, everything, each},
		{"ann", "*", "write", "topic transactional-id", "write"},
		{"ann", "*", "delete", "topic group", "delete"},
		{"ann", "*", "alter-configs", "topic cluster", "alter-configs"},
		{"ann", "*", "read write", everything, "read write"},
		{"ann", "*", "read", everything, ""}, // a producer's serializer still looks up its schemas
		{"ann", "*", "all", "topic", ""},
		{"ann", "*", "all", "group cluster transactional-id", ""},
		{"ann", "10.0.0.2", "all", everything, ""},
		{"bob", "*", "all", everything, ""},
	} {
		for _, grantee := range []string{"User:ann", "User:*", "Group:shop"} {
			s := &catalog.Security{Rules: []catalog.Rule{{
				Resource: catalog.ResourceSubject, Pattern: catalog.PatternPrefixed, Name: "shop.",
				Principal: grantee, Host: "*", Operation: catalog.OperationAll, Permission: catalog.PermissionAllow,
			}}}
			for op := range strings.FieldsSeq(c.operations) {
				for resource := range strings.FieldsSeq(c.resources) {
					r := catalog.Rule{
						Resource: catalog.ResourceNamed(resource), Pattern: catalog.PatternLiteral, Name: "*",
						Principal: "User:" + c.user, Host: c.host, Operation: catalog.OperationNamed(op),
						Permission: catalog.PermissionDeny,
					}
					if r.Resource == catalog.ResourceCluster {
						r.Name = catalog.ClusterName
					}
					s.Rules = append(s.Rules, r)
				}
			}
			i := new(Policy).Begin(Peer{Host: "10.0.0.1"})
			i.user.Store(&login{name: "ann", token: &tokenSession{groups: []string{"shop"}}})
			var denied []string
			for op := range strings.FieldsSeq(each) {
				if d, ok := errors.AsType[*Denied](i.RequireSubject(s, catalog.OperationNamed(op), "shop.Order")); ok {
					if denied = append(denied, op); !d.Forbidden {
						t.Errorf("%+v: the error advises a grant: %v", c, d)
					}
				}
			}
			if got := strings.Join(denied, " "); got != c.want {
				t.Errorf("%+v, allowed to %s: denied %q", c, grantee, got)
			}
		}
	}
}
