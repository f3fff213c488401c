package backup

import (
	"slices"

	"troupe/gateway/access"
	"troupe/partitions/catalog"
)

// lockoutACLs returns the denials of all subjects that follow from denials of all other resources. A
// partial restore leaves out the latter, so it must state the former.
func lockoutACLs(all []ACL) (acls []ACL) {
	broad := slices.DeleteFunc(slices.Clone(all), func(a ACL) bool {
		return !a.Deny || a.Resource != "cluster" && (a.Prefixed || a.Name != "*")
	})
	for _, c := range clientsOf(broad) {
		denied := access.SubjectLockout(func(op catalog.Operation, of catalog.ResourceType) bool {
			return slices.ContainsFunc(broad, func(a ACL) bool {
				return (a.User == "*" || a.User == c.user) && catalog.HostCovers(a.Host, c.host) &&
					a.Resource == of.String() && (a.Operation == "all" || a.Operation == op.String())
			})
		})
		for _, op := range denied {
			acls = append(acls, ACL{
				User: c.user, Host: c.host, Deny: true, Operation: op.String(), Resource: subjectResource, Name: "*",
			})
		}
	}
	return acls
}

// aclClient is a user at a host. Either may be "*".
type aclClient struct{ user, host string }

// clientsOf returns the clients that the ACLs name, and each user at the hosts that they name for all.
func clientsOf(acls []ACL) (clients []aclClient) {
	seen := map[aclClient]bool{}
	for _, a := range acls {
		for _, b := range acls {
			if c := (aclClient{a.User, b.Host}); (b.User == a.User || b.User == "*") && !seen[c] {
				seen[c], clients = true, append(clients, c)
			}
		}
	}
	return clients
}
