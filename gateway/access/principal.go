package access

import "troupe/partitions/catalog"

// Principal returns what ACLs need to know about the client, so that they can be checked after its
// connection has closed.
func (i *Identity) Principal() catalog.Principal {
	user := i.user.Load()
	return catalog.Principal{User: user.name, Host: i.peer.Host, Certified: user.certified}
}
