package migrate

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"troupe/gateway/aclrule"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/mirror"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// ACLs go by name, but the source's are meant only for the topics that it has now, and the target's for its own. This
// file keeps each from opening the other's.

// aclScope divides the target's topics by whether the source controls access to them.
type aclScope struct {
	mirrors []string // of the source's present topics
	// others are the target's own topics, those that are cut over, and the mirrors of other or deleted topics.
	others []string
	// inUse is set once a topic of this source is cut over. What the target then lacks, it may have revoked itself.
	inUse bool
}

// scopeOf must be called after the source's ACLs were read, which may have changed because a topic was deleted.
func (m *Migration) scopeOf(ctx context.Context, target *client.ExportMetadataResponse, source uint64) (s aclScope, err error) {
	cluster, err := m.Source.Describe(ctx, Selection{})
	if err != nil {
		return s, err
	}
	sources := map[string]Topic{}
	for _, t := range cluster.Topics {
		sources[t.Name] = t
	}
	copied := slices.ContainsFunc(target.CopiedRules, func(r protocol.CopiedRule) bool { return r.Source == source }) ||
		slices.ContainsFunc(target.CopiedUsers, func(u protocol.CopiedUser) bool { return u.Source == source })
	for _, t := range target.Topics {
		original, listed := sources[t.Topic]
		same := listed && (original.Err != nil || conflict(original, t) == nil)
		if same && isMirroring(t) {
			s.mirrors = append(s.mirrors, t.Topic)
		} else {
			s.others = append(s.others, t.Topic)
		}
		s.inUse = s.inUse || t.Mirror && !isMirroring(t) && (same || copied)
	}
	return s, nil
}

// covered returns those of some topics to which an ACL applies.
func covered(r protocol.Rule, topics []string) []string {
	rule := aclrule.ToCatalog([]protocol.Rule{r})[0]
	return slices.DeleteFunc(slices.Clone(topics), func(name string) bool { return !rule.AppliesToTopic(id.Topic(name)) })
}

// narrow returns the source's ACLs as they may be copied. One that the target lacks, and that would open another topic
// there, is replaced by one for each mirror that it covers.
func (s aclScope) narrow(all, present []protocol.Rule, o *mirror.Omissions) (narrowed []protocol.Rule) {
	seen := map[protocol.Rule]bool{}
	add := func(r protocol.Rule) {
		if !seen[r] {
			seen[r], narrowed = true, append(narrowed, r)
		}
	}
	missing := map[protocol.Rule]bool{}
	for _, r := range missingACLs(all, present) {
		missing[r] = !r.Deny
	}
	for _, r := range all {
		switch {
		case !missing[r]:
			add(r)
		case s.inUse && r.Resource == "cluster":
			mirror.Addf(&o.Notes, "the ACL of %q to %s: the target is in use and may have revoked it; to grant it, use "+
				"`troupe acl allow` there", r.User, ruleText(r))
		case len(covered(r, s.others)) == 0:
			add(r)
		default:
			mirror.Addf(&o.Notes, "the ACL of %q to %s, except for the mirrors: it would open %s, which is not the source's "+
				"any more or never was; to grant it, use `troupe acl allow` in the target", r.User, ruleText(r), covered(r, s.others)[0])
			for _, name := range covered(r, s.mirrors) {
				r.Name, r.Prefixed = name, false
				add(r)
			}
		}
	}
	return narrowed
}

// keepDenials returns the lifted denies without those that still guard another topic.
func (s aclScope) keepDenials(lifted []protocol.Rule, o *mirror.Omissions) []protocol.Rule {
	return slices.DeleteFunc(lifted, func(r protocol.Rule) bool {
		guarded := covered(r, s.others)
		if len(guarded) > 0 {
			mirror.Addf(&o.Notes, "the removal of the ACL of %q to %s: it would open %s, which is not the source's any more "+
				"or never was; to remove it, use `troupe acl remove` in the target", r.User, ruleText(r), guarded[0])
		}
		return len(guarded) > 0
	})
}

// newReadersError reports that a new mirror would have readers that its topic does not have. Without principals, they
// are the clients that do not log in.
type newReadersError struct{ principals []string }

func (e *newReadersError) Error() string {
	if len(e.principals) == 0 {
		return "the source has ACLs, but in the target any local client could read it without a login; first create a user " +
			"there with `troupe user create NAME --admin`, or pass --accept-new-readers"
	}
	return fmt.Sprintf("the target's ACLs may let %s read it, and the source's do not; change them, or pass --accept-new-readers",
		strings.Join(e.principals[:min(len(e.principals), 5)], ", "))
}

// refuseNewReaders sets the error of each export whose mirror does not exist yet, and would gain readers.
func (m *Migration) refuseNewReaders(ctx context.Context, exports map[string]topicExport,
	targets map[string]client.ExportedTopic) error {
	if m.AcceptNewReaders || len(exports) == 0 {
		return nil
	}
	target, err := m.Target.ExportMetadata(ctx, false)
	if err != nil || len(target.Rules) == 0 && !target.OpenUntilFirstUser {
		return err
	}
	acls, err := m.exportKafkaACLs(ctx)
	if err != nil || !acls.complete || len(acls.rules) == 0 { // then anyone may read the source, for all that is known
		return err
	}
	opens, err := m.opensToAnonymous(ctx, target)
	if err != nil {
		return err
	}
	before, after := aclrule.ToCatalog(acls.rules), aclrule.ToCatalog(slices.Concat(acls.rules, target.Rules))
	for name, e := range exports {
		if _, exists := targets[name]; !exists && e.Err == nil {
			if gained := catalog.GainedReaders(before, id.Topic(name), after, id.Topic(name)); len(gained) > 0 || opens {
				e.Err = &newReadersError{gained}
				exports[name] = e
			}
		}
	}
	return nil
}

// opensToAnonymous reports whether the target will admit clients without a login, unlike a source that has ACLs.
func (m *Migration) opensToAnonymous(ctx context.Context, target *client.ExportMetadataResponse) (bool, error) {
	if !target.OpenUntilFirstUser {
		return false, nil
	}
	l, err := m.link(ctx)
	if err != nil || l.client == nil {
		return true, err
	}
	source, err := l.client.ExportMetadata(ctx, false)
	if err != nil {
		return true, fmt.Errorf("cannot read the source's users: %v", err)
	}
	return !source.OpenUntilFirstUser && !(m.Native.CopiesUsers() && len(source.Users) > 0), nil
}
