package standby

import (
	"context"
	"maps"
	"slices"
	"strings"

	"troupe/gateway/client"
	"troupe/gateway/tools/mirror"
	"troupe/partitions/catalog"
)

// CopySettings sets the cluster settings that the target lacks. Those in Followed change with the source's, and so does
// the period of deleted topics.
func (p *Pass) CopySettings(ctx context.Context, source, target *client.ExportMetadataResponse) error {
	current := map[string]string{}
	maps.Copy(current, target.DefaultSettings)
	maps.Copy(current, target.Settings)
	wanted := catalog.SettingsOfCopy(source.Settings, source.DefaultSettings, current)
	names := maps.Clone(wanted)
	maps.Copy(names, target.Settings)
	set, unset := map[string]string{}, []string(nil)
	for _, name := range slices.Sorted(maps.Keys(names)) {
		value, inSource := wanted[name]
		have, inTarget := target.Settings[name]
		switch reason := p.reasonToKeep(name, source, target); {
		case inSource && inTarget && have == value:
			p.follow(name, value)
		case inTarget && name == catalog.RemoteStorageURL, !inSource && (isLocal(name) || name == catalog.DeletedTopicRetention):
		case reason != "":
			p.reportKept(name, reason, source, target)
		case inSource:
			set[name] = value
		default:
			unset = append(unset, name)
		}
	}
	if len(set)+len(unset) == 0 {
		return nil
	}
	return p.apply(func() error { return p.changeSettings(ctx, set, unset) },
		"the cluster's %s", strings.Join(append(slices.Sorted(maps.Keys(set)), unset...), ", "))
}

func (p *Pass) follow(name, value string) {
	if p.Followed != nil {
		p.Followed[name] = value
	}
}

func isOIDC(name string) bool { return strings.HasPrefix(name, "oidc.") }

// isLocal reports whether a setting depends on a cluster's brokers.
func isLocal(name string) bool {
	return slices.Contains([]string{
		catalog.DefaultReplicationFactor, catalog.MinInsyncReplicas, catalog.AutoDemotionEnable, catalog.AutoBalanceEnable,
	}, name)
}

// reasonToKeep returns why the target's value of a setting must not become the source's, or "".
func (p *Pass) reasonToKeep(name string, source, target *client.ExportMetadataResponse) string {
	isOwn := func(name string) bool {
		have, set := target.Settings[name]
		followed, follows := p.Followed[name]
		return set && (!follows || followed != have)
	}
	switch {
	case isOwn(name) && name != catalog.DeletedTopicRetention: // an earlier pass may have stored the source's default
		return "the target keeps its own value"
	case name == catalog.RemoteStorageURL:
		return "the target needs a bucket of its own"
	case isLocal(name):
		return "it depends on the brokers' number, hardware or network"
	case slices.ContainsFunc(target.Topics, func(t client.ExportedTopic) bool { return !isMirroring(t) }):
		return "the target has topics of its own"
	case isOIDC(name) && !p.TargetSecret:
		return "it needs the target's --secret-file"
	case isOIDC(name) && isOwn(catalog.OIDCIssuer) && target.Settings[catalog.OIDCIssuer] != source.Settings[catalog.OIDCIssuer]:
		return "the target has another identity provider"
	}
	return ""
}

// reportKept reports a setting that differs. If the target accepts tokens, it may be what an earlier run has copied,
// and admit those that the source now refuses.
func (p *Pass) reportKept(name, reason string, source, target *client.ExportMetadataResponse) {
	if isOIDC(name) && target.Settings[catalog.OIDCIssuer] != "" {
		mirror.Addf(&p.Denials, "the cluster setting %s is %q in the source and %q in the target (%s), so the target may "+
			"accept tokens that the source refuses", name, source.Settings[name], target.Settings[name], reason)
		return
	}
	mirror.Addf(&p.Notes, "the cluster setting %s: %s", name, reason)
}

func (p *Pass) changeSettings(ctx context.Context, set map[string]string, unset []string) error {
	err := p.Target.RestoreClusterSettings(ctx, set, unset...)
	if err == nil {
		for name, value := range set {
			p.follow(name, value)
		}
		for _, name := range unset {
			delete(p.Followed, name)
		}
	} else if period := set[catalog.DeletedTopicRetention]; period != "" && len(set)+len(unset) > 1 {
		// The period alone needs fewer permissions. If this fails too, the next pass repeats it.
		_ = p.Target.RestoreClusterSettings(ctx, map[string]string{catalog.DeletedTopicRetention: period})
	}
	return err
}
