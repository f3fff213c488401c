package catalog

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"

	"troupe/partitions/id"
)

// ACLs go by name. This file finds the users that a topic would gain by taking one.

// ruleSubject is the clients that an ACL applies to.
type ruleSubject struct{ principal, host string }

type ruleSubjects map[ruleSubject]bool

const allUsers = UserPrincipal + "*"

// cover reports whether one of the subjects certainly includes all clients of s.
func (all ruleSubjects) cover(s ruleSubject) bool {
	return all[s] || all[ruleSubject{s.principal, "*"}] || all[ruleSubject{allUsers, s.host}] ||
		all[ruleSubject{allUsers, "*"}]
}

// isBroad reports whether the subject may include any user. The catalog does not know a group's members.
func (s ruleSubject) isBroad() bool {
	return s.principal == allUsers || strings.HasPrefix(s.principal, GroupPrincipal)
}

// readRules has the subjects that the ACLs allow and deny to read a topic.
type readRules struct{ allowed, denied ruleSubjects }

// AppliesToTopic reports whether the rule allows or denies some operation on a topic.
func (r Rule) AppliesToTopic(topic id.Topic) bool {
	return r.Resource == ResourceTopic && r.matches(string(topic))
}

func (s *Security) readRules(topic id.Topic) readRules {
	allowed, denied := ruleSubjects{{UserPrincipal + Anonymous, "*"}: true}, ruleSubjects{}
	for i := range s.Rules {
		switch r := &s.Rules[i]; {
		case !r.governsReads() || !r.matches(string(topic)):
		case r.Permission == PermissionAllow:
			allowed[ruleSubject{r.Principal, r.Host}] = true
		default:
			denied[ruleSubject{r.Principal, r.Host}] = true
		}
	}
	return readRules{allowed, denied}
}

// newReaders lists the principals that would gain access to a topic's records if its rules changed, through a
// further permission or a lost denial. In doubt about groups and subnets, it lists them.
func newReaders(from, to readRules) []string {
	wasAllowed, wasDenied, allowed, denied := from.allowed, from.denied, to.allowed, to.denied
	gains, readers, anyone := map[string]bool{}, map[string]bool{}, false
	for a := range allowed { // any order: into maps
		if denied.cover(a) {
			continue
		}
		readers[a.principal], anyone = true, anyone || a.isBroad()
		if !wasAllowed.cover(a) {
			gains[a.principal] = true
		}
	}
	for d := range wasDenied { // any order: into a map
		if !denied.cover(d) && (anyone || readers[d.principal] || d.isBroad() && len(readers) > 0) {
			gains[d.principal] = true
		}
	}
	return slices.Sorted(maps.Keys(gains))
}

// GainedReaders lists the principals that may read a topic under the name to and the rules after, but not under the
// name from and the rules before. It omits those that may alter the cluster, and so could allow it themselves.
func GainedReaders(before []Rule, from id.Topic, after []Rule, to id.Topic) []string {
	gained := newReaders((&Security{Rules: before}).readRules(from), (&Security{Rules: after}).readRules(to))
	return slices.DeleteFunc(gained, func(principal string) bool { return administers(after, principal) })
}

// administers reports whether a principal may alter the cluster. A denial counts if it might apply.
func administers(rules []Rule, principal string) (allowed bool) {
	for _, r := range rules {
		switch {
		case r.Resource != ResourceCluster || r.Operation != OperationAlter && r.Operation != OperationAll:
		case r.Permission == PermissionAllow:
			allowed = allowed || r.Principal == principal
		case r.Principal == principal, ruleSubject{principal: r.Principal}.isBroad(), ruleSubject{principal: principal}.isBroad():
			return false
		}
	}
	return allowed
}

// checkRename returns ErrNewReaders if today's ACLs give the second name more readers than the first.
func (s *Security) checkRename(from, to id.Topic) error {
	if readers := newReaders(s.readRules(from), s.readRules(to)); len(readers) > 0 {
		return fmt.Errorf("the ACLs may let %s read topic %q, but not topic %q: %w",
			sample(readers), to, from, ErrNewReaders)
	}
	return nil
}

// checkUndeletion is checkRename for a deleted topic, whose name may have passed to other users.
func (s *Security) checkUndeletion(d *DeletedTopic, to id.Topic) error {
	if err := s.checkRename(d.Topic.Name, to); err != nil || d.readers == "" {
		return err
	}
	if readers := newReaders(decodeReadRules(d.readers), s.readRules(to)); len(readers) > 0 {
		return fmt.Errorf("the ACLs may let %s read topic %q now, but did not when it was deleted: %w",
			sample(readers), to, ErrNewReaders)
	}
	return nil
}

// maxReadRulesBytes bounds what is stored about the readers of a deleted topic.
const maxReadRulesBytes = 4 << 10

// encode returns a string that is never empty:
//
//	uvarint n, n × (allowed bool | principal string | host string), in the order of their bytes
//
// Denials come first, so what the size limit cuts off can only make more readers count as new.
func (r readRules) encode() string {
	var entries []string
	for allowed, subjects := range map[bool]ruleSubjects{false: r.denied, true: r.allowed} { // any order: sorted below
		for s := range subjects { // any order: sorted below
			entries = append(entries, string(appendString(appendString(appendBool(nil, allowed), s.principal), s.host)))
		}
	}
	slices.Sort(entries)
	n := 0
	for room := maxReadRulesBytes; n < len(entries) && len(entries[n]) <= room; n++ {
		room -= len(entries[n])
	}
	return string(binary.AppendUvarint(nil, uint64(n))) + strings.Join(entries[:n], "")
}

func decodeReadRules(encoded string) readRules {
	r, rules := &reader{rest: []byte(encoded)}, readRules{ruleSubjects{}, ruleSubjects{}}
	for range r.count(3) {
		subjects := rules.denied
		if r.bool() {
			subjects = rules.allowed
		}
		subjects[ruleSubject{r.string(), r.string()}] = true
	}
	return rules
}
