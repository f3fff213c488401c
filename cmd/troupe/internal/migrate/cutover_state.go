package migrate

import (
	"context"
	"fmt"
	"slices"

	"troupe/cmd/troupe/internal/schemacopy"
	"troupe/gateway/client"
	"troupe/gateway/tools/mirror"
)

// This file has the steps of a cut-over that concern state other than records. m selects exactly the
// mirrors that are cut over.

// prepare tries the last steps of the cut-over while the source still accepts writes.
func (m *Migration) prepare(ctx context.Context, o CutoverOptions) error {
	if o.Fence {
		cluster, err := m.Describe(ctx)
		if err != nil {
			return err
		} else if err := m.Source.checkFence(ctx, cluster); err != nil {
			return err
		}
	}
	obstacles, err := carryAll(ctx, []carrier{m.rehearsal(m.Selection.Topics)}, true, o.Interval)
	if err != nil {
		return err
	} else if len(obstacles.Losses) > 0 {
		return lossError(obstacles.Losses)
	}
	_, err = m.carryForCutover(ctx, o, false)
	return err
}

// carryForCutover copies once, and fails if what is left forbids the cut-over. last reports that all
// records are copied.
func (m *Migration) carryForCutover(ctx context.Context, o CutoverOptions, last bool) (mirror.Omissions, error) {
	left, err := carryAll(ctx, m.carriers(m.groupsOnce(true, last), m.shareGroups()), false, o.Interval)
	if err != nil {
		return left, err
	}
	if !last {
		left.Pending = nil
	}
	// An application that moves now may read other mirrors, and must find its last offsets there.
	targets, err := m.targetTopics(ctx)
	if err != nil {
		return left, err
	}
	if others := m.otherMirrors(targets); len(others) > 0 {
		inputs, err := carryAll(ctx, []carrier{m.withTopics(others...).groupsOnce(false, false)}, false, o.Interval)
		if err != nil {
			return left, err
		}
		left.Merge(mirror.Omissions{Pending: inputs.Pending, Notes: inputs.Losses})
	}
	if err := lossError(slices.Concat(left.Losses, left.Pending)); err != nil {
		return left, err
	}
	return left, o.checkDenials(left)
}

// otherMirrors returns the topics that will still be mirrors when the selected ones are cut over.
func (m *Migration) otherMirrors(targets map[string]client.ExportedTopic) (names []string) {
	for name, t := range targets {
		if isMirroring(t) && !m.Selection.Includes(name) {
			names = append(names, name)
		}
	}
	return names
}

func (o CutoverOptions) checkDenials(left mirror.Omissions) error {
	if len(left.Denials) == 0 || o.AcceptDroppedDenials {
		return nil
	}
	return fmt.Errorf("%w\nTo cut over without these denials, pass --accept-dropped-denials", lossError(left.Denials))
}

// list announces what stays behind.
func (o CutoverOptions) list(left mirror.Omissions, more ...string) {
	o.Step("not carried over:")
	for _, line := range slices.Concat(left.Losses, left.Denials, more, left.Notes, neverCopied) {
		o.Step("  " + line)
	}
}

const registryStays = "the schema registry accepts no new schemas until `troupe migrate cutover --schemas`"

// cutOverRegistry opens a registry that is copied with the topics, when the source's last ones move. It
// precedes them, so that the command can be repeated.
func (m *Migration) cutOverRegistry(ctx context.Context, left mirror.Omissions, o CutoverOptions) error {
	if !left.Registry {
		return nil
	}
	cluster, err := m.withTopics().Describe(ctx)
	if err != nil {
		return err
	}
	targets, err := m.targetTopics(ctx)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(cluster.Topics, func(t Topic) bool {
		return !m.Selection.Includes(t.Name) && (conflict(t, targets[t.Name]) != nil || isMirroring(targets[t.Name]))
	}) {
		o.Step(registryStays + ", or until the last topic is cut over")
		return nil
	}
	copier, err := m.SchemaCopier(ctx)
	if copier == nil {
		return err
	}
	r, err := copier.Cutover(ctx, true) // the gaps were listed
	if err != nil {
		return err
	} else if r.State != schemacopy.StateCutOver {
		return lossError(r.Problems())
	}
	for _, warning := range r.Warnings {
		m.warnf("%s", warning)
	}
	o.Step("cut over the schema registry")
	return nil
}
