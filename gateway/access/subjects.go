package access

import (
	"strings"

	"troupe/partitions/catalog"
)

// MaySubject reports whether the client may perform an operation on a subject of the schema registry.
//
// The rules for topic T also apply to the subjects T-key and T-value, and alter on the cluster
// allows everything that no rule denies. Write includes read, because serializers look up the
// schemas that they write with, unless a rule for the subject itself denies read.
func (i *Identity) MaySubject(s *catalog.Security, op catalog.Operation, subject string) bool {
	perms := i.permissions(s)
	if perms.all {
		return true
	}
	g := perms.subjectGrants(subject)
	if perms.may(catalog.OperationAlter, catalog.ResourceCluster, catalog.ClusterName) {
		g.allow = allOperations
	}
	allowed := g.allow &^ g.deny
	return allowed.has(op) || op == catalog.OperationRead && allowed.has(catalog.OperationWrite) &&
		!perms.grants(catalog.ResourceSubject, subject).deny.has(op)
}

// RequireSubject returns *Denied unless MaySubject allows the operation.
func (i *Identity) RequireSubject(s *catalog.Security, op catalog.Operation, subject string) error {
	if i.MaySubject(s, op, subject) {
		return nil
	}
	denied := i.denied(s, op, catalog.ResourceSubject, subject)
	denied.Forbidden = i.permissions(s).subjectGrants(subject).deny.has(op)
	return denied
}

// subjectGrants combines the grants of the rules for a subject and for its topic, and of a lockout.
func (s *permissions) subjectGrants(subject string) grants {
	g := s.grants(catalog.ResourceSubject, subject)
	topic, ok := strings.CutSuffix(subject, "-value")
	if !ok {
		topic, ok = strings.CutSuffix(subject, "-key")
	}
	switch {
	case ok:
		g.add(s.grants(catalog.ResourceTopic, topic))
	case s.anonymous:
		// Rules that lock these clients out of all topics predate subjects, and must cover them too.
		g.deny |= s.grants(catalog.ResourceTopic, noName).deny
	default:
		g.deny |= s.lockout()
	}
	return g
}
