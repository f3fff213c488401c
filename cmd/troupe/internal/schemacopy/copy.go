package schemacopy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/http"
	"slices"
	"sync"

	"troupe/cmd/troupe/internal/clientconfig"
	"troupe/gateway/tools/schemaclient"
	"troupe/gateway/tools/task"
)

// Copier copies one registry. It is not safe for concurrent use.
type Copier struct {
	transport      *transport // nil unless the source is read over HTTP
	source, target *schemaclient.Client
	// previous has the versions of the last listing, by subject. It only saves requests.
	previous map[string][]schemaclient.Version
}

// New returns a copier into Troupe's registry. source may be nil for Failover.
func New(source *clientconfig.Registry, target schemaclient.Transport) *Copier {
	c := &Copier{target: schemaclient.New(target)}
	if source != nil {
		c.transport = newTransport(source)
		c.source = schemaclient.New(c.transport.do)
	}
	return c
}

// Close closes the connections to the source.
func (c *Copier) Close() {
	if c.transport != nil {
		c.transport.client.CloseIdleConnections()
	}
}

// Compare reads both registries in full, and changes nothing.
func (c *Copier) Compare(ctx context.Context) (*Report, error) {
	d, err := c.compare(ctx, true)
	if err != nil {
		return nil, err
	}
	return d.Report, nil
}

// compare reads the target first, so that it has nothing that another copier read later.
func (c *Copier) compare(ctx context.Context, full bool) (*difference, error) {
	target, err := c.readTarget(ctx)
	if err != nil {
		return nil, err
	}
	source, err := c.readSource(ctx, full)
	if err != nil {
		return nil, err
	}
	return compare(source, target), nil
}

func (c *Copier) readTarget(ctx context.Context) (*schemaclient.Snapshot, error) {
	s, withheld, err := c.target.Export(ctx)
	if err == nil && len(withheld) > 0 {
		err = fmt.Errorf("an ACL denies reading subject %q", withheld[0])
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the target's schema registry: %w", err)
	}
	return s, nil
}

// Sync copies what the target lacks, unless there is a conflict or the target is cut over. The report
// describes the state afterwards.
func (c *Copier) Sync(ctx context.Context) (*Report, error) {
	d, _, err := c.sync(ctx, false)
	if err != nil {
		return nil, err
	}
	return d.Report, nil
}

// sync also reports whether the target has changed.
func (c *Copier) sync(ctx context.Context, full bool) (d *difference, changed bool, err error) {
	d, err = c.compare(ctx, full)
	if err != nil || d.State == StateCutOver || len(d.Conflicts) > 0 || d.source.unused {
		return d, false, err
	}
	if next := min(d.source.maxID, math.MaxInt32-1) + 1; d.State == StatePending || next > d.target.NextID {
		// This sets the mode only if none is set, so it cannot undo a concurrent cut-over.
		begin := &schemaclient.Snapshot{NextID: next, Settings: []schemaclient.StoredSettings{{Mode: modeImport}}}
		if err := c.target.Restore(ctx, begin, false); err != nil {
			return nil, false, fmt.Errorf("cannot put the target's schema registry in IMPORT mode: %w", err)
		}
		d.State = StateMirroring
	}
	if len(d.Pending) == 0 {
		return d, false, nil
	}
	if mode, _, err := c.target.Mode(ctx, ""); err != nil {
		return nil, false, err
	} else if mode != modeImport { // it was cut over while the source was read
		return c.sync(ctx, full)
	}
	w := &writer{target: c.target}
	if err := w.apply(ctx, d); err != nil {
		return nil, false, fmt.Errorf("cannot write to the target's schema registry: %w", err)
	}
	target, err := c.readTarget(ctx)
	if err != nil {
		return nil, false, err
	}
	before := d.Pending
	if d = compare(d.source, target); d.State != StateCutOver {
		d.Conflicts = append(d.Conflicts, slices.Sorted(slices.Values(w.conflicts))...)
		d.Gaps = append(d.Gaps, slices.Sorted(slices.Values(w.gaps))...)
	}
	return d, !slices.Equal(before, d.Pending), nil
}

// writer applies a difference, and collects what the target rejects.
type writer struct {
	target *schemaclient.Client

	mu              sync.Mutex
	conflicts, gaps []string
}

func (w *writer) apply(ctx context.Context, d *difference) error {
	for _, round := range inRounds(d.imports) {
		err := task.Each(ctx, round, workers, func(ctx context.Context, v *schemaclient.Version) error {
			return w.note(describe(v), w.target.Import(ctx, *v))
		})
		if err != nil {
			return err
		}
	}
	for _, v := range d.deletes {
		err := w.target.DeleteVersion(ctx, v.Subject, v.Version, false)
		if schemaclient.HasCode(err, schemaclient.CodeVersionSoftDeleted) {
			continue
		}
		if err := w.note(fmt.Sprintf("the delete of version %d of subject %q", v.Version, v.Subject), err); err != nil {
			return err
		}
	}
	return task.Each(ctx, d.configs, workers, func(ctx context.Context, change configChange) error {
		return w.note(describeConfig(change.subject), w.setConfig(ctx, change))
	})
}

// note records a rejection of one item, and returns any other error.
func (w *writer) note(item string, err error) error {
	const codeNotPermitted = 42205 // a conflict, a mode or the size limit
	e, ok := errors.AsType[*schemaclient.Error](err)
	if !ok || !slices.Contains([]int{400, 404, 413, 422}, e.Status) {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	list := &w.gaps
	if e.Code == codeNotPermitted {
		list = &w.conflicts
	}
	addf(list, "the target rejects %s: %s", item, printable(err))
	return nil
}

func (w *writer) setConfig(ctx context.Context, change configChange) error {
	for field := range change.have {
		if change.want[field] == nil { // an update cannot remove a field
			if err := w.target.SetCompatibility(ctx, change.subject, ""); err != nil {
				return err
			}
			break
		}
	}
	if len(change.want) == 0 {
		return nil
	}
	update := maps.Clone(change.want)
	update["compatibility"] = update[levelField]
	return w.target.Persist(ctx, http.MethodPut, schemaclient.ConfigPath(change.subject), update, nil)
}

// inRounds divides versions into rounds that refer only to earlier rounds. Versions in a cycle come last,
// and the target rejects them.
func inRounds(versions []*schemaclient.Version) (rounds [][]*schemaclient.Version) {
	for len(versions) > 0 {
		waiting := map[versionName]bool{}
		for _, v := range versions {
			waiting[nameOf(v)], waiting[versionName{Subject: v.Subject, Version: schemaclient.Latest}] = true, true
		}
		var ready, rest []*schemaclient.Version
		for _, v := range versions {
			if slices.ContainsFunc(v.References, func(r schemaclient.Reference) bool {
				return waiting[versionName{Subject: r.Subject, Version: r.Version}]
			}) {
				rest = append(rest, v)
			} else {
				ready = append(ready, v)
			}
		}
		if len(ready) == 0 {
			ready, rest = rest, nil
		}
		rounds, versions = append(rounds, ready), rest
	}
	return rounds
}
