package access

import (
	"sync/atomic"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/schemas"
)

// Identity is the user of one connection. One goroutine at a time may log in. Any number may call
// the other methods.
type Identity struct {
	policy *Policy
	peer   Peer
	user   atomic.Pointer[login]       // never nil
	cached atomic.Pointer[permissions] // nil before the first check

	conversation conversation // SASL exchange of the login in progress, or nil
	mechanism    string       // of the login in progress
	claimed      string       // the user that the client claims to be
	refused      *Failure     // the response to the message that acknowledges errorChallenge, or nil
}

// login is a user that has logged in.
type login struct {
	name      string      // empty if the client has not logged in
	since     id.Offset   // Since of the catalog's User; a recreated user has a higher one
	key       catalog.Key // StoredKey of the credential that verified its password; nil without a password
	certified bool        // logged in with a certificate, which needs no User in the catalog

	token      *tokenSession // set if it logged in with a token, which needs no User either
	generation uint64        // see Identity.Generation
}

// permissions is what a connection may do under one version of the catalog's security state.
type permissions struct {
	of        *catalog.Security
	user      *login
	admitted  bool // the connection may send requests
	all       bool // the connection may do everything
	anonymous bool // the connection is admitted without a login
	rules     []*rules
	revoked   *Revoked   // if set, the connection is not admitted
	ended     sessionEnd // why the login's password is no longer the user's, or ""
}

// permissions returns what the connection may do under s. The result is cached.
func (i *Identity) permissions(s *catalog.Security) *permissions {
	user := i.user.Load()
	if perms := i.cached.Load(); perms != nil && perms.of == s && perms.user == user {
		return perms
	}
	known := s.Users.At(user.name)
	perms := &permissions{of: s, user: user, revoked: CheckRevocation(s, i.peer.Leaf), ended: user.passwordEnd(known)}
	switch {
	case perms.revoked != nil:
	case user.name == "":
		if i.policy.anonymous(s) {
			perms.admitAnonymous(i.policy.rules(s), i.peer.Host)
		}
	case user.name == catalog.Operator:
		perms.admitted, perms.all = true, true
	case user.token != nil:
		x := i.policy.rules(s)
		perms.admitted = true
		perms.rules = append(x.forSubject(user.name, i.peer.Host), x.forGroups(user.token.groups, i.peer.Host)...)
	case user.certified || known != nil && known.Since == user.since:
		perms.admitted = true
		perms.rules = i.policy.rules(s).forSubject(user.name, i.peer.Host)
	}
	i.cached.Store(perms)
	return perms
}

// Admitted reports whether the client may send requests other than a login: it needs no login, or
// has logged in as a user that still exists. A request also needs a session that has not Expired.
func (i *Identity) Admitted(s *catalog.Security) bool { return i.permissions(s).admitted }

// At returns an identity with the same login for another connection. ACLs and audit events then use
// that peer's address.
func (i *Identity) At(peer Peer) *Identity {
	moved := &Identity{policy: i.policy, peer: peer}
	moved.user.Store(i.user.Load())
	return moved
}

// User returns the user that has logged in, or "".
func (i *Identity) User() string { return i.user.Load().name }

// Unnamed returns why the client's certificate yields no user name. It returns nil if it does, or
// if there is no certificate.
func (i *Identity) Unnamed() error { return i.peer.Unnamed }

// May reports whether the client may perform an operation on a resource. It does not check that the
// resource exists. It allocates only for a new s.
func (i *Identity) May(s *catalog.Security, op catalog.Operation, of catalog.ResourceType, name string) bool {
	perms := i.permissions(s)
	if operatorOnly(op, of, name) {
		return perms.admitted && perms.user.name == catalog.Operator
	}
	return perms.all || perms.may(op, of, name)
}

// Denies reports whether a rule denies the client an operation on a resource, as opposed to none allowing it.
func (i *Identity) Denies(s *catalog.Security, op catalog.Operation, of catalog.ResourceType, name string) bool {
	return i.permissions(s).grants(of, name).deny.has(op)
}

// operatorOnly reports whether an operation is reserved for the operator, whatever the ACLs say.
// The catalog's records contain the SCRAM keys of all users, and the schema registry's contain
// the schemas of all subjects.
func operatorOnly(op catalog.Operation, of catalog.ResourceType, name string) bool {
	return op == catalog.OperationRead && of == catalog.ResourceTopic &&
		(name == string(catalog.Name) || name == string(schemas.TopicName))
}

// MayCluster is May for the cluster.
func (i *Identity) MayCluster(s *catalog.Security, op catalog.Operation) bool {
	return i.May(s, op, catalog.ResourceCluster, catalog.ClusterName)
}

// MaySome reports whether the client may perform an operation on at least one possible resource of
// a type.
func (i *Identity) MaySome(s *catalog.Security, op catalog.Operation, of catalog.ResourceType) bool {
	perms := i.permissions(s)
	if perms.all {
		return true
	}
	for _, r := range perms.rules {
		for name := range r.allowing(op, of) {
			if perms.may(op, of, name) {
				return true
			}
		}
	}
	return false
}

func (s *permissions) may(op catalog.Operation, of catalog.ResourceType, name string) bool {
	all := s.grants(of, name)
	return all.allow.has(op) && !all.deny.has(op)
}

// grants returns the combined grants of all the client's rules for a resource.
func (s *permissions) grants(of catalog.ResourceType, name string) (all grants) {
	for _, r := range s.rules {
		all.add(r.grants(of, name))
	}
	return all
}
