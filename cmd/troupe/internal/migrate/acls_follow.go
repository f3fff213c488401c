package migrate

import (
	"context"
	"errors"
	"hash/fnv"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/mirror"
	"troupe/partitions/catalog"
)

// sourceID returns the number with which the target marks the copies of the source's users and ACLs. It is 0
// if the target cannot mark them yet. They are then only added.
func (m *Migration) sourceID(ctx context.Context) (uint64, error) {
	if marks, err := m.atLevel(ctx, catalog.SafeDefaults); err != nil || !marks {
		return 0, err
	}
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{}
	resp, err := req.RequestWith(ctx, m.Source.Client)
	if err != nil {
		return 0, sourceError("describe the cluster", err)
	}
	h := fnv.New64a()
	if resp.ClusterID != nil {
		h.Write([]byte(*resp.ClusterID))
	}
	return h.Sum64() | 1, nil
}

// aclChanges is the difference between the source's ACLs and the target's.
type aclChanges struct {
	missing []protocol.Rule // denies first
	adopted []protocol.Rule // both have them, and the target does not know where they came from
	// revoked and lifted are the copied allows and denies that the source has removed.
	revoked, lifted []protocol.Rule
	mirror.Omissions
}

// compareACLs plans a pass. source is the result of sourceID.
func compareACLs(acls aclExport, target *client.ExportMetadataResponse, source uint64) (c aclChanges) {
	c.missing = missingACLs(acls.rules, target.Rules)
	marks := map[protocol.Rule]uint64{}
	for _, m := range target.CopiedRules {
		if source != 0 && (m.Source == source || m.Source == catalog.UnknownSource) {
			marks[m.Rule] = m.Source
		}
	}
	for _, r := range acls.rules {
		if from, marked := marks[r]; marked && from == catalog.UnknownSource {
			c.adopted = append(c.adopted, r)
		}
	}
	inUse := map[string]bool{}
	for _, t := range target.Topics {
		inUse[t.Topic] = !isMirroring(t)
	}
	own, doubtful, unseen := map[string][]string{}, map[string][]string{}, 0
	for _, r := range missingACLs(target.Rules, acls.rules) {
		from, marked := marks[r]
		// The source no longer controls access to a topic that is cut over.
		marked = marked && !(r.Resource == "topic" && !r.Prefixed && inUse[r.Name])
		switch {
		case !acls.complete || r.Resource == subjectResource && !acls.subjects:
			if marked && from == source && !r.Deny {
				unseen++
			}
		case !marked, from != source && r.Deny:
			own[r.User] = append(own[r.User], ruleText(r))
		case from != source:
			doubtful[r.User] = append(doubtful[r.User], ruleText(r))
		case r.Deny:
			c.lifted = append(c.lifted, r)
		default:
			c.revoked = append(c.revoked, r)
		}
	}
	for user, rules := range own {
		mirror.Addf(&c.Notes, "these ACLs of %q are only in the target, and stay there even if the source has revoked "+
			"them: %s", user, strings.Join(rules, ", "))
	}
	for user, rules := range doubtful {
		mirror.Addf(&c.Denials, "these ACLs of %q are only in the target, and may be outdated copies; in the target, remove "+
			"them, or keep them with `troupe acl allow`: %s", user, strings.Join(rules, ", "))
	}
	if unseen > 0 {
		mirror.Addf(&c.Denials, "the source may have revoked copied ACLs (%d), which cannot be compared with its own", unseen)
	}
	return c
}

// carryACLs adds the source's ACLs to the target, and deletes the copies of those that the source has removed.
// source is the result of sourceID.
func (m *Migration) carryACLs(ctx context.Context, target *client.ExportMetadataResponse, source uint64,
	dryRun bool,
) (mirror.Omissions, error) {
	acls, err := m.exportACLs(ctx)
	if err != nil {
		return mirror.Omissions{}, err
	}
	scope, err := m.scopeOf(ctx, target, source)
	if err != nil {
		return mirror.Omissions{}, err
	}
	var withheld mirror.Omissions
	acls.rules = scope.narrow(acls.rules, target.Rules, &withheld)
	c := compareACLs(acls, target, source)
	c.lifted = scope.keepDenials(c.lifted, &withheld)
	c.Notes = append(c.Notes, withheld.Notes...)
	c.Denials = append(c.Denials, acls.denials...)
	c.Notes = append(c.Notes, slices.DeleteFunc(acls.warnings, func(w string) bool { return slices.Contains(acls.denials, w) })...)
	if dryRun {
		for _, r := range c.missing {
			mirror.Addf(&c.Pending, "the ACL of %q to %s is not copied yet", r.User, ruleText(r))
		}
		for _, r := range slices.Concat(c.revoked, c.lifted) {
			mirror.Addf(&c.Pending, "the removal of the ACL of %q to %s is not copied yet", r.User, ruleText(r))
		}
		return c.Omissions, nil
	} else if source == 0 {
		return c.Omissions, m.Target.RestoreRules(ctx, c.missing)
	}
	// In this order, an interrupted pass allows nothing that neither the old nor the new ACLs allow.
	if err = m.deleteRevoked(ctx, &c); err != nil {
		return c.Omissions, err
	}
	if err = m.Target.CopyRules(ctx, source, slices.Concat(c.missing, c.adopted)); err != nil {
		return c.Omissions, err
	}
	return c.Omissions, m.Target.DeleteRules(ctx, c.lifted)
}

// deleteRevoked deletes c.revoked, except for an ACL without which this command would be locked out of the
// target. That one is reported, and the lifted denies stay with it.
func (m *Migration) deleteRevoked(ctx context.Context, c *aclChanges) error {
	if err := m.Target.DeleteRules(ctx, c.revoked); !errors.Is(err, protocol.CodeInvalidRule) {
		return err
	}
	for _, r := range c.revoked {
		if err := m.Target.DeleteRules(ctx, []protocol.Rule{r}); errors.Is(err, protocol.CodeInvalidRule) {
			mirror.Addf(&c.Denials, "the ACL of %q to %s is removed in the source, but not in the target: %v", r.User, ruleText(r), err)
			c.lifted = nil
		} else if err != nil {
			return err
		}
	}
	return nil
}
