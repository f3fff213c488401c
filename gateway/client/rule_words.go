package client

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"troupe/gateway/protocol"
)

// ErrRule is wrapped by the errors that [ParseRules] returns for invalid text.
var ErrRule = errors.New("client: invalid ACL")

// resources are the types of things that rules are about, with the rights that mean something there; besides, each has "all".
var resources = []struct {
	kind   string
	rights []string
}{
	{"topic", []string{"read", "write", "create", "delete", "alter", "describe", "describe-configs", "alter-configs"}},
	{"group", []string{"read", "delete", "describe"}},
	{"cluster", []string{"create", "alter", "describe", "cluster-action", "describe-configs", "alter-configs", "idempotent-write"}},
	{"transactional-id", []string{"write", "describe"}},
}

const everyRight = "all"

// groupSettingRights apply to a group only if an ACL's text lists nothing but groups. Beside a topic or
// the cluster, they apply to that alone, as they did before groups had settings.
var groupSettingRights = []string{"describe-configs", "alter-configs"}

// ParseRules returns ACLs that grant user the permissions in text. The syntax is that of "troupe
// acl allow": comma-separated permissions followed by space-separated resources.
//
//	read,write topic:orders group:billing   produce to orders and consume it in group billing
//	read topic:logs-*                       read every topic with the prefix logs-
//	all                                     every permission on every resource
//
// Each permission is granted only on the listed resources that it applies to. The permissions
// describe-configs and alter-configs apply to groups only if all resources are groups. Errors wrap
// [ErrRule].
func ParseRules(user, text string) ([]protocol.Rule, error) {
	words := strings.Fields(text)
	if len(words) == 1 && words[0] == everyRight {
		words = []string{everyRight, "topic:*", "group:*", "cluster", "transactional-id:*"}
	}
	if len(words) < 2 {
		return nil, fmt.Errorf("invalid ACL %q: must be permissions followed by resources, "+
			"such as read,write topic:NAME: %w", text, ErrRule)
	}
	rights, err := parseRights(words[0])
	if err != nil {
		return nil, err
	}
	user = strings.TrimPrefix(user, "User:") // as Kafka's tools write it
	var rules []protocol.Rule
	unused := slices.Clone(rights)
	onlyGroups := !slices.ContainsFunc(words[1:], func(w string) bool { return !strings.HasPrefix(strings.ToLower(w), "group:") })
	for _, word := range words[1:] {
		about, meaningful, err := parseResource(word)
		if err != nil {
			return nil, err
		}
		if onlyGroups {
			meaningful = slices.Concat(meaningful, groupSettingRights)
		}
		about.User, about.Host = user, "*"
		before := len(rules)
		for _, right := range rights {
			if right == everyRight || slices.Contains(meaningful, right) {
				about.Operation = right
				rules = append(rules, about)
				unused = slices.DeleteFunc(unused, func(other string) bool { return other == right })
			}
		}
		if len(rules) == before {
			return nil, fmt.Errorf("permission %s does not apply to %s: must be one of %s: %w", words[0], word,
				strings.Join(meaningful, ", "), ErrRule)
		}
	}
	if len(unused) > 0 {
		return nil, fmt.Errorf("permission %s does not apply to %s: %w", unused[0], strings.Join(words[1:], " "),
			ErrRule)
	}
	return rules, nil
}

// parseRights reads rights with commas between them.
func parseRights(text string) ([]string, error) {
	known := []string{everyRight}
	for _, r := range resources {
		for _, right := range r.rights {
			if !slices.Contains(known, right) {
				known = append(known, right)
			}
		}
	}
	rights := strings.Split(strings.ToLower(text), ",")
	for _, right := range rights {
		if !slices.Contains(known, right) {
			return nil, fmt.Errorf("invalid permission %q: must be one of %s: %w", right, strings.Join(known, ", "),
				ErrRule)
		}
	}
	return rights, nil
}

// parseResource reads TYPE:NAME, and returns the rights that mean something there.
func parseResource(word string) (about protocol.Rule, rights []string, err error) {
	kind, name, _ := strings.Cut(word, ":")
	about.Resource = strings.ToLower(kind)
	for _, r := range resources {
		if r.kind == about.Resource {
			rights = r.rights
		}
	}
	prefix, starred := strings.CutSuffix(name, "*")
	switch {
	case rights == nil:
		err = fmt.Errorf("invalid resource %q: must be topic:NAME, group:NAME, transactional-id:NAME or cluster: %w",
			word, ErrRule)
	case about.Resource == "cluster" && name != "":
		err = fmt.Errorf("invalid resource %q: cluster does not take a name: %w", word, ErrRule)
	case about.Resource == "cluster":
	case name == "":
		err = fmt.Errorf("invalid resource %q: the name is missing; use %s:NAME, or %s:* for all: %w", word, kind,
			kind, ErrRule)
	case starred && prefix != "":
		about.Name, about.Prefixed = prefix, true
	default:
		about.Name = name
	}
	return about, rights, err
}
