package migrate

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"troupe/cmd/troupe/internal/schemacopy"
	"troupe/cmd/troupe/internal/standby"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/mirror"
	"troupe/gateway/tools/task"
	"troupe/partitions/catalog"
)

// A carrier copies one kind of state other than records, and returns what the target still lacks. In a
// dry run it only compares.
type carrier struct {
	name      string
	intervals time.Duration // between two passes of a run
	carry     func(ctx context.Context, dryRun bool) (mirror.Omissions, error)
}

// accessCarrier is the name of the carrier of users and ACLs.
const accessCarrier = "ACLs"

// carriers returns those that all commands share. Each adds its own for groups.
func (m *Migration) carriers(more ...carrier) []carrier {
	return append([]carrier{
		{accessCarrier, slowIntervals, m.carryAccess}, {"schemas", 2, m.carrySchemas}, {"queues", 1, m.carryQueues},
	}, more...)
}

// carryAll runs each carrier until it succeeds, a few times at most.
func carryAll(ctx context.Context, all []carrier, dryRun bool, pause time.Duration) (sum mirror.Omissions, _ error) {
	for _, c := range all {
		o, err := c.carry(ctx, dryRun)
		for try := 1; err != nil && !isPermanent(err) && try < finishAttempts && task.Sleep(ctx, pause) == nil; try++ {
			o, err = c.carry(ctx, dryRun)
		}
		if err != nil {
			return sum, fmt.Errorf("%s: %w", c.name, err)
		}
		sum.Merge(o)
	}
	return sum, nil
}

// liveMirrors returns the selected mirrors of this source that are neither cut over nor diverged.
func (m *Migration) liveMirrors(ctx context.Context) (mirrors []client.ExportedTopic, err error) {
	cluster, err := m.Source.Describe(ctx, m.Selection)
	if err != nil {
		return nil, err
	}
	targets, err := m.targetTopics(ctx)
	if err != nil {
		return nil, err
	}
	stored, err := mirror.Read(ctx, m.Target)
	for _, t := range cluster.Topics {
		diverged := slices.ContainsFunc(slices.Collect(maps.Values(stored[t.Name])), func(p mirror.Progress) bool {
			return p.Diverged
		})
		if target := targets[t.Name]; conflict(t, target) == nil && isMirroring(target) && !diverged {
			mirrors = append(mirrors, target)
		}
	}
	return mirrors, err
}

func isMirroring(t client.ExportedTopic) bool { return t.Mirror && t.Phase == protocol.RestoreLoading }

// finished reports whether the selection has mirrors, all of which are cut over. The target's users, ACLs
// and settings are then its own.
func (m *Migration) finished(target *client.ExportMetadataResponse) (finished bool) {
	for _, t := range target.Topics {
		if t.Mirror && m.Selection.Includes(t.Topic) {
			if finished = !isMirroring(t); !finished {
				return false
			}
		}
	}
	return finished
}

func (m *Migration) standbyPass(l link, dryRun bool) *standby.Pass {
	return &standby.Pass{
		Source: l.client, Target: m.Target, Logins: m.Native.Logins, DryRun: dryRun, ExcludeGroups: m.Selection.ExcludeGroups,
	}
}

// carryAccess copies the ACLs and, from Troupe, the revocations, users and settings.
func (m *Migration) carryAccess(ctx context.Context, dryRun bool) (o mirror.Omissions, err error) {
	l, err := m.link(ctx)
	if err != nil {
		return o, err
	}
	credentials := l.client != nil && m.Native.CopiesUsers()
	target, err := m.Target.ExportMetadata(ctx, credentials && m.Native.TargetSecret)
	if err != nil || m.finished(target) { // a late pass must not bring back what the target has revoked since
		return o, err
	}
	sourceID, err := m.sourceID(ctx)
	if err != nil {
		return o, err
	} else if l.client == nil {
		o, err = m.carryACLs(ctx, target, sourceID, dryRun)
		if sourceID != 0 && slices.ContainsFunc(target.CopiedUsers, func(u protocol.CopiedUser) bool { return u.Source == sourceID }) {
			mirror.Addf(&o.Denials, "the source may have deleted copied users, or changed their passwords: %v", l.failure)
		}
		return o, err
	}
	source, err := l.client.ExportMetadata(ctx, credentials)
	if err != nil {
		return o, sourceError("export metadata", err)
	}
	p := m.standbyPass(l, dryRun)
	if m.Native.followed == nil {
		m.Native.followed = map[string]string{}
	}
	p.SourceID, p.Followed = sourceID, m.Native.followed
	if err := errors.Join(p.CopyRevocations(ctx, source, target), p.DeleteUsers(ctx, source, target)); err != nil {
		return o, err
	}
	if o, err = m.carryACLs(ctx, target, sourceID, dryRun); err != nil {
		return o, err
	}
	scope, err := m.scopeOf(ctx, target, sourceID)
	if err != nil {
		return o, err
	}
	p.InUse = scope.inUse
	for _, stepErr := range []error{
		p.CopyUsers(ctx, source, target), p.CopySettings(ctx, source, target), p.CopyGroupSettings(ctx, source, target),
	} {
		if isPermanent(stepErr) {
			mirror.Addf(&o.Notes, "users or settings that the target rejects: %v", stepErr)
		} else {
			err = errors.Join(err, stepErr)
		}
	}
	o.Merge(p.Omissions)
	return o, err
}

func (m *Migration) carryQueues(ctx context.Context, dryRun bool) (o mirror.Omissions, err error) {
	l, err := m.link(ctx)
	if err != nil || l.client == nil {
		return o, err
	}
	p := m.standbyPass(l, dryRun)
	err = p.CopyQueues(ctx, func() (map[string]bool, error) {
		mirrors, err := m.liveMirrors(ctx)
		names := map[string]bool{}
		for _, t := range mirrors {
			names[t.Topic] = true
		}
		return names, err
	})
	return p.Omissions, err
}

// SchemaCopier returns the copier for the registry of a source that is Troupe, or nil if there is none.
func (m *Migration) SchemaCopier(ctx context.Context) (*schemacopy.Copier, error) {
	l, err := m.link(ctx)
	if err != nil || l.client == nil || m.Native.NoSchemas || l.level < int64(catalog.Schemas) {
		return nil, err
	}
	return schemacopy.NewNative(l.client.CallRegistry, m.Target.CallRegistry), nil
}

func (m *Migration) carrySchemas(ctx context.Context, dryRun bool) (o mirror.Omissions, err error) {
	copier, err := m.SchemaCopier(ctx)
	if copier == nil {
		return o, err
	}
	target, err := m.Target.ExportMetadata(ctx, false)
	if err != nil {
		return o, err
	}
	var r *schemacopy.Report
	if dryRun || m.finished(target) { // a late schema must not put a registry that is in use in IMPORT mode
		r, err = copier.Compare(ctx)
	}
	if !dryRun && err == nil && (r == nil || r.State == schemacopy.StateMirroring) {
		r, err = copier.Sync(ctx)
	}
	if err != nil {
		return o, err
	}
	o = mirror.Omissions{Notes: r.Warnings, Pending: r.Pending, Registry: r.State == schemacopy.StateMirroring}
	if r.State == schemacopy.StateCutOver { // the gaps are versions that it lacks
		r.Conflicts, r.Gaps = r.Problems(), nil
	}
	o.Notes = append(o.Notes, r.Gaps...)
	for _, conflict := range r.Conflicts {
		mirror.Addf(&o.Losses, "schemas are not copied: %s; if the records need none, pass --no-schemas", conflict)
	}
	return o, nil
}
