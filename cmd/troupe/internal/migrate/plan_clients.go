package migrate

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// checkReadable returns an error if the user may describe a topic but not fetch from it.
func (s *Source) checkReadable(ctx context.Context, t Topic, end int64) error {
	reader := verifiedSource{source: s, topic: t, leader: t.Partitions[0].Leader, decompressor: kgo.DefaultDecompressor()}
	if _, err := reader.fetch(ctx, id.Offset(end)); errors.Is(err, kerr.TopicAuthorizationFailed) {
		return errors.New("the source's user needs the permission Read on the topic")
	}
	return nil
}

// someNames lists the first few of some names.
func someNames(names []string) string {
	const shown = 10
	slices.Sort(names)
	if len(names) > shown {
		return fmt.Sprintf("%q and %d more", names[:shown], len(names)-shown)
	}
	return fmt.Sprintf("%q", names)
}

func (p *planner) planGroups(ctx context.Context) error {
	groups, err := p.selectedGroups(ctx, false)
	if err != nil {
		return err
	}
	listed, err := p.Target.ListGroups(ctx)
	if err != nil {
		return err
	}
	inUse := map[string]bool{}
	for _, g := range listed {
		inUse[g.Group] = g.Members > 0
	}
	var streams, conflicts []string
	for _, g := range groups {
		p.Groups++
		if strings.EqualFold(g.kind, "streams") {
			streams = append(streams, g.name)
		}
		if inUse[g.name] {
			conflicts = append(conflicts, g.name)
		}
	}
	if len(conflicts) > 0 {
		p.addWarning("the groups %s have members in the target; no offsets can be copied for the topics that those "+
			"read", someNames(conflicts))
	}
	return p.planStreamsGroups(ctx, streams)
}

func (p *planner) planAccess(ctx context.Context) error {
	acls, err := p.exportACLs(ctx)
	if err != nil {
		return err
	}
	target, err := p.Target.ExportMetadata(ctx, false)
	if err != nil {
		return err
	}
	if p.ACLs = len(missingACLs(acls.rules, target.Rules)); p.ACLs+len(target.Rules) > catalog.MaxRules {
		p.Problems = append(p.Problems, fmt.Sprintf("the target would have %d ACLs, above its limit of %d; replace "+
			"some with prefixed ACLs", p.ACLs+len(target.Rules), catalog.MaxRules))
	}
	users := p.Source.scramUsers(ctx)
	groups := map[string]bool{}
	for _, r := range acls.rules {
		if strings.HasPrefix(r.User, catalog.GroupPrincipal) {
			groups[r.User] = true
		} else if !r.Deny && r.User != "*" && r.User != catalog.Anonymous {
			users[r.User] = true
		}
	}
	if len(groups) > 0 && target.Settings[catalog.OIDCGroupsClaim] == "" {
		p.addWarning("the ACLs for %s match only OIDC tokens with those groups; set the target's %s and %s",
			someNames(slices.Sorted(maps.Keys(groups))), catalog.OIDCIssuer, catalog.OIDCGroupsClaim)
	}
	for _, u := range target.Users {
		delete(users, u.User)
	}
	if l, _ := p.link(ctx); l.client != nil && p.Native.CopiesUsers() { // exportACLs has checked the error
		copied := p.Source.scramUsers(ctx)
		maps.DeleteFunc(users, func(user string, _ bool) bool { return copied[user] })
	}
	var subjects []string
	for _, user := range slices.Sorted(maps.Keys(users)) {
		if strings.Contains(strings.ToUpper(user), "CN=") {
			subjects = append(subjects, user)
		} else {
			p.Users = append(p.Users, user)
		}
	}
	if len(subjects) > 0 {
		p.addWarning("the users %s are certificate subjects; for their ACLs to match, trust their CA and set the "+
			"broker setting gateway.client_certificate_name=dn", someNames(subjects))
	}
	p.planUnprotected(acls, len(target.Users) > 0)
	return nil
}

// planUnprotected warns about access that the source may grant without an ACL.
func (p *planner) planUnprotected(acls aclExport, hasUsers bool) {
	if acls.disabled {
		if hasUsers {
			p.addWarning("the source has no ACLs, but the target denies users whatever no ACL allows")
		}
		return
	}
	var open []string
	for _, t := range p.topics {
		if !slices.ContainsFunc(acls.rules, func(r protocol.Rule) bool {
			return r.Resource == "topic" && (r.Name == t.Name || r.Name == "*" || r.Prefixed && strings.HasPrefix(t.Name, r.Name))
		}) {
			open = append(open, t.Name)
		}
	}
	if len(open) > 0 && len(acls.rules) > 0 {
		p.addWarning("no copied ACL covers the topics %s; if their clients rely on super.users or "+
			"allow.everyone.if.no.acl.found, create ACLs for them", someNames(open))
	}
	p.NotCopied = append(p.NotCopied, "super.users: create them with `troupe user create NAME --admin`")
}

// scramUsers returns the users that have SCRAM credentials, if the source lists them.
func (s *Source) scramUsers(ctx context.Context) map[string]bool {
	users := map[string]bool{}
	if resp, err := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest().RequestWith(ctx, s.Client); err == nil {
		for _, r := range resp.Results {
			if r.ErrorCode == 0 {
				users[r.User] = true
			}
		}
	}
	return users
}
