package answers

import "github.com/twmb/franz-go/pkg/kmsg"

// acl returns a request that allows ann to read, as modified by change.
func acl(change func(*kmsg.CreateACLsRequestCreation)) *kmsg.CreateACLsRequest {
	one := kmsg.CreateACLsRequestCreation{
		ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "orders", ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
		Principal: "User:ann", Host: "*", Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow,
	}
	change(&one)
	return &kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{one}}
}

// aclFilter matches the ACLs of one resource, or all.
func aclFilter(pattern kmsg.ACLResourcePatternType, name *string) kmsg.DeleteACLsRequestFilter {
	return kmsg.DeleteACLsRequestFilter{
		ResourceType: kmsg.ACLResourceTypeAny, ResourceName: name, ResourcePatternType: pattern, Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	}
}

func aclsOf(pattern kmsg.ACLResourcePatternType, name *string) *kmsg.DescribeACLsRequest {
	f := aclFilter(pattern, name)
	return &kmsg.DescribeACLsRequest{ResourceType: f.ResourceType, ResourceName: f.ResourceName, ResourcePatternType: pattern, Operation: f.Operation, PermissionType: f.PermissionType}
}

func deleteACLs(filters ...kmsg.DeleteACLsRequestFilter) *kmsg.DeleteACLsRequest {
	return &kmsg.DeleteACLsRequest{Filters: filters}
}

func password(name string, mechanism int8, iterations int32) kmsg.AlterUserSCRAMCredentialsRequestUpsertion {
	return kmsg.AlterUserSCRAMCredentialsRequestUpsertion{Name: name, Mechanism: mechanism, Iterations: iterations, Salt: make([]byte, 16), SaltedPassword: make([]byte, 32*int(mechanism))}
}

func passwords(all ...kmsg.AlterUserSCRAMCredentialsRequestUpsertion) *kmsg.AlterUserSCRAMCredentialsRequest {
	return &kmsg.AlterUserSCRAMCredentialsRequest{Upsertions: all}
}

func noPassword(name string, mechanism int8) *kmsg.AlterUserSCRAMCredentialsRequest {
	return &kmsg.AlterUserSCRAMCredentialsRequest{Deletions: []kmsg.AlterUserSCRAMCredentialsRequestDeletion{{Name: name, Mechanism: mechanism}}}
}

func users(names ...string) *kmsg.DescribeUserSCRAMCredentialsRequest {
	r := &kmsg.DescribeUserSCRAMCredentialsRequest{}
	for _, n := range names {
		r.Users = append(r.Users, kmsg.DescribeUserSCRAMCredentialsRequestUser{Name: n})
	}
	return r
}

// securityScene creates and deletes users and ACLs.
func securityScene() scene {
	const any, match = kmsg.ACLResourcePatternTypeAny, kmsg.ACLResourcePatternTypeMatch
	orders := "orders"
	return scene{name: "security", requests: []sceneRequest{
		{"of nobody", span(1, 3), aclsOf(any, nil)},
		{"one", span(1, 3), acl(func(*kmsg.CreateACLsRequestCreation) {})},
		{"for a prefix", []int16{3}, acl(func(c *kmsg.CreateACLsRequestCreation) {
			c.ResourceName, c.ResourcePatternType = "ord", kmsg.ACLResourcePatternTypePrefixed
		})},
		{"for everything", []int16{3}, acl(func(c *kmsg.CreateACLsRequestCreation) { c.ResourceName = "*" })},
		{"for an unknown operation", []int16{3}, acl(func(c *kmsg.CreateACLsRequestCreation) { c.Operation = kmsg.ACLOperationUnknown })},
		{"for any operation", []int16{3}, acl(func(c *kmsg.CreateACLsRequestCreation) { c.Operation = kmsg.ACLOperationAny })},
		{"for another cluster", []int16{3}, acl(func(c *kmsg.CreateACLsRequestCreation) { c.ResourceType = kmsg.ACLResourceTypeCluster })},
		{"for nothing", []int16{3}, acl(func(c *kmsg.CreateACLsRequestCreation) { c.ResourceName = "" })},
		{"for a name without a type", []int16{3}, acl(func(c *kmsg.CreateACLsRequestCreation) { c.Principal = "ann" })},
		{"all", span(1, 3), aclsOf(any, nil)},
		{"about a topic", span(1, 3), aclsOf(match, &orders)},
		{"of a name", span(1, 3), aclsOf(any, &orders)},
		{"of an unknown pattern", []int16{3}, aclsOf(kmsg.ACLResourcePatternTypeUnknown, nil)},
		{"of a name", span(1, 3), deleteACLs(aclFilter(any, &orders))},
		{"of an unknown pattern", []int16{3}, deleteACLs(aclFilter(kmsg.ACLResourcePatternTypeUnknown, nil))},
		{"about a topic", []int16{3}, deleteACLs(aclFilter(match, &orders))},
		{"after all were deleted", []int16{3}, aclsOf(any, nil)},

		{"none", []int16{0}, users()},
		{"one", []int16{0}, passwords(password("ann", 1, 4096))},
		{"another of the same user", []int16{0}, passwords(password("ann", 2, 8192))},
		{"two mechanisms for one user", []int16{0}, passwords(password("ann", 1, 4096), password("ann", 2, 8192))},
		{"with too few iterations", []int16{0}, passwords(password("bob", 1, 4095))},
		{"with too many iterations", []int16{0}, passwords(password("bob", 1, 16385))},
		{"by an unknown mechanism", []int16{0}, passwords(password("bob", 3, 4096))},
		{"without a name", []int16{0}, passwords(password("", 1, 4096))},
		{"of one by one mechanism twice", []int16{0}, passwords(password("bob", 1, 4096), password("bob", 1, 4096))},
		{"all", []int16{0}, users()},
		{"one that is there, and one that is not", []int16{0}, users("ann", "bob")},
		{"deletes one", []int16{0}, noPassword("ann", 1)},
		{"deletes what is not there", []int16{0}, noPassword("ann", 1)},
		{"after one was deleted", []int16{0}, users("ann")},
		{"deletes the last one", []int16{0}, noPassword("ann", 2)},
		{"of all", span(0, 1), &kmsg.DescribeClientQuotasRequest{}},
	}}
}
