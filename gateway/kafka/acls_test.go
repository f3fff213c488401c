package kafka

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partitions"
	"troupe/partitions/catalog"
)

// securityBroker is a broker that supports only users and ACLs.
type securityBroker struct{ numbered }

func newAdministered(t *testing.T) *securityBroker {
	b := &securityBroker{numbered{machine: catalog.NewStateMachine()}}
	b.apply(t, catalog.Bootstrap{Cluster: 1, Node: 7})
	b.apply(t, catalog.Raise{Level: catalog.MinLevel})
	return b
}

func (b *securityBroker) Refresh(done func(error)) { done(nil) }
func (b *securityBroker) Now() partitions.Moment   { return partitions.Moment{} }

func (b *securityBroker) ChangeSecurity(c catalog.SecurityCommand, done func(error)) {
	r := b.machine.Apply(b.next, catalog.Batch(c, 1)).(catalog.Result)
	b.next++
	done(r.Err)
}

func aclCreation(f func(*kmsg.CreateACLsRequestCreation)) kmsg.CreateACLsRequestCreation {
	c := kmsg.CreateACLsRequestCreation{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "orders", ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: "User:ann", Host: "*", Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow,
	}
	f(&c)
	return c
}

func TestACLs(t *testing.T) {
	b := newAdministered(t)
	create := &kmsg.CreateACLsRequest{Version: 3, Creations: []kmsg.CreateACLsRequestCreation{
		aclCreation(func(*kmsg.CreateACLsRequestCreation) {}),
		aclCreation(func(c *kmsg.CreateACLsRequestCreation) { c.Operation = kmsg.ACLOperationUnknown }),
		aclCreation(func(c *kmsg.CreateACLsRequestCreation) {
			c.ResourceName, c.ResourcePatternType, c.Host = "ord", kmsg.ACLResourcePatternTypePrefixed, "0:0:0:0:0:0:0:1"
		}),
		aclCreation(func(c *kmsg.CreateACLsRequestCreation) { c.ResourceName = "*" }),
		aclCreation(func(c *kmsg.CreateACLsRequestCreation) { c.ResourceName = "other" }),
	}}
	var codes []int16
	for _, r := range sendOnce[*kmsg.CreateACLsResponse](t, b, create).Results {
		codes = append(codes, r.ErrorCode)
	}
	if d := cmp.Diff([]int16{0, codeInvalidRequest, 0, 0, 0}, codes); d != "" {
		t.Errorf("created (-want +got):\n%s", d)
	}
	name := "orders"
	of := func(pattern kmsg.ACLResourcePatternType, name *string) kmsg.DeleteACLsRequestFilter {
		return kmsg.DeleteACLsRequestFilter{
			ResourceType: kmsg.ACLResourceTypeAny, ResourceName: name, ResourcePatternType: pattern,
			Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
		}
	}
	for _, c := range []struct {
		filter kmsg.DeleteACLsRequestFilter
		want   []string
	}{
		{of(kmsg.ACLResourcePatternTypeAny, nil), []string{"*", "orders", "other", "ord"}},
		{of(kmsg.ACLResourcePatternTypeAny, &name), []string{"orders"}},
		{of(kmsg.ACLResourcePatternTypeMatch, &name), []string{"*", "orders", "ord"}},
		{of(kmsg.ACLResourcePatternTypePrefixed, nil), []string{"ord"}},
		{of(kmsg.ACLResourcePatternTypePrefixed, &name), nil},
	} {
		r := &kmsg.DescribeACLsRequest{
			Version: 3, ResourceType: c.filter.ResourceType, ResourceName: c.filter.ResourceName, ResourcePatternType: c.filter.ResourcePatternType,
			Operation: c.filter.Operation, PermissionType: c.filter.PermissionType,
		}
		var got []string
		for _, result := range sendOnce[*kmsg.DescribeACLsResponse](t, b, r).Resources {
			got = append(got, result.ResourceName)
		}
		if d := cmp.Diff(c.want, got); d != "" {
			t.Errorf("pattern %d (-want +got):\n%s", c.filter.ResourcePatternType, d)
		}
	}
	gone := sendOnce[*kmsg.DeleteACLsResponse](t, b, &kmsg.DeleteACLsRequest{Version: 2, Filters: []kmsg.DeleteACLsRequestFilter{
		of(kmsg.ACLResourcePatternTypeMatch, &name), of(kmsg.ACLResourcePatternTypeUnknown, nil),
	}}).Results
	if len(gone) != 2 || len(gone[0].MatchingACLs) != 3 || gone[1].ErrorCode != codeInvalidRequest {
		t.Errorf("deleted %+v", gone)
	}
	if left := b.machine.State().Security.Rules; len(left) != 1 || left[0].Name != "other" {
		t.Errorf("left are %v", left)
	}
}

func TestScramUsers(t *testing.T) {
	put := func(name string, m int8, iterations int32) kmsg.AlterUserSCRAMCredentialsRequestUpsertion {
		return kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
			Name: name, Mechanism: m, Iterations: iterations, Salt: make([]byte, 16), SaltedPassword: make([]byte, 32*int(m)),
		}
	}
	alter := func(b *securityBroker, deletions []kmsg.AlterUserSCRAMCredentialsRequestDeletion, puts ...kmsg.AlterUserSCRAMCredentialsRequestUpsertion) map[string]int16 {
		codes := map[string]int16{}
		for _, r := range sendOnce[*kmsg.AlterUserSCRAMCredentialsResponse](t, b, &kmsg.AlterUserSCRAMCredentialsRequest{Deletions: deletions, Upsertions: puts}).Results {
			codes[r.User] = r.ErrorCode
		}
		return codes
	}
	b := newAdministered(t)
	codes := alter(b, nil, put("ann", 1, 4096), put("ann", 2, 8192), put("bob", 1, 4095), put("eve", 1, 4096), put("eve", 1, 4096))
	if d := cmp.Diff(map[string]int16{"ann": 0, "bob": codeUnacceptableCredential, "eve": codeDuplicateResource}, codes); d != "" {
		t.Errorf("put (-want +got):\n%s", d)
	}
	result := sendOnce[*kmsg.DescribeUserSCRAMCredentialsResponse](t, b, &kmsg.DescribeUserSCRAMCredentialsRequest{})
	if len(result.Results) != 1 || len(result.Results[0].CredentialInfos) != 2 || result.Results[0].CredentialInfos[1].Iterations != 8192 {
		t.Errorf("users %+v", result.Results)
	}
	since := b.machine.State().Security.Users.At("ann").Since
	codes = alter(b, []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: "ann", Mechanism: 2}, {Name: "bob", Mechanism: 1}}, put("ann", 1, 4097))
	if d := cmp.Diff(map[string]int16{"ann": 0, "bob": codeResourceNotFound}, codes); d != "" {
		t.Errorf("deleted (-want +got):\n%s", d)
	}
	r := &kmsg.AlterUserSCRAMCredentialsRequest{Deletions: []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: "bob", Mechanism: 1}}}
	if challenge := sendOnce[*kmsg.AlterUserSCRAMCredentialsResponse](t, b, r).Results[0].ErrorMessage; challenge == nil || !strings.Contains(*challenge, "does not exist or has no password") {
		t.Errorf("of an unknown user is said %v", orEmpty(challenge))
	}
	if u := b.machine.State().Security.Users.At("ann"); u.Since != since || len(u.Credentials) != 1 || u.Credentials[0].Iterations != 4097 {
		t.Errorf("left is %+v", u)
	}
	req := &kmsg.DescribeUserSCRAMCredentialsRequest{Users: []kmsg.DescribeUserSCRAMCredentialsRequestUser{{Name: "bob"}, {Name: "ann"}}}
	result = sendOnce[*kmsg.DescribeUserSCRAMCredentialsResponse](t, b, req)
	if result.Results[0].ErrorCode != codeResourceNotFound || result.Results[1].ErrorCode != 0 {
		t.Errorf("asked for two: %+v", result.Results)
	}
}

func TestACLHostReadsBackAsGiven(t *testing.T) {
	const given = "0:0:0:0:0:0:0:1"
	b := newAdministered(t)
	sendOnce[*kmsg.CreateACLsResponse](t, b, &kmsg.CreateACLsRequest{
		Version:   3,
		Creations: []kmsg.CreateACLsRequestCreation{aclCreation(func(c *kmsg.CreateACLsRequestCreation) { c.Host = given })},
	})
	got := sendOnce[*kmsg.DescribeACLsResponse](t, b, &kmsg.DescribeACLsRequest{
		Version: 3, ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
		Host: new("::01"), Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	}).Resources
	if len(got) != 1 || got[0].ACLs[0].Host != given {
		t.Errorf("got %+v, want host %s", got, given)
	}
}
