package standby

import (
	"context"
	"maps"
	"slices"
	"strings"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/mirror"
)

// Logins describes how the command has logged in to the clusters.
type Logins struct {
	SourceSecret bool // allows reading credentials
	TargetSecret bool // allows changing the oidc settings
	// TargetUser is set for any login. Without one, the target's first user would lock the command out.
	TargetUser bool
}

// Pass is one comparison of the clusters.
type Pass struct {
	Source, Target *client.Client
	Logins
	// SourceID marks the copies of users in the target. If it is 0, users are only added.
	SourceID      uint64
	DryRun        bool     // report what is missing as pending, and change nothing
	ExcludeGroups []string // names of groups and queues
	// InUse is set once a topic of the source is cut over. No user is created then, because the target may have deleted it.
	InUse bool
	// Followed has the cluster settings that earlier passes found equal in both clusters, with their values. CopySettings
	// updates it. It may be nil.
	Followed map[string]string

	// Omissions is the result.
	mirror.Omissions
}

// apply makes a change, or reports it in a dry run.
func (p *Pass) apply(change func() error, format string, values ...any) error {
	if !p.DryRun {
		return change()
	}
	mirror.Addf(&p.Pending, format+" is not copied yet", values...)
	return nil
}

// CopyRevocations must precede the ACLs, so that a revoked certificate never has a permission.
func (p *Pass) CopyRevocations(ctx context.Context, source, target *client.ExportMetadataResponse) error {
	type key struct{ serial, issuer, user string }
	have := map[key]protocol.Revocation{}
	for _, r := range target.Revocations {
		have[key{r.Serial, r.Issuer, r.User}] = r
	}
	missing := slices.DeleteFunc(slices.Clone(source.Revocations), func(r protocol.Revocation) bool {
		existing, exists := have[key{r.Serial, r.Issuer, r.User}]
		return exists && existing.IssuedBefore >= r.IssuedBefore
	})
	if len(missing) == 0 {
		return nil
	}
	return p.apply(func() error {
		_, err := p.Target.RevokeCertificates(ctx, missing)
		return err
	}, "the revocation of certificates (%d)", len(missing))
}

// CopyGroupSettings copies the settings of the consumer groups that have none in the target.
func (p *Pass) CopyGroupSettings(ctx context.Context, source, target *client.ExportMetadataResponse) error {
	if len(source.Groups) == 0 {
		return nil
	}
	queues, err := listQueues(ctx, p.Source)
	if err != nil {
		return sourceError(err)
	}
	have := map[string]map[string]string{}
	for _, g := range target.Groups {
		have[g.Group] = g.Settings
	}
	for _, g := range source.Groups {
		switch _, isQueue := queues[g.Group]; {
		case isQueue, slices.Contains(p.ExcludeGroups, g.Group), maps.Equal(have[g.Group], g.Settings):
		case have[g.Group] != nil && !maps.Equal(queueSettings(have[g.Group]), queueSettings(g.Settings)):
			mirror.Addf(&p.Losses, "group %q has other settings for its queue than in the source, so its jobs could be early "+
				"or lost; give it the source's, or delete its settings in the target", g.Group)
		case have[g.Group] != nil:
			mirror.Addf(&p.Notes, "the settings of group %q: the target keeps its own", g.Group)
		default:
			if err := p.apply(func() error { return p.Target.RestoreGroup(ctx, g) }, "the config of group %q", g.Group); err != nil {
				return err
			}
		}
	}
	return nil
}

// queueSettings returns those of a group's settings that apply once it is a queue.
func queueSettings(all map[string]string) map[string]string {
	some := maps.Clone(all)
	maps.DeleteFunc(some, func(name, _ string) bool {
		return !strings.HasPrefix(name, "share.") && !strings.HasPrefix(name, "errors.")
	})
	return some
}

func isMirroring(t client.ExportedTopic) bool { return t.Mirror && t.Phase == protocol.RestoreLoading }
