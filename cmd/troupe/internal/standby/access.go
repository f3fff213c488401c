package standby

import (
	"context"
	"maps"
	"slices"
	"strings"

	"troupe/cmd/troupe/internal/mirror"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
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

// CopySettings sets the cluster settings that the target lacks. The period of deleted topics follows the source.
func (p *Pass) CopySettings(ctx context.Context, source, target *client.ExportMetadataResponse) error {
	inUse := slices.ContainsFunc(target.Topics, func(t client.ExportedTopic) bool { return !isMirroring(t) })
	issuer, missing := target.Settings[catalog.OIDCIssuer], map[string]string{}
	current := map[string]string{}
	maps.Copy(current, target.DefaultSettings)
	maps.Copy(current, target.Settings)
	for name, value := range catalog.SettingsOfCopy(source.Settings, source.DefaultSettings, current) {
		have, set := target.Settings[name]
		reason := ""
		switch isOIDC := strings.HasPrefix(name, "oidc."); {
		case set && (have == value || name == catalog.RemoteStorageURL):
		case set && name != catalog.DeletedTopicRetention: // an earlier pass may have stored the source's default
			reason = "the target keeps its own value"
		case name == catalog.RemoteStorageURL:
			reason = "the target needs a bucket of its own"
		case name == catalog.DefaultReplicationFactor, name == "min.insync.replicas":
			reason = "it depends on the number of brokers"
		case name == catalog.AutoDemotionEnable, name == catalog.AutoBalanceEnable:
			reason = "it depends on the brokers' hardware and network"
		case inUse:
			reason = "the target has topics of its own"
		case isOIDC && !p.TargetSecret:
			reason = "it needs the target's --secret-file"
		case isOIDC && issuer != "" && issuer != source.Settings[catalog.OIDCIssuer]:
			reason = "the target has another identity provider"
		default:
			missing[name] = value
		}
		if reason != "" {
			mirror.Addf(&p.Notes, "the cluster setting %s: %s", name, reason)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	return p.apply(func() error {
		err := p.Target.RestoreClusterSettings(ctx, missing)
		if period := missing[catalog.DeletedTopicRetention]; err != nil && period != "" && len(missing) > 1 {
			// The period alone needs fewer permissions. If this fails too, the next pass repeats it.
			_ = p.Target.RestoreClusterSettings(ctx, map[string]string{catalog.DeletedTopicRetention: period})
		}
		return err
	}, "the cluster's %s", strings.Join(slices.Sorted(maps.Keys(missing)), ", "))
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

func isMirroring(t client.ExportedTopic) bool { return t.Mirror && t.Phase == protocol.RestoreLoading }
