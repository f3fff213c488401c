package migrate

import (
	"context"
	"errors"
	"slices"

	"troupe/cmd/troupe/internal/mirror"
	"troupe/gateway/aclrule"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// An orphan is a mirror whose topic the source has deleted, and may have created again. It keeps the old records, while
// the source's ACLs for its name are no longer meant for those.

// orphans returns the names of the selected ones.
func (m *Migration) orphans(ctx context.Context, target *client.ExportMetadataResponse) (names []string, err error) {
	cluster, err := m.Source.Describe(ctx, Selection{})
	if err != nil {
		return nil, err
	}
	sources := map[string]Topic{}
	for _, t := range cluster.Topics {
		sources[t.Name] = t
	}
	for _, t := range target.Topics {
		source, listed := sources[t.Topic]
		if isMirroring(t) && m.Selection.Includes(t.Topic) && (!listed || source.Err == nil && conflict(source, t) != nil) {
			names = append(names, t.Topic)
		}
	}
	return names, nil
}

// protect leaves out the changes that would give an orphan new readers.
func (c *aclChanges) protect(orphans []string) {
	opens := func(r protocol.Rule, format string) bool {
		rule := aclrule.ToCatalog([]protocol.Rule{r})[0]
		i := slices.IndexFunc(orphans, func(name string) bool { return rule.GovernsReadsOf(id.Topic(name)) })
		if i >= 0 {
			mirror.Addf(&c.Notes, format+": it would reveal the mirror of %s, which the source has deleted; delete that mirror, "+
				"or replace it with --recopy", r.User, ruleText(r), orphans[i])
		}
		return i >= 0
	}
	c.missing = slices.DeleteFunc(c.missing, func(r protocol.Rule) bool { return !r.Deny && opens(r, "the ACL of %q to %s") })
	c.lifted = slices.DeleteFunc(c.lifted, func(r protocol.Rule) bool { return opens(r, "the removal of the ACL of %q to %s") })
}

// markReplaced stores an error for the mirrors whose name now belongs to another topic of the source, so that status and
// a failover know of it. The next run that copies such a mirror clears it.
func (r *runner) markReplaced(ctx context.Context, waiting map[string]error) error {
	var stored map[string]map[int32]mirror.Progress
	var commits []client.OffsetCommit
	for name, reason := range waiting {
		replaced, ok := errors.AsType[*conflictError](reason)
		if !ok || !isMirroring(replaced.target) {
			continue
		}
		if stored == nil {
			var err error
			if stored, err = mirror.Read(ctx, r.Target); err != nil {
				return err
			}
		}
		if p := stored[name][0]; p.Error == "" {
			p.Error = reason.Error()
			commits = append(commits, p.Commit(name, replaced.target.TopicID, 0))
		}
	}
	return r.commit(ctx, mirror.ProgressGroup, commits)
}
