package accounts

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"troupe/gateway/client"
	"troupe/partitions"
	"troupe/partitions/catalog"
)

// ParseRules parses new ACLs as client.ParseRules does, and refuses those that would not match what they
// appear to name. An empty host means all hosts.
func ParseRules(principal, text, host string, deny bool) ([]client.Rule, error) {
	rules, err := client.ParseRules(principal, text)
	if err != nil {
		return nil, errors.New(partitions.Reason(err, client.ErrRule))
	}
	for i := range rules {
		r := &rules[i]
		r.Host, r.Deny = cmp.Or(host, "*"), deny
		switch {
		case r.Resource == catalog.ResourceTopic.String():
			if err := catalog.CheckTopicPattern(r.Name, r.Prefixed); err != nil {
				return nil, errors.New(partitions.Reason(err, catalog.ErrInvalidRule))
			}
		case deny && (r.Name != "*" || r.Prefixed) && strings.ContainsAny(r.Name, ",*"):
			// Such a name is possible, but a mistaken deny would go unnoticed.
			return nil, fmt.Errorf("the ACL would deny only a %s whose name has the exact text %q; separate "+
				"resources with spaces, and use * only at the end of a name", r.Resource, r.Name)
		}
	}
	return rules, nil
}
