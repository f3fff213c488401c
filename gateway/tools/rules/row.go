package rules

import (
	"cmp"
	"slices"
	"strings"

	"troupe/gateway/protocol"
)

// Subject is all fields of an ACL except its operation.
type Subject struct {
	User, Host     string // "*" matches any
	Resource, Name string
	Prefixed, Deny bool
}

// Row holds the operations of all ACLs with the same subject.
type Row struct {
	Subject
	Rights []string
}

// SubjectOf returns an ACL's subject.
func SubjectOf(r protocol.Rule) Subject {
	return Subject{User: r.User, Host: cmp.Or(r.Host, "*"), Resource: r.Resource, Name: r.Name, Prefixed: r.Prefixed, Deny: r.Deny}
}

// Permission returns "allow" or "deny".
func (s Subject) Permission() string {
	if s.Deny {
		return "deny"
	}
	return "allow"
}

// About returns the resource in the syntax of `troupe acl`.
func (s Subject) About() string {
	switch {
	case s.Resource == "cluster":
		return s.Resource
	case s.Prefixed:
		return s.Resource + ":" + s.Name + "*"
	}
	return s.Resource + ":" + s.Name
}

// Rows groups ACLs by subject, sorted by user.
func Rows(all []protocol.Rule) []*Row {
	var rows []*Row
	known := map[Subject]*Row{}
	for _, r := range all {
		about := SubjectOf(r)
		if known[about] == nil {
			known[about] = &Row{Subject: about}
			rows = append(rows, known[about])
		}
		known[about].Rights = append(known[about].Rights, r.Operation)
	}
	slices.SortStableFunc(rows, func(a, b *Row) int { return strings.Compare(a.User, b.User) })
	return rows
}

// Rules returns the row's ACLs.
func (r *Row) Rules() []protocol.Rule {
	all := make([]protocol.Rule, len(r.Rights))
	for i, right := range r.Rights {
		all[i] = protocol.Rule{User: r.User, Host: r.Host, Deny: r.Deny, Operation: right, Resource: r.Resource, Name: r.Name, Prefixed: r.Prefixed}
	}
	return all
}
