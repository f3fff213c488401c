package schemacopy

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"troupe/gateway/tools/schemaclient"
)

const (
	// maxPasses limits how often catchUp copies a source that keeps changing.
	maxPasses = 5
	// failoverSkip is how many IDs a failover leaves unused. The source may have assigned them, and
	// copied records may carry them.
	failoverSkip = 1_000_000
	// blindSkip is the first ID after a failover if the source's IDs are unknown. It leaves room for
	// earlier failovers of the source.
	blindSkip = 100 * failoverSkip
)

// catchUp copies until a full comparison finds nothing more that can be copied.
func (c *Copier) catchUp(ctx context.Context) (*difference, error) {
	for range maxPasses {
		if d, changed, err := c.sync(ctx, true); err != nil || !changed {
			return d, err
		}
	}
	return nil, errors.New("the source registry keeps changing; set its mode to READONLY, and run the command again")
}

// Cutover copies once more, and opens the target for writes unless there are conflicts, or gaps that
// are not accepted. The report's State says whether it is open.
func (c *Copier) Cutover(ctx context.Context, acceptGaps bool) (*Report, error) {
	d, err := c.catchUp(ctx)
	if err != nil {
		return nil, err
	}
	if d.State == StateCutOver || len(d.Conflicts) > 0 || len(d.Gaps)+len(d.Pending) > 0 && !acceptGaps {
		return d.Report, nil
	}
	readOnly, err := c.readOnlySubjects(ctx, d.source)
	if err != nil {
		return nil, err
	}
	if !slices.Contains(readOnly, "") {
		addf(&d.Warnings, "the source registry still accepts schemas, whose IDs would collide with the target's; set "+
			"its mode to READONLY, or stop it")
	} else if len(readOnly) == len(d.source.subjects) {
		readOnly = nil // some registries report the global mode for every subject
	}
	modes := new(schemaclient.Snapshot)
	for _, name := range readOnly {
		if name != "" {
			modes.Settings = append(modes.Settings, schemaclient.StoredSettings{Subject: name, Mode: "READONLY"})
		}
	}
	return d.Report, c.open(ctx, modes, d.Report)
}

// Failover opens the target for writes as it is.
func (c *Copier) Failover(ctx context.Context) (*Report, error) {
	target, err := c.readTarget(ctx)
	if err != nil {
		return nil, err
	}
	r, subjects := newReport(stateOf(target)), map[string]bool{}
	for _, v := range target.Versions {
		subjects[v.Subject] = true
	}
	r.Subjects, r.Versions = len(subjects), len(target.Versions)
	switch r.State {
	case StatePending:
		return nil, errors.New("the schema registry is not being migrated: it is not in IMPORT mode")
	case StateCutOver:
		return r, nil
	}
	skip := max(0, min(failoverSkip, (math.MaxInt32-target.NextID)/2))
	return r, c.open(ctx, &schemaclient.Snapshot{NextID: target.NextID + skip}, r)
}

// Reserve prepares a registry that was never copied for a failover of the records, which may carry the
// source's IDs: it makes the target skip them. It returns the state of the copy, and is safe to repeat.
func (c *Copier) Reserve(ctx context.Context, dryRun bool) (state string, err error) {
	target, _, err := c.target.Export(ctx)
	if err != nil {
		return "", fmt.Errorf("cannot read the target's schema registry: %w", err)
	}
	if state = stateOf(target); state == StatePending && target.NextID < blindSkip && !dryRun {
		err = c.target.Restore(ctx, &schemaclient.Snapshot{NextID: blindSkip}, false)
	}
	return state, err
}

// open writes the last changes, and then lets the target assign IDs.
func (c *Copier) open(ctx context.Context, last *schemaclient.Snapshot, r *Report) error {
	err := c.target.Restore(ctx, last, false)
	if err == nil {
		err = c.target.SetMode(ctx, "", modeReadWrite, false)
	}
	if err != nil {
		return fmt.Errorf("cannot open the target's schema registry for writes: %w", err)
	}
	r.State = StateCutOver
	return nil
}
