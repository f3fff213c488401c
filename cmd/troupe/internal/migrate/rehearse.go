package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/mirror"
	"troupe/partitions/groups"
)

// rehearse finds what would fail the last steps of the topics' cut-over, and returns it as losses. It
// changes nothing, and needs no mirrors.
func (m *Migration) rehearse(ctx context.Context, topics []string) (o mirror.Omissions, err error) {
	all, err := m.selectedGroups(ctx, false)
	if err != nil {
		return o, err
	}
	queues, err := m.Target.ListQueues(ctx)
	if err != nil {
		return o, err
	}
	topics = slices.Sorted(slices.Values(topics))
	selected := func(topic string) bool { _, found := slices.BinarySearch(topics, topic); return found }
	readers := slices.Clone(ownGroups)
	var hidden []string
	for some := range slices.Chunk(all, groupsPerFetch) {
		offsets, denied, err := m.Source.groupOffsets(ctx, some, selected, false)
		if err != nil {
			return o, err
		}
		hidden = append(hidden, denied...)
		for _, g := range some {
			if len(offsets[g.name]) == 0 {
				continue
			} else if reason := groupObstacle(g.name, offsets[g.name], queues); reason != "" {
				o.Losses = append(o.Losses, uncopiedGroupText(g.name, reason))
			} else {
				readers = append(readers, g.name)
			}
		}
	}
	if len(hidden) > 0 {
		o.Notes = append(o.Notes, hiddenText(hidden))
	}
	denial, err := m.rehearseAccess(ctx, topics, readers)
	if denial != "" {
		mirror.Addf(&o.Losses, "with the source's ACLs, the target denies this user a step of the migration (%s); log in "+
			"with --secret-file", denial)
	}
	return o, err
}

// groupObstacle returns why the target would reject a group's offsets, or "".
func groupObstacle(name string, offsets []committed, queues []client.QueueInfo) string {
	switch limits := groups.DefaultLimits; {
	case name == "", len(name) > limits.NameBytes, !utf8.ValidString(name),
		strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsPrint(r) }):
		return fmt.Sprintf("its name must be printable text of 1 to %d bytes", limits.NameBytes)
	case slices.ContainsFunc(offsets, func(c committed) bool { return len(c.metadata) > limits.MetadataBytes }):
		return fmt.Sprintf("the metadata of an offset must have at most %d bytes", limits.MetadataBytes)
	case slices.ContainsFunc(queues, func(q client.QueueInfo) bool { return q.Queue == name }):
		return "the target has a queue of this name"
	}
	return ""
}

// rehearseAccess describes a permission that the user would lack once the ACLs are copied, or returns "".
func (m *Migration) rehearseAccess(ctx context.Context, topics, readers []string) (denial string, err error) {
	acls, err := m.exportACLs(ctx)
	if err != nil {
		return "", err
	}
	req := &client.CheckRestoreRequest{Rules: acls.rules, Trimmed: topics}
	denied := func() (*protocol.Error, error) {
		_, err := m.Target.CheckRestore(ctx, req)
		if e, ok := errors.AsType[*protocol.Error](err); ok && e.Code == protocol.CodeNotAuthorized {
			return e, nil
		} else if isPermanent(err) { // such as too many ACLs, which other checks report
			return nil, nil
		}
		return nil, err
	}
	// The target's trial checks only Read and Delete. So a denial of another operation that the copy needs is
	// tried as a denial of Read.
	var others []protocol.Rule
	for _, r := range acls.rules {
		if r.Deny && (r.Resource == "topic" && slices.Contains([]string{"describe", "alter", "alter-configs"}, r.Operation) ||
			r.Resource == "group" && r.Operation == "describe") {
			r.Operation = "read"
			others = append(others, r)
		}
	}
	for some := range slices.Chunk(readers, groupsPerFetch) {
		req.Rules, req.Commits = acls.rules, nil
		for _, name := range some {
			req.Commits = append(req.Commits, client.RestoredReader{Name: name})
		}
		req.Commits[0].Topics = topics
		if e, err := denied(); e != nil {
			return e.Message, nil
		} else if err != nil {
			return "", err
		}
		if req.Rules = slices.Concat(acls.rules, others); len(others) > 0 {
			if e, err := denied(); e != nil {
				return "an ACL denies Describe, Alter or AlterConfigs on a topic, or Describe on a group", nil
			} else if err != nil {
				return "", err
			}
		}
	}
	return "", nil
}

// planCutover adds what the cut-over would refuse or leave behind.
func (p *planner) planCutover(ctx context.Context, cluster *Cluster) error {
	pending := &Cluster{ID: cluster.ID}
	var names []string
	for i, t := range p.topics {
		if action := p.Topics[i].Action; action == actionCopy || action == actionResume {
			pending.Topics, names = append(pending.Topics, t), append(names, t.Name)
		}
	}
	if err := p.Source.checkFence(ctx, pending); err != nil {
		p.addWarning("%v", err)
	}
	o, err := carryAll(ctx, p.carriers(p.rehearsal(names), p.groupsOnce(false, false)), true, defaultInterval)
	if err != nil {
		return err
	}
	shares, err := p.shareGroups().carry(ctx, true)
	if !troupeClusterID.MatchString(cluster.ID) { // Kafka's are drained only before the cut-over
		p.Warnings, shares.Losses = append(p.Warnings, shares.Losses...), nil
	}
	o.Merge(shares)
	p.Problems = append(append(p.Problems, o.Losses...), o.Denials...)
	p.NotCopied = slices.Concat(p.NotCopied, o.Notes, neverCopied)
	return err
}

// rehearsal returns rehearse as a carrier.
func (m *Migration) rehearsal(topics []string) carrier {
	return carrier{name: "rehearse the cut-over", carry: func(ctx context.Context, _ bool) (mirror.Omissions, error) {
		return m.rehearse(ctx, topics)
	}}
}
