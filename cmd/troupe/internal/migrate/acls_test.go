package migrate

import (
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/protocol"
)

func TestTranslateACLs(t *testing.T) {
	const allow, deny, topic = kmsg.ACLPermissionTypeAllow, kmsg.ACLPermissionTypeDeny, kmsg.ACLResourceTypeTopic
	var resources []kmsg.DescribeACLsResponseResource
	add := func(permission kmsg.ACLPermissionType, principal, host string, kind kmsg.ACLResourceType, name string) {
		resources = append(resources, kmsg.DescribeACLsResponseResource{
			ResourceType: kind, ResourceName: name, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
			ACLs: []kmsg.DescribeACLsResponseResourceACL{
				{Principal: principal, Host: host, Operation: kmsg.ACLOperationWrite, PermissionType: permission},
			},
		})
	}
	fenced := func(name string) bool { return name == "moved" }
	add(allow, "User:ann", "0:0:0:0:0:0:0:1", topic, "orders")
	add(deny, "User:*", "*", topic, "moved")
	add(deny, "User:*", "*", topic, "frozen")
	add(allow, "Group:sales", "*", topic, "orders")
	add(deny, "User:ann", "*", kmsg.ACLResourceTypeDelegationToken, "token")
	want := []protocol.Rule{
		{User: "*", Host: "*", Deny: true, Operation: "write", Resource: "topic", Name: "frozen"},
		{User: "ann", Host: "::1", Operation: "write", Resource: "topic", Name: "orders"},
		{User: "Group:sales", Host: "*", Operation: "write", Resource: "topic", Name: "orders"},
	}
	if e := translateACLs(resources, fenced); !slices.Equal(e.rules, want) || len(e.warnings) != 1 {
		t.Errorf("got %+v", e)
	}

	add(deny, "User:ann", "10.0.0.0/8", topic, "orders")
	add(allow, "User:ann", "2001:DB8:0::/32", topic, "orders")
	e := translateACLs(resources, fenced)
	if len(e.rules) != 5 || e.rules[1].Host != "10.0.0.0/8" || e.rules[4].Host != "2001:db8::/32" {
		t.Errorf("with subnets, got %+v", e)
	}
	add(deny, "User:ann", "example.com", topic, "orders")
	denials := e.rules[:2]
	e = translateACLs(resources, fenced)
	if !slices.Equal(e.rules, denials) || !strings.HasPrefix(e.warnings[len(e.warnings)-1], "no allow ACL is copied") {
		t.Errorf("with a deny that cannot be copied, got %+v", e)
	}
}
