package access

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"troupe/partitions/catalog"
)

// operations is a set of catalog.Operation.
type operations uint16

const allOperations = ^operations(1) // no operation has the number 0

func setOf(all ...catalog.Operation) (set operations) {
	for _, op := range all {
		set |= 1 << op
	}
	return set
}

func (o operations) has(op catalog.Operation) bool { return o&(1<<op) != 0 }

// implied maps an allowed operation to the others that it implies.
var implied = map[catalog.Operation]operations{
	catalog.OperationAll:          allOperations,
	catalog.OperationRead:         setOf(catalog.OperationDescribe),
	catalog.OperationWrite:        setOf(catalog.OperationDescribe),
	catalog.OperationDelete:       setOf(catalog.OperationDescribe),
	catalog.OperationAlter:        setOf(catalog.OperationDescribe),
	catalog.OperationAlterConfigs: setOf(catalog.OperationDescribeConfigs),
}

// grants are the operations that rules allow, and those that they deny.
type grants struct{ allow, deny operations }

func (g *grants) add(more grants) {
	g.allow |= more.allow
	g.deny |= more.deny
}

// grantsOf returns the grants of one rule. A deny rule implies no other operations.
func grantsOf(r *catalog.Rule) grants {
	switch named := setOf(r.Operation); {
	case r.Permission == catalog.PermissionAllow:
		return grants{allow: named | implied[r.Operation]}
	case r.Operation == catalog.OperationAll:
		return grants{deny: allOperations}
	default:
		return grants{deny: named}
	}
}

// wildcard matches all users and, as a literal name, all resources.
const wildcard = "*"

// index holds the rules of one Security by subject. A connection keeps only those that apply to it.
type index struct {
	of       *catalog.Security
	subjects map[subject]*rules
	groups   map[subject]*rules // with the group's name as the user
	hosts    catalog.HostIndex
}

// subject is the user and the host that a rule is for.
type subject struct{ user, host string }

// rules holds the rules for one subject, by resource type.
type rules struct {
	kinds [subjectSlot + 1]typeRules // see of
}

// subjectSlot is where rules.kinds holds catalog.ResourceSubject. Kafka's types are their own index.
const subjectSlot = catalog.ResourceTransactionalID + 1

// of returns the rules for a type of resource.
func (r *rules) of(t catalog.ResourceType) *typeRules {
	if t == catalog.ResourceSubject {
		t = subjectSlot
	}
	return &r.kinds[t]
}

// typeRules holds the rules for resources of one type.
type typeRules struct {
	all      grants            // for every name
	names    map[string]grants // for single names; nil if there are none
	prefixes []prefix          // ordered by name
}

// prefix holds the grants for all names that start with name.
//
// Invariants: grants includes the grants of every shorter prefix of name. shorter is the index of
// the longest of those, or -1.
type prefix struct {
	name string
	grants
	shorter int
}

func newIndex(s *catalog.Security) *index {
	x := &index{of: s, subjects: map[subject]*rules{}, groups: map[subject]*rules{}}
	for i := range s.Rules {
		r := &s.Rules[i]
		in, of := x.subjects, subject{strings.TrimPrefix(r.Principal, catalog.UserPrincipal), r.Host}
		if group, ok := strings.CutPrefix(r.Principal, catalog.GroupPrincipal); ok {
			in, of.user = x.groups, group
		}
		if in[of] == nil {
			in[of] = new(rules)
		}
		in[of].add(r)
		x.hosts.Add(r.Host)
	}
	for _, in := range []map[subject]*rules{x.subjects, x.groups} {
		for _, r := range in {
			for i := range r.kinds {
				r.kinds[i].nest()
			}
		}
	}
	return x
}

// forGroups returns the rules that apply to the members of some groups at a host.
func (x *index) forGroups(groups []string, host string) []*rules {
	return x.find(x.groups, groups, host)
}

// forSubject returns the rules that apply to a user at a host.
func (x *index) forSubject(user, host string) []*rules {
	return x.find(x.subjects, []string{user, wildcard}, host)
}

func (x *index) find(in map[subject]*rules, names []string, client string) (all []*rules) {
	hosts := x.hosts.AppendCovering(make([]string, 0, 4), client)
	for _, name := range names {
		for _, host := range hosts {
			if r := in[subject{name, host}]; r != nil {
				all = append(all, r)
			}
		}
	}
	return all
}

func (r *rules) add(rule *catalog.Rule) {
	k, g := r.of(rule.Resource), grantsOf(rule)
	switch {
	case rule.Pattern == catalog.PatternPrefixed:
		k.prefixes = append(k.prefixes, prefix{name: rule.Name, grants: g})
	case rule.Name == wildcard:
		k.all.add(g)
	default:
		if k.names == nil {
			k.names = map[string]grants{}
		}
		g.add(k.names[rule.Name])
		k.names[rule.Name] = g
	}
}

// nest sorts the prefixes, merges duplicates, and adds to each the grants of its own prefixes.
func (k *typeRules) nest() {
	slices.SortStableFunc(k.prefixes, func(a, b prefix) int { return cmp.Compare(a.name, b.name) })
	distinct := k.prefixes[:0]
	for _, p := range k.prefixes {
		if n := len(distinct); n > 0 && distinct[n-1].name == p.name {
			distinct[n-1].add(p.grants)
			continue
		}
		p.shorter = len(distinct) - 1
		for p.shorter >= 0 && !strings.HasPrefix(p.name, distinct[p.shorter].name) {
			p.shorter = distinct[p.shorter].shorter
		}
		distinct = append(distinct, p)
	}
	k.prefixes = distinct
	for i := range k.prefixes { // shorter ones come first
		if p := &k.prefixes[i]; p.shorter >= 0 {
			p.add(k.prefixes[p.shorter].grants)
		}
	}
}

// grants returns the combined grants of the rules for one resource.
func (r *rules) grants(of catalog.ResourceType, name string) grants {
	k := r.of(of)
	g := k.all
	if k.names != nil {
		g.add(k.names[name])
	}
	// Find the last prefix that sorts at or before name. Every prefix of name is also a prefix of
	// that one.
	low, high := 0, len(k.prefixes)
	for low < high {
		if middle := int(uint(low+high) >> 1); k.prefixes[middle].name <= name {
			low = middle + 1
		} else {
			high = middle
		}
	}
	for at := low - 1; at >= 0; at = k.prefixes[at].shorter {
		if strings.HasPrefix(name, k.prefixes[at].name) {
			g.add(k.prefixes[at].grants)
			break
		}
	}
	return g
}

// noName is appended to a prefix to form a name that no literal rule matches. No resource has such
// a name.
const noName = "\x00"

// allowing yields one matching name for each rule that allows op.
func (r *rules) allowing(op catalog.Operation, of catalog.ResourceType) iter.Seq[string] {
	return func(yield func(string) bool) {
		k := r.of(of)
		if k.all.allow.has(op) && !yield(noName) {
			return
		}
		for i := range k.prefixes {
			if p := &k.prefixes[i]; p.allow.has(op) && !yield(p.name+noName) {
				return
			}
		}
		for name, g := range k.names {
			if g.allow.has(op) && !yield(name) {
				return
			}
		}
	}
}
