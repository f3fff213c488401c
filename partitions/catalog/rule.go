package catalog

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"troupe/partitions/id"
)

// A Rule is an ACL, with Kafka's semantics: a denial overrides any permission, and whatever no rule
// allows is denied. The values of its enumerations are Kafka's, and are stored on disk.
type Rule struct {
	Resource   ResourceType
	Pattern    PatternType
	Name       string // of the resource; "*" with PatternLiteral matches all of its type
	Principal  string // "User:ann", "User:*" for all users, or "Group:dev"
	Host       string // the client's address or subnet, as CanonicalHost returns it; "*" matches any
	Operation  Operation
	Permission Permission
	// Spelling is Host as a Kafka client wrote it, if that differs, from feature level SafeDeletion on.
	// It is only shown to such clients: it affects neither matching nor Compare.
	Spelling string
}

// ResourceType is the kind of resource that a rule applies to.
type ResourceType uint8

// The resources.
const (
	ResourceTopic           ResourceType = 2
	ResourceGroup           ResourceType = 3
	ResourceCluster         ResourceType = 4 // its only name is ClusterName
	ResourceTransactionalID ResourceType = 5
	// ResourceSubject is a subject of the schema registry, from feature level Schemas on. Kafka has no
	// such type, so its value is far from Kafka's.
	ResourceSubject ResourceType = 64
)

// ClusterName is the name of the only resource of type ResourceCluster.
const ClusterName = "kafka-cluster"

// PatternType says how a rule matches resource names.
type PatternType uint8

// The patterns.
const (
	PatternLiteral  PatternType = 3 // matches the exact name, or every name if it is "*"
	PatternPrefixed PatternType = 4 // matches every name with this prefix
)

// Operation is the action that a rule allows or denies.
type Operation uint8

// The operations.
const (
	OperationAll             Operation = 2
	OperationRead            Operation = 3
	OperationWrite           Operation = 4
	OperationCreate          Operation = 5
	OperationDelete          Operation = 6
	OperationAlter           Operation = 7
	OperationDescribe        Operation = 8
	OperationClusterAction   Operation = 9
	OperationDescribeConfigs Operation = 10
	OperationAlterConfigs    Operation = 11
	OperationIdempotentWrite Operation = 12
)

// Permission says whether a rule allows or denies.
type Permission uint8

// The permissions.
const (
	PermissionDeny  Permission = 2
	PermissionAllow Permission = 3
)

var (
	resourceNames = [...]string{
		ResourceTopic: "topic", ResourceGroup: "group", ResourceCluster: "cluster",
		ResourceTransactionalID: "transactional-id", ResourceSubject: "subject",
	}
	patternNames    = [...]string{PatternLiteral: "literal", PatternPrefixed: "prefixed"}
	permissionNames = [...]string{PermissionDeny: "deny", PermissionAllow: "allow"}
	operationNames  = [...]string{
		OperationAll: "all", OperationRead: "read", OperationWrite: "write", OperationCreate: "create", OperationDelete: "delete",
		OperationAlter: "alter", OperationDescribe: "describe", OperationClusterAction: "cluster-action",
		OperationDescribeConfigs: "describe-configs", OperationAlterConfigs: "alter-configs", OperationIdempotentWrite: "idempotent-write",
	}
)

// word returns the name of an enumeration's value, or "".
func word[T ~uint8](names []string, v T) string {
	if int(v) < len(names) {
		return names[v]
	}
	return ""
}

// named returns the value with the given name, or 0.
func named[T ~uint8](names []string, word string) T {
	return T(max(slices.Index(names, word), 0)) // names[0] is ""
}

// ResourceNamed returns the type whose String is word, or 0.
func ResourceNamed(word string) ResourceType { return named[ResourceType](resourceNames[:], word) }

// OperationNamed returns the operation whose String is word, or 0.
func OperationNamed(word string) Operation { return named[Operation](operationNames[:], word) }

// String returns the type's name, or "" if it is invalid.
func (t ResourceType) String() string { return word(resourceNames[:], t) }

// String returns the pattern type's name, or "" if it is invalid.
func (t PatternType) String() string { return word(patternNames[:], t) }

// String returns the operation's name, or "" if it is invalid.
func (o Operation) String() string { return word(operationNames[:], o) }

// String returns the permission's name, or "" if it is invalid.
func (p Permission) String() string { return word(permissionNames[:], p) }

// String describes the rule.
func (r Rule) String() string {
	which := r.Resource.String()
	if r.Pattern == PatternPrefixed {
		which += " prefix"
	}
	return fmt.Sprintf("%v %s from %s: %v on %s %q", r.Permission, r.Principal, r.Host, r.Operation, which, r.Name)
}

// governsReads reports whether the rule allows or denies reading topics.
func (r Rule) governsReads() bool {
	return r.Resource == ResourceTopic && (r.Operation == OperationRead || r.Operation == OperationAll)
}

func (r Rule) matches(name string) bool {
	if r.Pattern == PatternPrefixed {
		return strings.HasPrefix(name, r.Name)
	}
	return r.Name == name || r.Name == "*"
}

// Compare orders rules so that those for one resource are adjacent.
func (r Rule) Compare(s Rule) int {
	return cmp.Or(
		cmp.Compare(r.Resource, s.Resource), cmp.Compare(r.Pattern, s.Pattern), cmp.Compare(r.Name, s.Name), cmp.Compare(r.Principal, s.Principal),
		cmp.Compare(r.Host, s.Host), cmp.Compare(r.Operation, s.Operation), cmp.Compare(r.Permission, s.Permission),
	)
}

// UserPrincipal is the prefix of a principal that names a user.
const UserPrincipal = "User:"

// Anonymous is the user name that rules use for clients without a login, as in Kafka.
const Anonymous = "ANONYMOUS"

// Validate returns ErrInvalidRule if the rule is invalid.
func (r Rule) Validate() error {
	invalid := func(format string, a ...any) error { return fmt.Errorf(format+": %w", append(a, ErrInvalidRule)...) }
	switch {
	case r.Resource.String() == "":
		return invalid("invalid ACL resource type %d: must be topic, group, cluster, transactional id or subject",
			uint8(r.Resource))
	case r.Pattern.String() == "":
		return invalid("invalid ACL pattern type %d: must be literal or prefixed", uint8(r.Pattern))
	case r.Operation.String() == "":
		return invalid("unknown ACL operation %d", uint8(r.Operation))
	case r.Permission.String() == "":
		return invalid("invalid ACL permission %d: must be allow or deny", uint8(r.Permission))
	case r.Resource == ResourceCluster && r.Name != ClusterName:
		return invalid("invalid cluster name %q in ACL: must be %q", r.Name, ClusterName)
	case r.Name == "" || len(r.Name) > MaxNameBytes || !utf8.ValidString(r.Name):
		return invalid("invalid %v name %q in ACL: must be 1 to %d bytes of UTF-8", r.Resource, r.Name, MaxNameBytes)
	case r.checkPrincipal() != nil:
		return invalid("invalid ACL principal %q: %v", r.Principal, r.checkPrincipal())
	case !validHost(r.Host):
		return invalid("invalid ACL host %q: must be an IP address, a subnet such as 10.0.0.0/8, or \"*\"", r.Host)
	case r.Spelling != "" && (len(r.Spelling) > maxAddressBytes || CanonicalHost(r.Spelling) != r.Host):
		return invalid("invalid ACL host %q: must be a spelling of %s", r.Spelling, r.Host)
	}
	return nil
}

// PutRules is the command that adds ACLs. Existing ones are kept, and get the new Spelling.
type PutRules struct{ Rules []Rule }

// DeleteRules is the command that deletes ACLs. It ignores those that do not exist.
type DeleteRules struct{ Rules []Rule }

func validRules(all []Rule) error {
	if len(all) == 0 || len(all) > MaxRulesAtOnce {
		return fmt.Errorf("the request has %d ACLs: must be 1 to %d: %w", len(all), MaxRulesAtOnce, ErrInvalidRule)
	}
	for _, r := range all {
		if err := r.Validate(); err != nil {
			return err
		}
	}
	return nil
}

// Validate implements SecurityCommand.
func (c PutRules) Validate() error { return validRules(c.Rules) }

// Validate implements SecurityCommand.
func (c DeleteRules) Validate() error { return validRules(c.Rules) }

// String implements SecurityCommand.
func (c PutRules) String() string { return fmt.Sprintf("ACLs added: %s", sampleRules(c.Rules)) }

// String implements SecurityCommand.
func (c DeleteRules) String() string {
	return fmt.Sprintf("ACLs deleted: %s", sampleRules(c.Rules))
}

func sampleRules(all []Rule) string {
	texts := make([]string, len(all))
	for i, r := range all {
		texts[i] = r.String()
	}
	return sample(texts)
}

func (c PutRules) change(s *Security, _ id.Offset) (*Security, error) {
	next := *s
	next.Rules = slices.Concat(c.Rules, s.Rules)
	slices.SortStableFunc(next.Rules, Rule.Compare)
	next.Rules = slices.CompactFunc(next.Rules, func(a, b Rule) bool { return a.Compare(b) == 0 })
	switch {
	case slices.Equal(next.Rules, s.Rules):
		return s, nil
	case len(next.Rules) > MaxRules:
		return nil, fmt.Errorf("the number of ACLs would grow from %d to %d, above the limit of %d; "+
			"delete some, or use prefixed ACLs: %w",
			len(s.Rules), len(next.Rules), MaxRules, ErrTooManyRules)
	}
	return &next, nil
}

func (c DeleteRules) change(s *Security, _ id.Offset) (*Security, error) {
	gone := slices.SortedFunc(slices.Values(c.Rules), Rule.Compare)
	next := *s
	next.Rules = slices.DeleteFunc(slices.Clone(s.Rules), func(r Rule) bool {
		_, found := slices.BinarySearchFunc(gone, r, Rule.Compare)
		return found
	})
	if len(next.Rules) == len(s.Rules) {
		return s, nil
	}
	if len(next.Rules) == 0 {
		next.Rules = nil
	}
	return &next, nil
}

// RulesLevel returns the feature level that a command needs for the hosts, principals and resource
// types of its rules, or 0 if it has no rules.
func RulesLevel(c SecurityCommand) id.Level {
	var rules []Rule
	switch c := c.(type) {
	case PutRules:
		rules = c.Rules
	case DeleteRules:
		rules = c.Rules
	default:
		return 0
	}
	if slices.ContainsFunc(rules, func(r Rule) bool { return r.Spelling != "" }) {
		return SafeDeletion
	}
	if slices.ContainsFunc(rules, func(r Rule) bool { return isSubnet(r.Host) }) {
		return CoordinatorSettings
	}
	if slices.ContainsFunc(rules, func(r Rule) bool { return strings.HasPrefix(r.Principal, GroupPrincipal) }) {
		return OIDC
	}
	if slices.ContainsFunc(rules, func(r Rule) bool { return r.Resource == ResourceSubject }) {
		return Schemas
	}
	return Access
}

// applyRules rejects rules for subjects, groups and subnets below their feature levels. Earlier
// releases reject them too, as invalid, so all replicas agree.
func applyRules(c SecurityCommand, next *State) (Result, error) {
	level, what := RulesLevel(c), "an ACL for a subject"
	switch level {
	case OIDC:
		what = "an ACL for Group:NAME"
	case CoordinatorSettings:
		what = "an ACL for a subnet"
	case SafeDeletion:
		what = "the spelling of an ACL's host"
	}
	if err := next.requireLevel(level, what); err != nil {
		return Result{}, err
	}
	return applySecurity(c, next)
}

func (c PutRules) apply(next *State) (Result, error)    { return applyRules(c, next) }
func (c DeleteRules) apply(next *State) (Result, error) { return applyRules(c, next) }

func (PutRules) kind() commandKind    { return kindPutRules }
func (DeleteRules) kind() commandKind { return kindDeleteRules }

func (c PutRules) encode(b []byte) []byte    { return appendRules(b, c.Rules) }
func (c DeleteRules) encode(b []byte) []byte { return appendRules(b, c.Rules) }

// ruleHasSpelling is a flag in the permission byte of an encoded rule. The spelling follows as a string.
const ruleHasSpelling = 0x80

func appendRules(b []byte, all []Rule) []byte {
	b = binary.AppendUvarint(b, uint64(len(all)))
	for _, r := range all {
		b = appendString(append(b, byte(r.Resource), byte(r.Pattern)), r.Name)
		b = appendString(appendString(b, r.Principal), r.Host)
		b = append(b, byte(r.Operation), byte(r.Permission))
		if r.Spelling != "" {
			b[len(b)-1] |= ruleHasSpelling
			b = appendString(b, r.Spelling)
		}
	}
	return b
}

func (r *reader) rules() []Rule {
	return list(r, 7, func() Rule {
		rule := Rule{
			Resource: ResourceType(r.byte()), Pattern: PatternType(r.byte()), Name: r.string(), Principal: r.string(), Host: r.string(),
			Operation: Operation(r.byte()), Permission: Permission(r.byte()),
		}
		if rule.Permission&ruleHasSpelling != 0 {
			rule.Permission &^= ruleHasSpelling
			if rule.Spelling = r.string(); rule.Spelling == "" {
				r.fail()
			}
		}
		return rule
	})
}
