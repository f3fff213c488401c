package access

import (
	"sync/atomic"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// Identity is the user of one connection. One goroutine at a time may log in. Any number may call the other methods.
type Identity struct {
	policy *Policy
	peer   Peer
	user   atomic.Pointer[login]    // never nil
	newest atomic.Pointer[standing] // nil before the first question

	conversation conversation // of the login under way; nil: there is none
	mechanism    string       // of the login under way
	claimed      string       // the user that the client claims to be
}

// login is a user that has logged in.
type login struct {
	name      string    // "": nobody has logged in
	since     id.Offset // of the catalog's User; a later user of the same name has a higher one
	certified bool      // logged in by a certificate, which needs no User in the catalog
}

// standing is what a connection may do by one state of the catalog.
type standing struct {
	of        *catalog.Security
	user      *login
	admitted  bool // the connection may send requests
	all       bool // the connection may do everything
	anonymous bool // the connection is admitted without a login
	rules     []*rules
	revoked   *Revoked // if set, the connection is not admitted
}

// standing returns what the connection may do by state s.
func (i *Identity) standing(s *catalog.Security) *standing {
	user := i.user.Load()
	if now := i.newest.Load(); now != nil && now.of == s && now.user == user {
		return now
	}
	now := &standing{of: s, user: user, revoked: CheckRevocation(s, i.peer.Leaf)}
	switch known := s.Users.At(user.name); {
	case now.revoked != nil:
	case user.name == "":
		if i.policy.anonymous(s) {
			now.admitAnonymous(i.policy.rules(s), i.peer.Host)
		}
	case user.name == catalog.Operator:
		now.admitted, now.all = true, true
	case user.certified || known != nil && known.Since == user.since:
		now.admitted = true
		now.rules = i.policy.rules(s).about(user.name, i.peer.Host)
	}
	i.newest.Store(now)
	return now
}

// Admitted tells whether the client may send requests beside a login: it need not log in, or has done so as a user that still exists.
func (i *Identity) Admitted(s *catalog.Security) bool { return i.standing(s).admitted }

// User returns the user that has logged in, or "".
func (i *Identity) User() string { return i.user.Load().name }

// Unnamed returns why the client's certificate names no user; nil: it does, or there is none.
func (i *Identity) Unnamed() error { return i.peer.Unnamed }

// May tells whether the client may do something to a resource. It does not look whether the resource exists. It allocates only for a new s.
func (i *Identity) May(s *catalog.Security, op catalog.Operation, of catalog.ResourceType, name string) bool {
	now := i.standing(s)
	if operatorOnly(op, of, name) {
		return now.admitted && now.user.name == catalog.Operator
	}
	return now.all || now.may(op, of, name)
}

// operatorOnly reports whether an operation is reserved for the operator, whatever the ACLs say.
// The catalog's records contain the SCRAM keys of all users.
func operatorOnly(op catalog.Operation, of catalog.ResourceType, name string) bool {
	return op == catalog.OperationRead && of == catalog.ResourceTopic && name == string(catalog.Name)
}

// MayCluster is May for the cluster.
func (i *Identity) MayCluster(s *catalog.Security, op catalog.Operation) bool {
	return i.May(s, op, catalog.ResourceCluster, catalog.ClusterName)
}

// MaySome tells whether there could be a resource of a type to which the client may do something.
func (i *Identity) MaySome(s *catalog.Security, op catalog.Operation, of catalog.ResourceType) bool {
	now := i.standing(s)
	if now.all {
		return true
	}
	for _, r := range now.rules {
		for name := range r.allowing(op, of) {
			if now.may(op, of, name) {
				return true
			}
		}
	}
	return false
}

func (s *standing) may(op catalog.Operation, of catalog.ResourceType, name string) bool {
	all := s.grants(of, name)
	return all.allow.has(op) && !all.deny.has(op)
}

// grants returns what all rules for the client say of a resource.
func (s *standing) grants(of catalog.ResourceType, name string) (all grants) {
	for _, r := range s.rules {
		all.add(r.grants(of, name))
	}
	return all
}
