package catalog

import (
	"fmt"
	"strings"

	"troupe/partitions/id"
)

// The checks in this file refuse users, ACLs and quotas that are valid but would not do what they appear
// to do. Brokers run them on every port before they propose a command. They are not part of Validate,
// because logs, snapshots and backups may hold such entries, which must stay readable and deletable.

// CheckNewUser returns ErrInvalidUser if no new user may have a name.
func CheckNewUser(name string) error {
	if rest, found := strings.CutPrefix(name, UserPrincipal); found {
		return fmt.Errorf("user name %q must not start with %q, because ACL commands would read it as the user %q; "+
			"leave out the prefix: %w", name, UserPrincipal, rest, ErrInvalidUser)
	}
	return ValidUser(name)
}

// CheckNewRule returns ErrInvalidRule if a rule is invalid, or if no topic, host or user can match it.
func (s *Security) CheckNewRule(r Rule) error {
	if err := r.Validate(); err != nil {
		return err
	}
	user, isUser := strings.CutPrefix(r.Principal, UserPrincipal)
	switch {
	case r.Host != "*" && !addressRange(r.Host).IsValid():
		return fmt.Errorf("invalid ACL host %q: must be an IP address, a subnet such as 10.0.0.0/8, or \"*\": %w",
			r.Host, ErrInvalidRule)
	case isUser && strings.HasPrefix(user, UserPrincipal) && s.Users.At(user) == nil:
		return fmt.Errorf("the ACL names the user %q, which does not exist; leave out the prefix %q: %w",
			user, UserPrincipal, ErrInvalidRule)
	case r.Resource == ResourceTopic:
		return CheckTopicPattern(r.Name, r.Pattern == PatternPrefixed)
	}
	return nil
}

// CheckTopicPattern returns ErrInvalidRule if an ACL's name or prefix matches no possible topic.
func CheckTopicPattern(name string, prefixed bool) error {
	if name == "*" && !prefixed || name == "." && prefixed || name == ".." && prefixed ||
		Reserved(id.Topic(name)) && !strings.ContainsFunc(name, notInName) || CheckName(id.Topic(name)) == nil {
		return nil
	}
	return fmt.Errorf("no topic can match %.300q, because topic names have 1 to %d of the characters a to z, A to Z, "+
		"digits, '.', '_' and '-'; an ACL has one name or prefix, so separate resources with spaces, and use * only "+
		"at the end of a name: %w", name, MaxNameBytes, ErrInvalidRule)
}

func notInName(r rune) bool { return r > 0x7f || !nameByte(byte(r)) }

// CheckNew returns ErrInvalidQuota if an entity is invalid, or has a name that looks like a wildcard.
func (e QuotaEntity) CheckNew() error {
	for _, part := range [][2]string{{"user", e.User}, {"client-id", e.ClientID}} {
		if kind, name := part[0], part[1]; name == "*" || name == "<default>" {
			return invalidQuota("%s %q would match only that exact name; for all others, use default-%s "+
				"(--entity-default in kafka-configs)", kind, name, kind)
		}
	}
	return e.Validate()
}

// CheckNew is Validate, and also checks the entity with CheckNew if the change sets a value.
func (c QuotaChange) CheckNew() error {
	if err := c.Validate(); err != nil || c.Set == (QuotaValues{}) {
		return err
	}
	return c.Entity.CheckNew()
}
