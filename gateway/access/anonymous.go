package access

import "troupe/partitions/catalog"

// allowAll is the implicit rule of a listener that requires no login. Deny rules override it.
var allowAll = func() *rules {
	r := new(rules)
	for i := range r.kinds {
		r.kinds[i].all.allow = allOperations
	}
	return r
}()

// admitAnonymous grants a client without a login everything that no rule denies to all users or
// to catalog.Anonymous.
func (s *permissions) admitAnonymous(x *index, host string) {
	s.admitted, s.anonymous = true, true
	if matching := x.forSubject(catalog.Anonymous, host); len(matching) > 0 {
		s.rules = append(matching, allowAll)
	} else {
		s.all = true
	}
}

// Unrestricted reports whether no rule can deny the client anything.
func (i *Identity) Unrestricted(s *catalog.Security) bool { return i.permissions(s).all }

// MayOrCluster is like May, but also accepts the same permission on the cluster. For a client
// without a login it does not: its permission on the cluster is implicit and must not override a
// deny rule.
func (i *Identity) MayOrCluster(s *catalog.Security, op catalog.Operation, of catalog.ResourceType, name string) bool {
	return i.May(s, op, of, name) || !operatorOnly(op, of, name) && !i.permissions(s).anonymous && i.MayCluster(s, op)
}

// OpenUntilFirstUser reports whether the listener admits clients without a login by default, and not because it is Open.
func (i *Identity) OpenUntilFirstUser(s *catalog.Security) bool {
	return !i.policy.Open && i.policy.anonymous(s)
}
